"""A certificate for each AWS host name, from this run's authority. The keys exist only in memory, and only functions trust them."""
import datetime
import functools
import os
import ssl
import threading

LOCK: threading.Lock = threading.Lock()
AUTHORITY: bytes = os.environ.pop("TIDEGATE_AUTHORITY").encode()


def issue(host: str) -> tuple[str, ssl.SSLContext]:
    """The authority's certificate, and the context that serves the host."""
    with LOCK:
        return create(host.lower().rstrip("."))


@functools.lru_cache(1000)
def create(host: str) -> tuple[str, ssl.SSLContext]:
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import ec
    from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, load_pem_private_key

    authority = x509.load_pem_x509_certificate(AUTHORITY)
    identifier = authority.extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value
    key, serial = ec.generate_private_key(ec.SECP256R1()), x509.random_serial_number()
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, f"tidegate dev {serial:x}")])
    start = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(days=1)
    pem = (x509.CertificateBuilder().subject_name(name).issuer_name(authority.subject).public_key(key.public_key()).serial_number(serial)
           .not_valid_before(start).not_valid_after(start + datetime.timedelta(days=365))
           .add_extension(x509.SubjectAlternativeName([x509.DNSName(host)]), False)
           .add_extension(x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(identifier), False)
           .sign(load_pem_private_key(AUTHORITY, None), hashes.SHA256()).public_bytes(Encoding.PEM))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    with open(os.memfd_create("certificate"), "wb", 0) as file:
        file.write(pem + key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
        context.load_cert_chain(f"/proc/self/fd/{file.fileno()}")
    return authority.public_bytes(Encoding.PEM).decode(), context


def server_context() -> ssl.SSLContext:
    def choose(connection: ssl.SSLObject, host: str | None, _: ssl.SSLContext) -> None:
        connection.context = issue(host or "localhost")[1]

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.sni_callback = choose
    return context

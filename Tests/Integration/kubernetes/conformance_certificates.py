"""Certificates of the same form as the conformance suites make: RSA keys in PKCS #1, and authorities that all have one name."""
import datetime
import ssl

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import rsa


class Certificate:
    """Self-signed without an `issuer`. One without names is a client's. `files` are the paths of the certificate and the key."""

    def __init__(self, path, names=(), issuer=None, authority=False):
        self.key = rsa.generate_private_key(65537, 2048)
        self.subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "authority" if authority else "default")])
        issuer, now, day = issuer or self, datetime.datetime.now(datetime.UTC), datetime.timedelta(1)
        builder = x509.CertificateBuilder(issuer.subject, self.subject, self.key.public_key(), x509.random_serial_number())
        builder = builder.not_valid_before(now - day).not_valid_after(now + 365 * day)
        builder = builder.add_extension(x509.BasicConstraints(authority, None), True)
        if not authority:
            usage = x509.ExtendedKeyUsageOID.SERVER_AUTH if names else x509.ExtendedKeyUsageOID.CLIENT_AUTH
            builder = builder.add_extension(x509.ExtendedKeyUsage([usage]), False)
        if names:
            entries = [(x509.UniformResourceIdentifier if ":" in name or name == "*" else x509.DNSName)(name) for name in names]
            builder = builder.add_extension(x509.SubjectAlternativeName(entries), False)
        self.der = builder.sign(issuer.key, hashes.SHA256()).public_bytes(serialization.Encoding.DER)
        self.pem = ssl.DER_cert_to_PEM_cert(self.der)
        self.files = path.with_suffix(".crt"), path.with_suffix(".key")
        self.files[0].write_text(self.pem)
        self.files[1].write_bytes(self.key.private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption()))


def client_context(protocol, certificate=None):
    """The caller compares the server's certificate, because OpenSSL refuses the name `*.org`. `messages` lists the handshake's."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode, context.messages = False, ssl.CERT_NONE, []
    context.set_alpn_protocols([protocol])
    if certificate:
        context.load_cert_chain(*certificate.files)
        context._msg_callback = lambda connection, direction, version, content, kind, data: context.messages.append(repr(kind))
    return context

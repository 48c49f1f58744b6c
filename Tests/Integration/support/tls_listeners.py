"""A TLS listener for a test's configuration, and the client context that trusts it."""
import ssl


def trust(authority, certificate=None, alpn=None, version=None, verify=True):
    """A client's context."""
    context = ssl.create_default_context(cafile=authority.certificate)
    context.check_hostname = verify
    context.verify_mode = ssl.CERT_REQUIRED if verify else ssl.CERT_NONE
    if certificate:
        context.load_cert_chain(*certificate)
    if alpn:
        context.set_alpn_protocols(alpn)
    if version:
        context.minimum_version = context.maximum_version = version
    return context


def secure(certificates, **more):
    return {"tls": {"certificates": [{"certificate": str(c), "key": str(k)} for c, k in certificates], **more}}

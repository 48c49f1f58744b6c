"""The wheel's `tidegate` command. It replaces itself with the binary, which it finds beside this file wherever pip has put the two."""
from __future__ import annotations

import importlib.util
import os
import signal
import sys

FOLDER: str = os.path.dirname(os.path.abspath(__file__))
# The bundled OpenSSL is Debian's, and looks for certificate authorities only here.
DEBIAN_AUTHORITIES: str = "/usr/lib/ssl/certs"
# Of Fedora and Red Hat, SUSE, and most others.
OTHER_AUTHORITIES: list[str] = [
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem", "/etc/ssl/certs/ca-certificates.crt"]


def has_local_server() -> bool:
    """Whether the extra `dev` is installed, with exactly the MiniStack release that the binary expects."""
    if not all(map(importlib.util.find_spec, ("ministack", "cryptography"))):
        return False
    from importlib.metadata import distributions  # Slow to import.
    with open(os.path.join(FOLDER, "dev.txt"), encoding="utf-8") as file:
        wanted = file.read().split()
    return any(f"ministack=={found.version}" in wanted for found in distributions(name="ministack"))


def main() -> None:
    program = os.path.join(FOLDER, "bin", "tidegate")
    os.environ["TIDEGATE_WHEEL_PYTHON"] = sys.executable
    if has_local_server():
        os.environ.setdefault("TIDEGATE_MINISTACK_PYTHON", sys.executable)
    if not os.path.isdir(DEBIAN_AUTHORITIES) and "SSL_CERT_DIR" not in os.environ:
        for bundle in filter(os.path.isfile, OTHER_AUTHORITIES):
            os.environ.setdefault("SSL_CERT_FILE", bundle)
    # Python ignores these signals, and the binary would inherit that.
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    os.execv(program, [program, *sys.argv[1:]])


if __name__ == "__main__":
    main()

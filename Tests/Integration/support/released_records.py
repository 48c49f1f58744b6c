"""The stored records of a release."""
import tarfile

from support import release_fixture
from support.harness import ROOT

RELEASE = release_fixture.FIXTURES / "0.2.0"


def unpack(archive, folder):
    with tarfile.open(ROOT / "Tests/Vectors" / archive) as files:
        files.extractall(folder)

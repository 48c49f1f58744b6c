"""Records the fixture of a release: the data folders that its binary writes, and its public names.

    TIDEGATE_BIN=RELEASE_BINARY Tests/Runners/python_program.py \\
        Tests/Integration/cluster/record_release.py Tests/Vectors/upgrade/VERSION

The configuration keys come from docs/reference/configuration.schema.json, which must still be the release's."""
import pathlib
import sys

import stores_fixture
from support import deployed_fixture, release_fixture

if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    fixture = pathlib.Path(sys.argv[1])
    fixture.mkdir(parents=True)
    for part in (release_fixture, deployed_fixture, stores_fixture):
        part.record(fixture)

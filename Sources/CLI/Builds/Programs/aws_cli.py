"""Runs the AWS CLI for `--setup`. PyPI has only version 1, while projects' commands are usually written for version 2."""
import sys

# The packages replace the current folder in the search path, so that no file of the project shadows a module.
sys.path[0] = sys.argv.pop(1)
from awscli import clidriver, paramfile  # noqa: E402

# Version 1 would download an argument that is a URL.
paramfile.REMOTE_PREFIX_MAP.clear()
sys.argv[:] = ["aws", *(argument for argument in sys.argv[1:] if argument != "--no-cli-pager")]
sys.exit(clidriver.main())

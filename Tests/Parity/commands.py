"""The commands of the binary that show what no request can."""
import json
import pathlib
import subprocess
import tempfile

from testbed import binary

# The identifier of every API here.
API = "a1b2c3"


class Failed(Exception):
    """The command ended with another exit code than 0."""


def _run(text, name, *arguments):
    """The output of `tidegate ARGUMENTS`, in which FILE stands for a file with the text."""
    with tempfile.TemporaryDirectory(prefix="vectors-") as folder:
        path = pathlib.Path(folder) / name
        path.write_text(text)
        command = [binary(), *(str(path) if a == "FILE" else a for a in arguments)]
        done = subprocess.run(command, capture_output=True, timeout=60)
    if done.returncode != 0:
        raise Failed(f"tidegate {' '.join(arguments)}: {(done.stderr or done.stdout).decode('utf-8', 'replace').strip()[:300]}")
    return done.stdout


def rendered(template, dialect):
    """What a template makes of an empty body."""
    return _run(template, "template.vm", "template", "render", "FILE", "--dialect", dialect).decode()


def described(text, name="api.json", base_path="ignore"):
    """What the control plane would say of a document: {restApi, resources, models, authorizers, gatewayResponses}. Resources come with
    their methods in full, as GetResources gives them with `embed=methods`."""
    return json.loads(_run(text, name, "definition", "describe", "FILE", "--json", "--basepath", base_path, "--id", API))


def exported(text, form, extensions, host, stage):
    """The document that GetExport would give."""
    options = ["--format", form, "--host", host, "--stage", stage] + (["--extensions", extensions] if extensions else [])
    return json.loads(_run(text, "api.json", "definition", "export", "FILE", *options))

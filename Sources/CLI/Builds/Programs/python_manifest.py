"""Converts pyproject.toml, Pipfile and their lock files into a requirements file. PythonManifestScript.swift has the arguments."""
import importlib
import os
import re
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

output, with_groups = sys.argv[1], sys.argv[2] == "groups"


def load(file: str) -> "Any":
    if not os.path.exists(file):
        return {}
    for parser in ["json"] if file == "Pipfile.lock" else ["tomllib", "pip._vendor.tomli", "pip._vendor.toml"]:
        try:
            with open(file, encoding="utf-8-sig") as stream:
                return importlib.import_module(parser).loads(stream.read())
        except ImportError:
            continue
        except ValueError as error:
            sys.exit("%s: %s" % (file, error))
    sys.exit("this Python has no TOML parser; install pip for it")


def normalized(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


def version_range(text: str) -> str:
    """Poetry's notation as PEP 440 writes it. Of alternatives, the last one is taken."""
    clauses = []
    for operator, version in re.findall(r"([<>=!~^]*)\s*(\d[^\s,]*)", text.split("|")[-1]):
        if operator not in ("^", "~"):
            clauses.append(("==" if operator in ("", "=") else operator) + version)
            continue
        numbers = [int(part) for part in re.findall(r"\d+(?:\.\d+)*", version)[0].split(".")]
        last = len(numbers) - 1
        index = min(1, last) if operator == "~" else next((at for at, number in enumerate(numbers) if number), last)
        clauses += [">=" + version.rstrip(".*"), "<" + ".".join(map(str, numbers[:index] + [numbers[index] + 1]))]
    return ",".join(clauses)


def requirement(name: str, entry: "Any") -> str:
    entry = {"version": entry} if isinstance(entry, str) else entry
    extras = "[%s]" % ",".join(entry["extras"]) if entry.get("extras") else ""
    place = entry.get("path") or entry.get("url") or entry.get("file")
    if "git" in entry:
        reference = commits.get(normalized(name)) or next((entry[key] for key in ("rev", "ref", "tag", "branch") if key in entry), "")
        place = "git+" + re.sub(r"^git\+", "", entry["git"]) + (reference and "@" + reference)
        place += "#subdirectory=" + entry["subdirectory"] if "subdirectory" in entry else ""
    if place:
        line = "%s%s @ %s" % (name, extras, place) if "://" in place else os.path.join(".", place) + extras
    else:
        line = name + extras + version_range(entry.get("version", ""))
    markers = ["(%s)" % entry["markers"]] if entry.get("markers") else []
    markers += ["python_version %s '%s'" % pair for pair in re.findall(r"([<>=!~]+)([^,]+)", version_range(entry.get("python", "")))]
    markers += ["sys_platform == '%s'" % entry["platform"]] if "platform" in entry else []
    return line + (" ; " + " and ".join(markers) if markers else "")


def table(packages: "dict[str, Any]") -> "list[str]":
    entries = [(name, each) for name, entry in packages.items() for each in (entry if isinstance(entry, list) else [entry])]
    return [requirement(name, entry) for name, entry in entries
            if name != "python" and not (isinstance(entry, dict) and entry.get("optional"))]


def with_source(line: str) -> str:
    name, extras = re.findall(r"\s*([\w.-]*)\s*(?:\[(.*?)\])?", line)[0]
    source = {normalized(key): value for key, value in uv.get("sources", {}).items()}.get(normalized(name))
    if source is None or isinstance(source, dict) and "index" in source:
        return line
    if isinstance(source, list) or "workspace" in source:
        sys.exit("the source of %s is not supported; run `uv export --no-dev --no-hashes -o requirements.txt`" % name)
    return requirement(name, dict(source, extras=extras and [extras], markers=line.partition(";")[2]))


def refuse_private_indexes(indexes: "list[dict[str, str]]") -> None:
    """An installer that also asks PyPI could take a stranger's package of the same name."""
    names = [index.get("name", "?") for index in indexes
             if "url" in index and not re.match(r"https?://(www\.)?pypi\.(python\.)?org(/|$)", index["url"])]
    if names and not {"PIP_INDEX_URL", "UV_DEFAULT_INDEX"} & set(os.environ):
        sys.exit("it names the package index %s; set PIP_INDEX_URL, or export a requirements.txt" % names[0])


document = load("pyproject.toml")
project, tools = document.get("project", {}), document.get("tool", {})
poetry, uv = tools.get("poetry", {}), tools.get("uv", {})
commits: "dict[str, str]" = {}
versions: "dict[str, list[tuple[str, str]]]" = {}
for package in (load("uv.lock") or load("poetry.lock")).get("package", []):
    name, source = normalized(package["name"]), package.get("source", {})
    commits[name] = source.get("resolved_reference") or source.get("git", "").partition("#")[2]
    if not source or "registry" in source or source.get("type") == "legacy":
        markers = package.get("resolution-markers") or package.get("markers") or []
        markers = [markers] if isinstance(markers, str) else markers.values() if isinstance(markers, dict) else markers
        versions.setdefault(name, []).append((package["version"], " or ".join("(%s)" % marker for marker in markers)))

lines = [with_source(line) for line in project.get("dependencies", [])] or table(poetry.get("dependencies", {}))
files = tools.get("setuptools", {}).get("dynamic", {}).get("dependencies", {}).get("file", [])
lines += ["-r " + file for file in ([files] if isinstance(files, str) else files)]
if with_groups:
    groups = [*document.get("dependency-groups", {}).values(), *project.get("optional-dependencies", {}).values()]
    lines += [with_source(line) for group in groups + [uv.get("dev-dependencies", [])] for line in group if isinstance(line, str)]
    for group in [poetry.get("dev-dependencies", {})] + [group.get("dependencies", {}) for group in poetry.get("group", {}).values()]:
        lines += table(group)
if lines:
    refuse_private_indexes(poetry.get("source", []) + uv.get("index", []))
    with open(output + ".constraints", "w", encoding="utf-8") as stream:
        for name, choices in versions.items():
            for version, marker in choices:
                if marker or len(choices) == 1:
                    print("%s==%s%s" % (name, version, " ; " + marker if len(choices) > 1 else ""), file=stream)
    lines += ["-c " + output + ".constraints"] if versions else []
else:
    pipfile = load("Pipfile.lock") or load("Pipfile")
    refuse_private_indexes(pipfile.get("_meta", {}).get("sources", pipfile.get("source", [])))
    for section in ["default", "packages"] + (["develop", "dev-packages"] if with_groups else []):
        lines += table(pipfile.get(section, {}))
with open(output, "w", encoding="utf-8") as stream:
    stream.write("\n".join(lines))

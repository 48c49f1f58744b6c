"""Translates the entries of Poetry, Pipenv and uv into PEP 508. programs.c embeds this file in front of python_manifest.py."""
import importlib
import os
import re
from typing import Any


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


def as_list(value: "Any") -> "list[Any]":
    return value if isinstance(value, list) else [value]


def requirement(name: str, entry: "Any", commit: "str | None" = None) -> str:
    extras = "[%s]" % ",".join(entry["extras"]) if entry.get("extras") else ""
    place = entry.get("path") or entry.get("url") or entry.get("file")
    if "git" in entry:
        reference = commit or next((entry[key] for key in ("rev", "ref", "tag", "branch") if key in entry), "")
        place = "git+" + re.sub(r"^git\+", "", entry["git"]) + (reference and "@" + reference)
        place += "#subdirectory=" + entry["subdirectory"] if "subdirectory" in entry else ""
    if place:
        line = "%s%s @ %s" % (name, extras, place) if "://" in place else os.path.join(".", place) + extras
    else:
        line = name + extras + (entry.get("specifier") or version_range(entry.get("version", "")))
    markers = ["(%s)" % entry[key].strip() for key in ("markers", "marker") if entry.get(key)]
    markers += ["%s %s" % (key, entry[key]) for key in ("sys_platform", "os_name", "platform_system", "platform_machine") if key in entry]
    pythons = [" and ".join("python_%sversion %s '%s'" % ("full_" if version.count(".") > 1 else "", operator, version)
                            for operator, version in re.findall(r"([<>=!~]+)([^,]+)", version_range(each)))
               for each in re.split(r"\|+", entry.get("python", ""))]
    platforms = [" and ".join("sys_platform %s '%s'" % (operator or "==", system) for operator, system in re.findall(r"(!=)? ?(\w+)", each))
                 for each in re.split(r"\|+", entry.get("platform", ""))]
    markers += ["(%s)" % " or ".join(alternatives) for alternatives in (pythons, platforms) if all(alternatives)]
    return line + (" ; " + " and ".join(markers) if markers else "")


def is_private(index: "Any") -> bool:
    return "url" in index and not re.match(r"https?://(www\.)?pypi\.(python\.)?org(/|$)", index["url"])


def address(url: str) -> str:
    return re.sub(r"(/simple)?/?$", "", re.sub(r"//[^/]*@", "//", url))


def is_copy_from_pypi(package: "Any") -> bool:
    """Most mirrors keep PyPI's paths, which are made of a file's hash. TestPyPI has such paths for other packages."""
    url = (package.get("wheels") or [package.get("sdist", {})])[0].get("url", "")
    return bool(re.search(r"/packages/\w\w/\w\w/[0-9a-f]{60}/", url)) and "//test-files." not in url


def pin(package: "Any", has_rivals: bool) -> "list[str]":
    source = package.get("source", {})
    if "version" not in package or source and "registry" not in source and source.get("type") != "legacy":
        return []
    markers = package.get("resolution-markers") or package.get("markers") or package.get("marker") or []
    marker = " or ".join("(%s)" % each for each in (markers.values() if isinstance(markers, dict) else as_list(markers)))
    line = "%s==%s" % (package["name"], package["version"])
    return [line] if not has_rivals else [line + " ; " + marker] if marker else []


def pipfile_changes(declared: "list[tuple[str, Any]]", pinned: "dict[str, Any]") -> "list[str]":
    """A warning, if packages of an index were added to a Pipfile or changed after it was locked."""
    names = [name for name, entry in declared if "version" in entry and "/" not in entry["version"]
             and not allows(requirement(name, entry), pinned.get(name, {}).get("version", "").lstrip("="))]
    return ["Pipfile.lock is followed, but it is outdated for %s; run `pipenv lock`" % ", ".join(names)] if names else []


def allows(line: str, version: "str | None" = None) -> bool:
    """Whether a requirement accepts this version, or else the package's absence. One for another platform accepts both."""
    try:
        wanted = importlib.import_module("pip._vendor.packaging.requirements").Requirement(line)
        is_foreign = wanted.marker and not wanted.marker.evaluate({"extra": ""})
        return bool(is_foreign or version and wanted.specifier.contains(version, prereleases=True))
    except (ImportError, KeyError, ValueError):
        return bool(version) or ";" in line  # The installer reports a conflict.

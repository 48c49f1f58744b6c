"""Converts pyproject.toml, Pipfile and their lock files into a requirements file. PythonManifest.swift has the arguments."""
import contextlib
import difflib
import glob
import hashlib
import importlib
import json
import os
import pathlib
import re
import sys
import zipfile

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

    from python_notation import address, allows, as_list, is_copy_from_pypi, is_private, normalized, pin, pipfile_changes, requirement

output, store, purpose, mode, *listed = sys.argv[1:]
result: "dict[str, Any]" = {key: [] for key in ("lines", "inputs", "siblings", "sources", "problems", "warnings", "downloads")}
result["variants"] = [{}]
VARIANTS_MAX = 16


def load(folder: str, name: str = "pyproject.toml") -> "Any":
    file = os.path.join(folder, name)
    result["inputs"].append(file)
    if not os.path.exists(file):
        return {}
    for parser in ["json"] if name == "Pipfile.lock" else ["tomllib", "pip._vendor.tomli", "pip._vendor.toml"]:
        try:
            with open(file, encoding="utf-8-sig") as stream:
                return importlib.import_module(parser).loads(stream.read())
        except ImportError:
            continue
        except ValueError as error:
            names_index = re.search(rb'"legacy"|registry = "(?!https://pypi\.org/)', pathlib.Path(file).read_bytes())
            if mode == "compare" and name.endswith(".lock") and not names_index:
                result["warnings"].append("%s is malformed, so it is ignored; lock the project again" % name)
                return {}
            sys.exit("%s: %s" % (os.path.relpath(file), error))
    sys.exit("this Python has no TOML parser; install pip for it")


def tool(document: "Any", name: str) -> "Any":
    return document.get("tool", {}).get(name, {})


def name_of(document: "Any") -> str:
    return normalized(document.get("project", {}).get("name") or tool(document, "poetry").get("name", ""))


def check_spelling(section: "Any", *keys: str) -> None:
    """Ignoring such a key would omit packages, or take a private one from PyPI."""
    for key in (key for key in keys if key not in section):
        for written in difflib.get_close_matches(key, [each for each in section if len(each) < len(key) + 3], cutoff=0.8):
            sys.exit("`%s` is not a setting; write `%s`" % (written, key))


def table(packages: "dict[str, Any]", folder: str) -> "list[tuple[str, Any]]":
    """The entries of a table of Poetry, Pipenv or uv, with absolute paths."""
    entries = [(normalized(name), {"version": each} if isinstance(each, str) else dict(each))
               for name, entry in packages.items() for each in as_list(entry) if name != "python"]
    for _, entry in entries:
        check_spelling(entry, "source", "index", "version")
        if "path" in entry:
            entry["path"] = os.path.normpath(os.path.join(folder, entry["path"]))
    return entries


def find_workspace(folder: str) -> "tuple[str, dict[str, str]]":
    """The folder with the lock file for this one, and the folders of the packages that belong to it, by name."""
    for parent in map(str, [folder, *pathlib.Path(folder).parents]):
        declared = tool(load(parent), "uv").get("workspace")
        if declared is not None:
            included, excluded = ({os.path.normpath(path) for pattern in declared.get(key, [])
                                   for path in glob.glob(os.path.join(glob.escape(parent), pattern), recursive=True)}
                                  for key in ("members", "exclude"))
            folders = included - excluded | {parent}
        else:
            sources = [package.get("source", {}) for package in load(parent, "poetry.lock").get("package", [])]
            folders = {os.path.normpath(os.path.join(parent, source["url"])) for source in sources if source.get("type") == "directory"}
            folders |= {parent} if sources else set()
        if folder in folders or folders and not load(folder):
            named = {name_of(load(member)): member for member in sorted(folders)}
            return parent, {name: member for name, member in named.items() if name}
        if os.path.exists(parent + "/.git"):
            break
    return folder, {}


def with_sources(lines: "list[str]", folder: str) -> "list[tuple[str, Any]]":
    """PEP 508 lines as entries, completed with what the manifest in this folder or its workspace says about their origin."""
    document = load(folder)
    top, siblings = (root, members) if folder in members.values() else find_workspace(folder)
    tables = [table(tool(document, "uv").get("sources", {}), folder), table(tool(document, "poetry").get("dependencies", {}), folder),
              table(tool(load(top), "uv").get("sources", {}), top)]
    entries = []
    for line in lines:
        name, extras, specifier, markers = re.findall(r"\s*([\w.-]*)\s*(?:\[(.*?)\])?([^;]*);?(.*)", line)[0]
        name = normalized(name)
        written = {"extras": re.findall(r"[\w.-]+", extras), "specifier": specifier.rstrip(), "markers": markers}
        relative = re.match(r"\s*@\s*(?:file:///\$\{PROJECT_ROOT\}/|\{root:uri\}/|(?:file:)?(?=\.))(.*\S)", specifier)
        if os.path.isdir(specifier.partition("file://")[2].strip()):
            result["warnings"].append("%s has an absolute path, so edits to it are not installed; write a relative one" % name)
        if relative:
            written["path"] = os.path.normpath(os.path.join(folder, relative[1]))
        sources: "list[Any]" = next(filter(None, ([entry for key, entry in each if key == name] for each in tables)), [{}])
        for source in sources:
            if source.get("workspace") and name not in siblings:
                sys.exit("%s is not a member of the workspace; add its folder to tool.uv.workspace.members" % name)
            is_sibling = name in siblings and "@" not in specifier and not {"path", "git", "url", "index", "source"} & set(source)
            entries.append((name, {**written, **source, **({"path": siblings[name]} if is_sibling else {})}))
    return entries


def dependencies(folder: str, extras: "list[str]") -> "list[tuple[str, Any]]":
    document = load(folder)
    project, poetry = document.get("project", {}), tool(document, "poetry")
    offered = {**poetry.get("extras", {}), **project.get("optional-dependencies", {})}
    optional = [line for extra, lines in offered.items() if normalized(extra) in map(normalized, extras) for line in lines]
    check_spelling({**project, **poetry}, "dependencies", "source")
    check_spelling(tool(document, "uv"), "sources", "index")
    main = {**poetry.get("dependencies", {}), **poetry.get("group", {}).get("main", {}).get("dependencies", {})}
    older = [(name, entry) for name, entry in table(main, folder) if not entry.get("optional")]
    return (with_sources(project.get("dependencies", []), folder) or older) + with_sources(optional, folder)


def stored(name: str, text: str, members_of_zip: "dict[str, str] | None" = None) -> str:
    """A file whose path changes only with its text, so that equal lists are installed once."""
    file = pathlib.Path(store, hashlib.sha256(text.encode()).hexdigest()[:24], name)
    if not file.exists():
        file.parent.mkdir(parents=True, exist_ok=True)
        draft = file.with_name(str(os.getpid()))
        if members_of_zip:
            with zipfile.ZipFile(draft, "w") as archive:
                for member, content in members_of_zip.items():
                    archive.writestr(member, content)
        else:
            draft.write_text(text, encoding="utf-8")
        draft.replace(file)
    return str(file)


def installable(folder: str) -> str:
    """The folder, or a wheel with only its metadata if there is nothing to build. `dev` imports plain Python from its source."""
    document = load(folder)
    project, module = document.get("project", {}), name_of(document).replace("-", "_")
    needs_backend = (project.get("dynamic") or "entry-points" in project or tool(document, "poetry") or lock_name == "poetry.lock"
                     or {"setup.py", "Cargo.toml", "CMakeLists.txt", "meson.build"} & set(os.listdir(folder)))
    has_module = os.path.isdir(os.path.join(folder, "src" if os.path.isdir(folder + "/src") else "", module))
    if purpose == "dev" and folder in members.values() and has_module and not needs_backend:
        result["sources"].append(folder)
    elif tool(document, "uv").get("package") is not False:
        for name, entry in with_sources(document.get("build-system", {}).get("requires", []), folder):
            if "path" in entry:
                sys.exit("%s is built with the local package %s; build its wheel, and list that in a requirements.txt" % (folder, name))
        return folder
    version = project.get("version", "0")
    fields = ["Metadata-Version: 2.1", "Name: " + module, "Version: " + version]
    fields += ["Requires-Dist: " + line for line in project.get("dependencies", [])]
    for extra, lines in project.get("optional-dependencies", {}).items():
        fields.append("Provides-Extra: " + extra)
        for wanted, _, marker in (line.partition(";") for line in lines):
            fields.append("Requires-Dist: %s ; %sextra == '%s'" % (wanted, marker and "(%s) and " % marker, extra))
    stem = re.sub(r"[^\w.+!-]", "_", module + "-" + version.replace("-", "_"))
    files = {"METADATA": "\n".join(fields), "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n", "RECORD": ""}
    return stored(stem + "-py3-none-any.whl", files["METADATA"], {stem + ".dist-info/" + name: text for name, text in files.items()})


def follow(entries: "list[tuple[str, Any]]") -> "dict[str, Any]":
    """Lists the entries, and all local packages behind them: an installer asks the index for every name that it has no path for.

    Returns the entries that are not local."""
    remote: "dict[str, Any]" = {}
    pending = [(name, entry, here) for name, entry in entries]
    for name, entry, owner in pending:
        folder, extras = entry.get("path", ""), entry.get("extras", [])
        if os.path.isdir(folder):
            if (folder, *extras) not in visited:
                visited.add((folder, *extras))
                pending += [(*dependency, folder) for dependency in dependencies(folder, extras)]
            result["siblings"].append(name_of(load(folder)) or name)
            entry = dict(entry, path=installable(folder), extras=extras if owner == here else [])
        elif not folder:
            for alternative in re.findall(r"[^|]+", entry.get("version", "")):
                if any(allows(requirement(name, {"version": alternative}), each.get("version")) for each in locked.get(name, [])):
                    entry["version"] = alternative
            lines = [requirement(name, dict(entry, version=each)) for each in re.findall(r"[^|]+", entry.get("version", ""))]
            result["variants"] += [{**variant, lines[-1]: line} for line in lines[-2::-1] for variant in result["variants"]]
            del result["variants"][VARIANTS_MAX:]
            # A sibling's entry must not erase the index that the project names.
            is_placed = owner != here and {"index", "source"} & set(remote.get(name, {}))
            if name not in remote or not is_placed and not allows(requirement(name, entry)):
                remote[name] = entry
        # Poetry writes a URL into the package's metadata, and uv does not.
        has_url = bool({"git", "url"} & set(entry)) and owner != here
        if folder or owner == here and mode != "siblings" or has_url and not tool(load(owner), "poetry"):
            result["lines"].append(requirement(name, entry, commits.get(name)))
        elif has_url and commits.get(name) and not commits[name].startswith(entry.get("rev", "?")):
            result["problems"].append("%s has a commit of %s that %s does not name; set its `rev`" % (lock_name, name, owner))
    return remote


def for_this_platform(name: str, entry: "Any") -> "list[Any]":
    """A name's locked releases. Poetry 1 gives them no markers, and takes the newest that this Python and the dependents allow."""
    choices = locked.get(name, [])
    if len(choices) < 2 or lock_name != "poetry.lock" or any("markers" in package for package in choices):
        return [package for package in choices if not any(map(allows, pin(package, len(choices) > 1)))] or choices
    wishes = [entry] + [wish for others in locked.values() if len(others) == 1
                        for key, wish in table(others[0].get("dependencies", {}), root) if key == name]
    fitting = [package for package in choices if not allows(requirement(name, {"python": package.get("python-versions", "")}))]
    for wish in wishes:
        lines = [requirement(name, dict(wish, version=each)) for each in re.split(r"\|+", wish.get("version", ""))]
        fitting = [package for package in fitting if any(allows(line, package["version"]) for line in lines)]
    return fitting[-1:] or choices


def pins(remote: "dict[str, Any]") -> "dict[str, list[str]]":
    """The locked versions of the packages that these may need."""
    found: "dict[str, list[str]]" = {}
    pending = [*remote, *result["siblings"]]
    for name in pending:
        if name in found:
            continue
        found[name] = []
        choices = for_this_platform(name, remote.get(name, {}))
        versions = [package.get("version", "0") for package in choices] or [None]
        is_current = name not in remote or name in overridden or any(allows(requirement(name, remote[name]), each) for each in versions)
        if "locked" in result and not is_current:
            result["problems"].append("%s has no version of %s that the manifest allows; lock the project again" % (lock_name, name))
        for package in choices:
            for group in [package.get("dependencies", []), *package.get("optional-dependencies", {}).values()]:
                pending += [normalized(re.split(r"[^\w.-]", each)[0] if isinstance(each, str) else each["name"]) for each in group]
            found[name] += pin(package, len(choices) > 1) if is_current else []
    return found


def origin_of(name: str, entry: "Any", indexes: "list[Any]") -> "Any":
    """The index that the manifest or the lock file names for a package. Empty if the installer's own settings decide."""
    source = (for_this_platform(name, entry) or [{}])[0].get("source", {})
    url = source.get("registry") or (source["url"] if source.get("type") == "legacy" else "")
    label = entry.get("index") or entry.get("source") or url and source.get("reference", "")
    matches = [index for index in indexes if label and index.get("name", "").lower() == label.lower()]
    matches += [index for index in indexes if url and address(index.get("url", "")) == address(url)]
    is_mirror = url and all(is_copy_from_pypi(each) for choices in locked.values() for each in choices if each.get("source") == source)
    if is_mirror and is_private({"url": url}) and not label and (given or not matches):
        result["warnings"].append("%s was made with a mirror of PyPI; its packages are taken from your default index" % lock_name)
        return {}
    if not matches and "://" in url:
        settings = [load(os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config"), "uv/uv.toml")]
        settings += [os.environ.get(key) for key in ("UV_INDEX", "UV_INDEX_URL", "UV_EXTRA_INDEX_URL")]
        is_only = all(each.get("source") == source for choices in locked.values() for each in choices if pin(each, False))
        return {} if address(url).partition("//")[2] in str(settings) else {"name": label, "url": url, "default": is_only}
    if label.lower() not in ("", "pypi") and not matches:
        sys.exit("%s comes from the index %s, which is not declared; correct that name, or declare the index" % (name, label))
    return matches[0] if matches else {}


def choose_indexes(indexes: "list[Any]", remote: "dict[str, Any]", needed: "dict[str, list[str]]") -> None:
    """Each package comes from one index. An installer that is given two could take a stranger's package of the same name."""
    indexes = indexes + [dict(index, explicit=True) for folder, *_ in sorted(visited) for index in declared_indexes(folder)]
    origins = {name: origin_of(name, remote.get(name, {}), indexes) for name in needed if name not in result["siblings"]}
    searched = [each for each in [*indexes, *origins.values()] if each and not each.get("explicit") and each.get("priority") != "explicit"]
    has_all = [index for index in searched if locked and not given and all(index == origin for origin in origins.values())]
    default: "Any" = next(iter(has_all + [index for index in searched if index.get("default")]), {})
    unclear = [index for index in searched if is_private(index) and index != default]
    unclear = [index for index in unclear if not given or address(given) != address(index["url"])]
    if unclear and mode != "compare" and not all(index or name in locked for name, index in origins.items()):
        problem = "it does not say which packages come from the package index %s" % unclear[0].get("name", "")
        if not given:
            sys.exit(problem + "; lock the project, or set PIP_INDEX_URL to that index")
        result["warnings"].append(problem + ", so your default index may supply others of the same names; lock the project")
    if is_private(default) and not given:
        result["index"] = default
    for name, index in sorted(origins.items()):
        is_given = given and address(given) == address(index.get("url", ""))
        if is_private(index) and index != default and not is_given:
            result["downloads"].append({"name": name, "index": index, "lines": needed[name] or [requirement(name, remote.get(name, {}))]})


def declared_indexes(folder: str) -> "list[Any]":
    document = load(folder)
    uv = {**tool(document, "uv"), **load(folder, "uv.toml")}
    indexes: "list[Any]" = as_list(uv.get("index", [])) + [{"url": url} for url in uv.get("extra-index-url", [])]
    indexes += [{"url": uv["index-url"], "default": True}] if "index-url" in uv else []
    sources = as_list(tool(document, "poetry").get("source", []))
    for index in indexes + sources:
        if "url" not in index and index.get("name", "").lower() != "pypi":
            sys.exit("the index %s has no `url`; add it" % index.get("name", ""))
    primary = [each for each in sources if each.get("priority", "primary") in ("primary", "default") and not each.get("secondary")]
    # Poetry's lock file names no source for a package from PyPI.
    uses_pypi = any("source" not in choices[0] for choices in locked.values()) or not all(map(is_private, sources))
    return indexes + [dict(source, default=source in primary and not uses_pypi) for source in sources]


def convert() -> "list[str]":
    """Lists the manifest's requirements, and returns the constraints."""
    document = load(here)
    poetry = tool(document, "poetry")
    entries = dependencies(here, [])
    files = as_list(tool(document, "setuptools").get("dynamic", {}).get("dependencies", {}).get("file", []))
    result["lines"] += ["-r " + file for file in files]
    if mode == "groups":
        groups = [*document.get("dependency-groups", {}).values(), *document.get("project", {}).get("optional-dependencies", {}).values(),
                  tool(document, "uv").get("dev-dependencies", [])]
        entries += with_sources([line for group in groups for line in group if isinstance(line, str)], here)
        for group in [poetry.get("dev-dependencies", {})] + [group.get("dependencies", {}) for group in poetry.get("group", {}).values()]:
            entries += table(group, here)
    indexes = [index for folder in dict.fromkeys([here, root]) for index in declared_indexes(folder)]
    if not entries and not files:
        locked.clear()
        result.pop("locked", None)
        pipfile = load(here, "Pipfile.lock") or load(here, "Pipfile")
        result["pipfile"] = "Pipfile.lock" if "_meta" in pipfile or "default" in pipfile else "Pipfile" if pipfile else None
        sources = pipfile.get("_meta", {}).get("sources", pipfile.get("source", []))
        indexes = [dict(source, default=at == 0, url=re.sub(r"\$(\w+)", r"${\1}", source["url"])) for at, source in enumerate(sources)]
        for index in indexes[1:]:
            index["explicit"] = "_meta" in pipfile
        for section in ["default", "packages"] + (["develop", "dev-packages"] if mode == "groups" else []):
            entries += table(pipfile.get(section, {}), here)
        if "default" in pipfile:
            with contextlib.suppress(SystemExit):  # The lock file is followed even if the Pipfile is malformed.
                result["warnings"] += pipfile_changes(table(load(here, "Pipfile").get("packages", {}), here), dict(entries))
    remote = follow(entries)
    needed = pins(remote)
    choose_indexes(indexes, remote, needed)
    result["problems"] += ["%s does not say which version of %s is for this platform; lock it with a newer tool" % (lock_name, name)
                           for name in needed if len({package.get("version") for package in locked.get(name, [])}) > 1 and not needed[name]]
    return [line for name, choices in locked.items()
            for line in needed.get(name, [line for package in choices for line in pin(package, len(choices) > 1)])]


def compare() -> "list[str]":
    """How a requirements file differs from the locked project. An export of the lock file does not."""
    entries = with_sources([line for line in listed if not line.startswith("/")], here)
    declared = dependencies(here, [])
    # `uv export` leaves out the indexes.
    remote = {name: entry for name, entry in entries if "/" not in entry["specifier"] and not {"path", "git", "url"} & set(entry)}
    choose_indexes(declared_indexes(here) + declared_indexes(root), remote, pins(remote))
    present = {name for name, _ in entries} | set(result["siblings"])
    differences = ["omits " + name for name, entry in declared if os.path.isdir(entry.get("path", "")) and name not in present]
    for name, entry in entries:
        versions = [package["version"] for package in locked.get(name, []) if pin(package, False)]
        if versions and entry["specifier"].strip("= ") not in versions:
            differences.append("does not pin %s==%s" % (name, versions[0]))
    if not locked or not differences:
        return []
    step = "export the lock file to it" + (", or delete it to install pyproject.toml" if declared else "")
    return ["is installed instead of %s, and %s; %s" % (lock_name, " and ".join(differences[:3]), step)]


def choose_lock() -> "tuple[str, Any]":
    """The lock file's name and content. uv cannot lock the dependencies in Poetry's own table."""
    document = load(root)
    is_poetry = tool(document, "poetry").get("dependencies") and not document.get("project", {}).get("dependencies")
    names = (["poetry.lock", "uv.lock"] if is_poetry else ["uv.lock", "poetry.lock"]) + ["pdm.lock", "pylock.toml"]
    result["inputs"] += [os.path.join(root, name) for name in names]
    present = [name for name in names if os.path.exists(os.path.join(root, name))]
    if not present or mode == "siblings":
        return "", {}
    taken = next((name for name in present if os.path.getsize(os.path.join(root, name))), present[0])
    result["warnings"] += ["%s is followed and %s is ignored; delete the one that you do not use" % (taken, name)
                           for name in present if name not in (taken, "pylock.toml") and mode != "compare"]
    return taken, load(root, taken)


here = os.getcwd()
given = os.environ.get("PIP_INDEX_URL") or os.environ.get("UV_DEFAULT_INDEX")
root, members = find_workspace(here)
lock_name, lock = choose_lock()
visited: "set[tuple[str, ...]]" = set()  # The folder and the extras of each local package.
overridden = {normalized(each["name"]) for each in lock.get("manifest", {}).get("overrides", [])}
commits: "dict[str, str]" = {}
locked: "dict[str, list[Any]]" = {}
for item in lock.get("package", lock.get("packages", [])):
    locked.setdefault(normalized(item["name"]), []).append(item)
    origin = item.get("source", {})
    commits[normalized(item["name"])] = origin.get("resolved_reference") or origin.get("git", "").partition("#")[2]
if mode in ("siblings", "compare"):
    paths = [re.findall(r"([^[;]*)(?:\[(.*?)\])?\s*;?(.*)", line)[0] for line in listed if line.startswith("/")]
    follow([("", {"path": path.strip(), "extras": re.findall(r"[\w.-]+", extras), "markers": marker}) for path, extras, marker in paths]
           + [each for each in with_sources([line for line in listed if not line.startswith("/")], here) if each[1].get("path") != here])
    constraints = []
    if mode == "compare":
        result.update(problems=compare(), sources=[], variants=[])
else:
    if lock_name:
        result["locked"] = sorted(locked)
    constraints = convert()
# Metadata that only a build reveals can name a sibling too.
constraints += ["%s @ %s" % (name, pathlib.Path(folder).as_uri()) for name, folder in members.items()
                if name not in result["siblings"] and folder != here]
if result["lines"] and constraints:
    result["lines"].append("-c " + stored("constraints.txt", "\n".join(constraints)))
result["lines"] = list(dict.fromkeys(result["lines"]))
result["inputs"] = sorted(set(result["inputs"]))
pathlib.Path(output).write_text(json.dumps(result), encoding="utf-8")

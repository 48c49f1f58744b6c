"""Finds the source folder behind the zip file of a function or a layer."""
import json
import os
import re
import tempfile
import zipfile
from functools import cached_property
from pathlib import Path

from hcl import ProjectError
from project import FILE_BYTES_MAX, Project, shown
from properties import Resource, Values

SUFFIXES: dict[str, tuple[str, ...]] = {"python": (".py",), "nodejs": (".js", ".mjs", ".cjs", ".ts", ".mts")}
HANDLER: re.Pattern[str] = re.compile(
    r"(?m)^(?:def |(?:module\.)?exports\.|export (?:const|(?:async )?function) )(\w{0,40}[hH]andler)\b")
PLACEHOLDER: str = r"(?i)placeholder|dummy|\bstub\b|hello from lambda"
PLACEHOLDER_BYTES_MAX: int = 600


def words(text: str) -> set[str]:
    return {word.lower() for word in re.findall(r"[A-Z]?[a-z]+|[A-Z]+|\d+", text)} - {"zip", "lambda", "function", "aws", "module", "src"}


def zip_name(function: Resource) -> str:
    return str(function.arguments.get("filename") or function.arguments.get("s3_key"))


def export(function: Resource) -> str:
    return str(function["handler"]).rpartition(".")[2]


def mentions(file: Path, pattern: str) -> bool:
    return file.is_file() and file.stat().st_size <= FILE_BYTES_MAX and bool(re.search(pattern, file.read_text(errors="replace")))


def handlers(project: Project) -> dict[str, set[str]]:
    """By language: what looks like a handler in the repository, as MODULE.NAME."""
    found: dict[str, set[str]] = {}
    for language, suffixes in SUFFIXES.items():
        for file in (each for each in project.files if each.suffix in suffixes and mentions(each, HANDLER.pattern)):
            found.setdefault(language, set()).update(f"{file.stem}.{name}" for name in HANDLER.findall(file.read_text(errors="replace")))
    return found


class Sources:
    def __init__(self, project: Project, resources: list[Resource]) -> None:
        self.project = project
        self.archives = {project.path(each["output_path"]): each for each in resources if each.kind.endswith("archive_file")}
        self.packages = {each["result"]["filename"]: each for each in resources if "data.external.archive_prepare" in each.address}
        self.objects = {(each.arguments.get("bucket"), each.arguments.get("key")): each for each in resources
                        if each.kind in ("aws_s3_object", "aws_s3_bucket_object") and "source" in each.arguments}
        self.generated = {project.path(str(each["filename"])): each for each in resources
                          if each.kind == "local_file" and each.arguments.keys() >= {"filename", "content"}}
        self.functions = [each for each in resources if each.kind == "aws_lambda_function"]
        # The addresses of the resources that only package or upload code.
        self.used: set[str] = {each.address for each in resources if re.search(r"\.archive(_plan|_prepare)?\[0]$", each.address)}

    @cached_property
    def handlers(self) -> dict[str, set[str]]:
        return handlers(self.project)

    def locate(self, owner: Resource) -> Path:
        """The folder or zip file, which may not exist."""
        if not (written := owner.arguments.get("filename") or owner.arguments.get("s3_key")):
            # A pipeline often passes the package in a variable whose default is null.
            self.project.notices.append(f"warning: {owner.place}: {owner.address} has no value for `filename` or `s3_key`; AWS needs one")
            written = owner.address + ".zip"
        if upload := self.objects.get((owner.arguments.get("s3_bucket"), written)):
            self.used.add(upload.address)
            written = upload["source"]
        if package := self.packages.get(written):
            return self.of_module(package, owner)
        path = self.project.path(written)
        if archive := self.archives.get(path):
            folder = self.with_generated(self.of_archive(archive), owner)
            path = folder if folder.exists() or not path.exists() else path
        if not any((path / name).is_file() for name in self.handler_files(owner)) and (source := self.search(owner, path)):
            self.project.notices.append(f"{owner.address} runs from {shown(source)} instead of {shown(path)}")
            self.project.inputs.add(str(path))
            return source
        return path

    def code(self, function: Resource, logical_id: str) -> Values:
        """The property Code, and Handler if the source has another name than the module that is built from it."""
        if "image_uri" in function.arguments:
            return {"Code": {"ImageUri": function["image_uri"]}}
        path = self.locate(function)
        names = self.handler_files(function)
        for file in (path / name for name in names if self.is_placeholder(path / name)):
            self.report_placeholder(function, logical_id, file)
        if not names or path.is_file() or any((path / name).is_file() for name in names):
            return {"Code": str(path)}
        self.project.inputs.add(str(path / names[0] if path.exists() else path))
        is_node = function["runtime"].startswith("nodejs")
        if is_node and (entry := self.entry(function, path)):
            self.project.notices.append(
                f"warning: {shown(path / names[0])} has not been built, so {function.address} runs from {shown(entry)}")
            folder = next(each for each in entry.parents if each == self.project.repository or (each / "package.json").exists())
            return {"Code": str(folder), "Handler": f"{entry.relative_to(folder).with_suffix('')}.{export(function)}"}
        has_webpack = is_node and any(file.stem == "webpack.config" and file.parent in path.parents for file in self.project.files)
        if path.exists() or (has_webpack and not self.folders_with(names)):
            return {"Code": str(path)}
        self.project.await_files(names)
        step = self.build_step(path, is_node)
        problem = f"{shown(path)} does not exist, and its source is not certain; {step}"
        if not self.folders_with(names):
            unused = self.handlers.get(function["runtime"][:6], set()) - {each.arguments.get("handler") for each in self.functions}
            problem = f"{shown(path)} does not exist, and no {names[0]} was found for the handler {function['handler']}; {step}"
            problem += f", or correct `handler` (perhaps {' or '.join(sorted(unused)[:3])})" if unused else ", or add the source"
        bucket, key = function.arguments.get("s3_bucket"), function.arguments.get("s3_key")
        if key and path == self.project.path(key) and (bucket, key) not in self.objects:
            problem = f"the project does not upload s3://{bucket}/{key}; download it or {step}, and name it with --code"
        self.project.notices.append(f"warning: {function.place}: {problem}")
        # Without a path, the builder does not guess a source that `search` has rejected.
        return {"Code": {"S3Bucket": "absent", "S3Key": "absent"}}

    def is_placeholder(self, file: Path) -> bool:
        """Many projects let Terraform create a function with a stub, and deploy its code from a pipeline."""
        if not file.is_file() or file.stat().st_size > PLACEHOLDER_BYTES_MAX:
            return False
        own_path = os.path.relpath(file, self.project.repository) if file.is_relative_to(self.project.repository) else ""
        return mentions(file, PLACEHOLDER) or bool(re.search(PLACEHOLDER, own_path))

    def report_placeholder(self, function: Resource, logical_id: str, stub: Path) -> None:
        """Only the pipeline knows which source belongs to the function, so none is chosen."""
        defines = rf"(?m)^(def |(module\.)?exports\.|export (const|(async )?function) )?{re.escape(export(function))}\b"
        suffixes = SUFFIXES[function["runtime"][:6]]
        sources = [file for file in self.project.files if file.stem == stub.stem and file.suffix in suffixes and mentions(file, defines)]
        packages = {self.project.path(each["source_dir"]) for each in self.archives.values() if "source_dir" in each.arguments}
        packages |= {self.project.path(each["source_file"]).parent for each in self.archives.values() if "source_file" in each.arguments}
        folders = {file.parents[function["handler"].count("/")] for file in sources if file != stub} - packages
        likeness = {folder: len(words(os.path.relpath(folder, self.project.repository)) & words(function["name"])) for folder in folders}
        # The paths are absolute, because this text is cached for runs from any folder.
        nearest = sorted(str(folder) for folder in folders if likeness[folder] == max(likeness.values()))
        if nearest:
            self.project.notices.append(f"warning: {function.address} runs code that looks like a placeholder; for its real code, pass "
                                        f"--code {logical_id}=FOLDER (perhaps {' or '.join(nearest[:3])})")

    def entry(self, function: Resource, package: Path) -> Path | None:
        """The only source that exports the handler and is named like the build's output."""
        module = function["handler"].rpartition(".")[0]
        if compiled := re.fullmatch(r"(?:\./)?(?:dist|build|out|lib)/(.+)", module):
            # `dist/api.handler` comes from `src/api.ts`.
            stems = [compiled[1]]
        else:
            # `dist/orders.zip` comes from `orders.ts` or `orders/index.ts`, unless it has several handler modules.
            modules = {tuple(self.handler_files(each)) for each in self.functions if zip_name(each) == zip_name(function)}
            stems = [] if package.exists() or len(modules) > 1 else [package.stem, package.stem + "/index"]
        # Functions with different packages must not get the same source.
        rivals = self.rivals(function)
        is_ambiguous = len(rivals) > 1 and (bool(compiled) or sum(Path(each).stem == package.stem for each in rivals) > 1)
        # A folder in which a script assembles the package may hold only its manifest.
        has_code = any(file.suffix in SUFFIXES["nodejs"] and package in file.parents for file in self.project.files)
        scope = package if has_code or is_ambiguous else self.project.repository
        endings = tuple(f"/{stem}{suffix}" for stem in stems for suffix in SUFFIXES["nodejs"])
        exported = rf"\bexports?\b[^;(]{{0,200}}\b{re.escape(export(function))}\b"
        found = [file for file in self.project.files if str(file).endswith(endings) and scope in file.parents and mentions(file, exported)]
        return found[0] if len(found) == 1 else None

    def build_step(self, package: Path, is_node: bool) -> str:
        """Scripts are only pointed to, because they often deploy too."""
        for file in (each for each in self.project.files if each.suffix == ".sh" or each.name == "Makefile"):
            name = package.name if package.suffix == ".zip" else os.path.relpath(package, file.parent)
            if mentions(file, rf"(?<![\w-]){re.escape(name)}(?![\w-])"):
                return f"build it (see {shown(file)}, which mentions it)"
        for folder in package.parents if is_node and package.suffix != ".zip" else []:
            if folder.is_relative_to(self.project.repository) and mentions(folder / "package.json", r'"build": ?"'):
                return f"build it with the script `build` of {shown(folder / 'package.json')}"
        return "build it"

    def layer(self, layer: Resource) -> Path:
        """An absent layer usually holds only dependencies. The builder of Python functions has its own replacement for one."""
        path = self.locate(layer)
        users = [each for each in self.functions if layer["arn"] in each.arguments.get("layers", [])]
        if path.exists() or not users or not all(each.arguments.get("runtime", "").startswith("nodejs") for each in users):
            return path
        self.project.inputs.add(str(path))
        self.project.notices.append(f"warning: {shown(path)} has not been built, so the functions of {layer.address} "
                                    "get only the packages of their nearest package.json")
        (self.project.output / "empty-layer/nodejs").mkdir(parents=True, exist_ok=True)
        return self.project.output / "empty-layer"

    def of_archive(self, archive: Resource) -> Path:
        given = archive.arguments
        if "source_dir" in given:
            return self.project.path(given["source_dir"])
        if "source_file" in given:
            return self.project.path(given["source_file"]).parent
        folder: Path = self.project.output / archive["id"]
        for part in given.get("source") or [{"filename": archive["source_content_filename"], "content": archive["source_content"]}]:
            file = folder / part["filename"]
            if not file.resolve().is_relative_to(folder.resolve()):
                raise ProjectError(f"{archive.place}: the file name {part['filename']} leads out of the archive; change it")
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_text(part["content"], encoding="utf-8")
        return folder

    def with_generated(self, folder: Path, function: Resource) -> Path:
        """If a local_file would write the absent handler, a private folder has the generated files and links to the others."""
        generated = {file.relative_to(folder): each for file, each in self.generated.items()
                     if folder in file.parents and not file.exists()}
        if generated.keys().isdisjoint(map(Path, self.handler_files(function))):
            return folder
        joined = Path(tempfile.mkdtemp(prefix="code-", dir=self.project.output))
        self.project.inputs.add(str(folder))
        self.used.update(each.address for each in generated.values())
        contents = {name: str(each["content"]).encode() for name, each in generated.items()}
        if len(generated) > 1 and function["runtime"].startswith("nodejs"):
            # Node.js looks for a module's imports beside the target of its link, where no generated file is.
            contents |= {file.relative_to(folder): file.read_bytes() for file in self.project.files
                         if folder in file.parents and file.suffix in SUFFIXES["nodejs"] and file.is_file()}
        for name, content in contents.items():
            (joined / name).parent.mkdir(parents=True, exist_ok=True)
            (joined / name).write_bytes(content)
        for parent in {parent for name in contents for parent in name.parents}:
            for entry in (folder / parent).glob("*"):
                if entry.name not in (".git", ".terraform") and not (link := joined / parent / entry.name).exists():
                    link.symlink_to(entry)
        return joined

    def of_module(self, package: Resource, owner: Resource) -> Path:
        """The `source_path` of terraform-aws-modules/lambda is a path, an object, or a list of both."""
        text = package["query"]["source_path"]
        value = json.loads(text) if text.startswith(("[", "{", '"')) else text
        parts = [{"path": part} if isinstance(part, str) else part for part in (value if isinstance(value, list) else [value])]
        paths = [(self.project.path(part["path"]), part.get("prefix_in_zip") or "") for part in parts if part.get("path")]
        if not paths:
            raise ProjectError(f"{owner.address}: its source_path has no `path`; add the folder with the code")
        if any(part.get("commands") for part in parts):
            self.project.notices.append(f"warning: the commands in the source_path of {owner.address} are not run")
        requirements = [part["pip_requirements"] for part in parts if isinstance(part.get("pip_requirements"), str)]
        folders = {path.parent if path.is_file() else path for path, _ in paths}
        if len(folders) == 1 and not any(prefix for _, prefix in paths) and not requirements:
            return folders.pop()
        # Several sources are joined by links, so that edits apply. A new file needs a new link.
        joined: Path = self.project.output / package["id"]
        links: dict[Path, Path] = {}
        for path, prefix in paths:
            self.project.inputs.add(str(path))
            links |= {joined / prefix / entry.name: entry for entry in (path.iterdir() if path.is_dir() else [path])}
        if requirements:
            joined.mkdir(exist_ok=True)
            files = [self.project.path(file) for file in requirements] + [links.pop(joined / "requirements.txt", None)]
            (joined / "requirements.txt").write_text("\n".join(self.project.read(file) for file in dict.fromkeys(files) if file))
        for link, target in links.items():
            if not link.parent.resolve().is_relative_to(joined.resolve()):
                raise ProjectError(f"{owner.address}: a prefix_in_zip leads out of the package or into another source; change it")
            link.parent.mkdir(parents=True, exist_ok=True)
            # Functions can share a package.
            link.unlink(missing_ok=True)
            link.symlink_to(target)
        return joined

    @staticmethod
    def handler_files(function: Resource) -> list[str]:
        language = function.arguments.get("runtime", "")[:6]
        module = function.arguments.get("handler", "").rpartition(".")[0]
        return [(module.replace(".", "/") if language == "python" else module) + suffix for suffix in SUFFIXES.get(language, ())]

    def folders_with(self, names: list[str]) -> set[Path]:
        return {Path(str(file).removesuffix(name)) for name in names for file in self.project.files if str(file).endswith("/" + name)}

    def rivals(self, function: Resource) -> dict[str, Resource]:
        """By package: the functions whose handler is in a module of the same name, including this one."""
        return {zip_name(each): each for each in self.functions if self.handler_files(each) == self.handler_files(function)}

    def compiled_project(self, function: Resource, package: Path) -> Path | None:
        """For an absent package: the only project with the handler's class (Java) or assembly (.NET)."""
        name = function.arguments["handler"].split("::")[0]
        folders = self.folders_with([f"src/main/java/{name.replace('.', '/')}.java", name + ".csproj", name + ".fsproj"])
        # The builders find the project of their usual output themselves.
        is_output = any(folder / output in package.parents for folder in folders for output in ("target", "build", "bin"))
        return folders.pop() if len(folders) == 1 and not is_output and not package.exists() else None

    def complete_folders(self, folders: set[Path], packed: list[str], function: Resource) -> set[Path]:
        """Those that have all files of a zip file. A warning names the only other candidate, because edits to it have no effect."""
        absent = {folder: next((name for name in packed if not (folder / name).exists()), "") for folder in folders}
        for folder, name in absent.items():
            if name and len(folders) == 1:
                self.project.notices.append(
                    f"warning: {function.address} runs from {zip_name(function)}, because {shown(folder)} lacks its {name}; "
                    "to apply edits, pack it again, or name that folder with --code")
        return {folder for folder in folders if not absent[folder]}

    def search(self, function: Resource, package: Path) -> Path | None:
        """The folder with the handler's module. It replaces a zip file with that module only if it has all its files."""
        if function.arguments.get("runtime", "").startswith(("java", "dotnet")):
            return self.compiled_project(function, package)
        names = self.handler_files(function)
        folders = self.folders_with(names)
        # A front end has an `index.js` too, but without the handler. `export *` and `import *` can supply any name.
        sign = rf"\b{re.escape(export(function))}\b|port \*|module\.exports" if names else ""
        folders = {folder for folder in folders if any(mentions(folder / name, sign) for name in names)} or folders
        if folders and zipfile.is_zipfile(package):
            with zipfile.ZipFile(package) as archive:
                packed = [name for name in archive.namelist() if not re.search(r"__MACOSX|__pycache__|\.DS_Store", name)]
            # A zip file without the handler cannot be current.
            folders = self.complete_folders(folders, packed, function) if set(names) & set(packed) else folders
        rivals = self.rivals(function)
        # The project's name, which all functions have in theirs, may also be the name of one folder.
        shared = set.intersection(*(words(each["name"]) for each in rivals.values())) if len(rivals) > 1 else set()
        wanted = words(f"{package.name} {package.parent.name} {function.address}") | (words(function["name"]) - shared)

        def likeness(folder: Path) -> float:
            own = words(" ".join(folder.parts[len(self.project.repository.parts):]))
            return len(own & wanted) / (len(own) + 1) + (folder == package.with_suffix(""))

        best = max(map(likeness, folders), default=0)
        chosen = [folder for folder in folders if likeness(folder) == best]
        # A function must not get the code of another one whose handler has the same name.
        is_certain = len(rivals) == 1 or (best > 0 and len(folders) >= len(rivals))
        return chosen[0] if len(chosen) == 1 and (is_certain or chosen[0].name == package.stem) else None

"""Reads a project's modules, and runs Terraform in a private folder."""
import hashlib
import itertools
import json
import os
import re
import secrets
import shlex
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path

import hcl_json
from hcl import NAME, Block, Parser, ProjectError, quote

FILE_BYTES_MAX: int = 4 << 20
SEARCHED_FILES_MAX: int = 50_000
WATCHED_FOLDERS_MAX: int = 500
SKIPPED_FOLDERS: set[str] = {"node_modules", "site-packages", "__pycache__", "venv", "test", "tests"}
LABEL_COUNTS: dict[str, int] = {
    "resource": 2, "data": 2, "ephemeral": 2, "module": 1, "variable": 1, "output": 1, "provider": 1, "locals": 0, "terraform": 0,
    "moved": 0, "import": 0, "removed": 0, "check": 1, "action": 2}


def shown(path: Path) -> str:
    return min(os.path.relpath(path), str(path), key=len)


@dataclass
class Project:
    """TerraformGenerator.swift supplies the fields without a default."""
    program: str
    folder: Path
    repository: Path
    output: Path
    cache: Path
    account: str
    # By the NAME of `--value terraform:NAME=VALUE`. A variable is `var.NAME`.
    settings: dict[str, str]
    used_settings: set[str] = field(default_factory=set)
    notices: list[str] = field(default_factory=list)
    inputs: set[str] = field(default_factory=set)
    # By the place of a block and the name of its argument: the variable whose placeholder that argument gets.
    made_up: dict[tuple[str, str], str] = field(default_factory=dict)
    # The texts that were made up for variables, by variable.
    placeholders: dict[str, str] = field(default_factory=dict)
    # The template of a Chalice or Zappa application, and its references that no module has declared yet.
    guest: str = ""
    references: set[str] = field(default_factory=set)

    def setting(self, name: str) -> str | None:
        self.used_settings.add(name)
        return self.settings.get(name)

    def path(self, written: str) -> Path:
        return Path(os.path.normpath(self.folder / written))

    @cached_property
    def seed(self) -> str:
        """Random values derive from it, so that they are unpredictable and stay the same between starts."""
        file = self.cache / "seed"
        if not file.exists():
            file.write_text(secrets.token_hex(16))
        return file.read_text()

    def walk(self, top: Path) -> Iterator[tuple[str, list[str]]]:
        """The project's own folders, each with the names of its files."""
        for folder, folders, names in os.walk(top):
            folders[:] = sorted(name for name in folders if name[0] != "." and name not in SKIPPED_FOLDERS)
            if Path(folder) == self.cache.parents[1]:
                folders.clear()
            yield folder, names

    def await_files(self, names: list[str]) -> None:
        """After a search in vain: a new folder, or a new file with one of these names, causes another apply."""
        for folder, _ in itertools.islice(self.walk(self.repository), WATCHED_FOLDERS_MAX):
            candidates = [os.path.join(folder, os.path.basename(name)) for name in names]
            self.inputs.update([folder + "/**"], (file for file in candidates if not os.path.exists(file)))

    def has_edits_since(self, time_ns: int) -> bool:
        return any(os.path.isfile(file) and os.stat(file).st_ctime_ns >= time_ns for file in self.inputs
                   if not Path(file).is_relative_to(self.cache.parents[1]))

    @cached_property
    def files(self) -> list[Path]:
        """The repository's own files."""
        found: list[Path] = []
        for folder, names in self.walk(self.repository):
            found += [Path(folder, name) for name in sorted(names)]
            if len(found) > SEARCHED_FILES_MAX:
                break
        return found

    def read(self, file: Path) -> str:
        self.inputs.add(str(file))
        if not file.is_file() or file.stat().st_size > FILE_BYTES_MAX:
            raise ProjectError(f"{shown(file)} must be a file of at most {FILE_BYTES_MAX >> 20} MiB")
        try:
            return file.read_bytes().decode("utf-8-sig")
        except UnicodeDecodeError as error:
            raise ProjectError(f"{shown(file)} is not UTF-8 at byte {error.start}; save it as UTF-8") from None

    def module(self, folder: Path) -> Block:
        """The blocks of all its files, with override files merged in. Its attributes are the local values."""
        files = {(file.name.removesuffix(suffix + syntax), syntax): file
                 for suffix in (".tf", ".tofu") for syntax in ("", ".json") for file in folder.glob(f"[!.]*{suffix}{syntax}")}
        module = Block("module", [], shown(folder))
        known: dict[tuple[str, ...], Block] = {}
        for overrides, file in sorted((f"_{stem}".endswith("_override"), file) for (stem, _), file in files.items()):
            text = self.read(file)
            content = hcl_json.parse(text, shown(file), LABEL_COUNTS) if file.suffix == ".json" else Parser(text, shown(file)).parse()
            for name, value in content.attributes.items():
                raise ProjectError(f"{value.place}: {name} is set outside a block; move it into one, or into terraform.tfvars")
            for block in content.blocks:
                key = (block.kind, *block.labels)
                if len(block.labels) != LABEL_COUNTS.get(block.kind) or not all(re.fullmatch(NAME, label) for label in block.labels):
                    raise ProjectError(f"{block.place}: `{' '.join(key)}` does not start a block of Terraform; correct its type or labels")
                if block.kind == "locals":
                    if not overrides and (twice := block.attributes.keys() & module.attributes.keys()):
                        raise ProjectError(f"{block.place}: local.{min(twice)} is defined twice; remove or rename one")
                    module.attributes |= block.attributes
                elif overrides and key in known:
                    replaced = {(child.labels or [child.kind])[0] for child in block.blocks}
                    kept = [child for child in known[key].blocks if (child.labels or [child.kind])[0] not in replaced]
                    known[key].attributes |= block.attributes
                    known[key].blocks = kept + block.blocks
                elif key in known and block.labels and block.kind != "provider":
                    raise ProjectError(f"{block.place}: `{' '.join(key)}` is already defined at {known[key].place}; remove or rename one")
                else:
                    module.blocks.append(block)
                    known.setdefault(key, block)
        declared = [re.sub(r"^resource\.|(?<=^var)iable", "", ".".join(key)) for key in known]
        self.add_probes(module, declared + [f"local.{name}" for name in module.attributes])
        return module

    def add_probes(self, module: Block, declared: list[str]) -> None:
        """Each reference is evaluated, as the value of a parameter, in the first module that declares its subject."""
        for index, reference in enumerate(sorted(self.references)):
            if any(f"{reference}.".startswith((name + ".", name + "[")) for name in declared):
                text = f'resource "aws_ssm_parameter" "tidegate_probe{index}" {{\nname = "{reference}"\nvalue = {reference}\n}}\n'
                module.blocks += Parser(text, reference).parse().blocks
                self.references.remove(reference)

    def module_folder(self, call: Block, caller: Path, key: str) -> Path:
        """A remote module comes from the project's own `init`, or else is downloaded once."""
        source = call.required("source").literal
        if source is None:
            raise ProjectError(f"{call.place}: under `dev`, a module's source must be a plain string")
        if source.startswith((".", "/")):
            folder = Path(os.path.normpath(caller / source.replace("\\\\", "/")))
            if not folder.is_dir():
                self.inputs.add(str(folder))
                raise ProjectError(f"{call.place}: the module's folder {shown(folder)} does not exist; add it, or correct `source`")
            return folder
        version = f"version = {call.attributes['version'].text}" if "version" in call.attributes else ""
        stub = f'module "download" {{\nsource = {quote(source)}\n{version}\n}}\n'
        download = self.cache / hashlib.sha256(stub.encode()).hexdigest()[:24]
        if found := self.installed(self.folder, key, source) or self.installed(download, "download"):
            return found
        reason = "it is stored at AWS"
        if not re.search(r"^s3::|\.amazonaws\.com", source):
            download.mkdir(exist_ok=True)
            (download / "main.tf").write_text(stub)
            reason = " ".join(self.run(["get"], download, downloads=True).stderr.split("Error:")[-1].split())
            # These places are in the stub, not in the user's files.
            reason = reason.replace(' on main.tf line 1: 1: module "download" {', ":").replace('module "download" (main.tf:1)', "it")
        if found := self.installed(download, "download"):
            return found
        is_offline = re.search("dial tcp|proxyconnect|Could not resolve host|Client.Timeout", reason)
        step = "check the network and any proxy, and start again; or where its source is reachable, " if is_offline else ""
        raise ProjectError(f"{call.place}: cannot download the module {call.labels[0]} ({reason}); "
                           f"{step}run `{Path(self.program).name} get` in {self.folder}")

    def installed(self, root: Path, key: str, source: str = "") -> Path | None:
        manifest = root / ".terraform/modules/modules.json"
        self.inputs.add(str(manifest))
        entries = json.loads(self.read(manifest))["Modules"] if manifest.exists() else []
        # Terraform records a source in its full form, with the host and the protocol.
        folders = [root / entry["Dir"] for entry in entries
                   if entry["Key"] == key and all(word in entry["Source"] for word in re.findall(r"[\w-]+", source))]
        return next(filter(Path.is_dir, folders), None)

    def run(self, arguments: list[str], folder: Path, downloads: bool = False) -> subprocess.CompletedProcess[str]:
        """Terraform gets no AWS credentials, and no setting that could select the user's state."""
        passed = ("TF_VAR_", "TF_TOKEN_", "TF_CLI_CONFIG_FILE")
        environment = {name: value for name, value in os.environ.items() if name.startswith(passed) or not name.startswith(("TF_", "AWS_"))}
        environment |= {"CHECKPOINT_DISABLE": "1", "TF_INPUT": "0", "AWS_EC2_METADATA_DISABLED": "true",
                        "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull}
        if not downloads:
            environment["TF_CLI_CONFIG_FILE"] = os.devnull
        words = [f"-chdir={folder}", *arguments, "-no-color"]
        print("$", Path(self.program).name, shlex.join(re.sub(r"(?s)^(-var=.*?=).*", r"\1...", word) for word in words), flush=True)
        # Version managers such as tfenv choose the program by the current folder.
        return subprocess.run([self.program, *words], cwd=self.folder, env=environment, stdin=subprocess.DEVNULL, capture_output=True,
                              encoding="utf-8", errors="replace", check=False)

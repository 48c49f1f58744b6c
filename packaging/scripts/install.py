"""Installs the binary, the examples, its manual page and shell completions under a prefix. The Debian package uses this too."""
import gzip
import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from binary import ROOT, SUMMARY, Binary, put, put_notices, run

COMPLETIONS: dict[str, str] = {
    "bash": "share/bash-completion/completions/tidegate", "zsh": "share/zsh/vendor-completions/_tidegate",
    "fish": "share/fish/vendor_completions.d/tidegate.fish"}


def install(binary: Binary, prefix: Path) -> None:
    put(prefix / "bin/tidegate", binary.path.read_bytes(), 0o755)
    put_notices(prefix / "share/doc/tidegate")
    put(prefix / "share/man/man1/tidegate.1.gz", gzip.compress(manual_page(binary).encode(), mtime=0))
    for shell, path in COMPLETIONS.items():
        put(prefix / path, run(binary.path, "completions", shell))
    install_examples(prefix)


def install_examples(prefix: Path) -> None:
    """For `tidegate init --example`. What running an example leaves behind is skipped."""
    for path in ROOT.glob("examples/**/*"):
        relative = path.relative_to(ROOT)
        if path.is_file() and not {"var", "layer", "__pycache__", "node_modules", "cdk.out", ".tidegate", ".venv"} & set(relative.parts):
            put(prefix / "share/tidegate" / relative, path.read_bytes())


def manual_page(binary: Binary) -> str:
    """Made from the binary's own help texts, so that the two cannot differ."""
    root: dict[str, Any] = json.loads(run(binary.path, "--experimental-dump-help"))["command"]
    lines = [f'.TH TIDEGATE 1 "" "tidegate {binary.version}"', ".SH NAME", f"tidegate \\- {SUMMARY}", ".SH SYNOPSIS",
             ".B tidegate", ".I command", ".RI [ options ]", ".SH DESCRIPTION", *paragraphs(root), ".SH COMMANDS"]
    lines += commands(root, "tidegate")
    lines += [".SH FILES", ".TP", ".I /etc/tidegate/tidegate.yaml", "The configuration of the packaged service.",
              ".TP", ".I /usr/share/doc/tidegate", "The manual."]
    return "\n".join(lines) + "\n"


def commands(parent: dict[str, Any], prefix: str) -> Iterator[str]:
    for command in parent.get("subcommands", []):
        if not command.get("shouldDisplay", True) or command["commandName"] == "help":
            continue
        name = f"{prefix} {command['commandName']}"
        yield from (f".SS {escaped(name)}", *paragraphs(command))
        for argument in command.get("arguments", []):
            flags = [("--" if item["kind"] == "long" else "-") + item["name"] for item in argument.get("names", [])]
            if not argument.get("shouldDisplay", True) or {"--help", "--version"} & set(flags):
                continue
            value = "" if argument["kind"] == "flag" else f" <{argument['valueName']}>"
            default = f" Default: {argument['defaultValue']}" if argument.get("defaultValue") and value else ""
            yield from (".TP", f"\\fB{escaped((', '.join(flags) + value).strip())}\\fR", escaped(argument.get("abstract", "") + default))
        yield from commands(command, name)


def paragraphs(command: dict[str, Any]) -> Iterator[str]:
    for text in [command.get("abstract", ""), *command.get("discussion", "").splitlines()]:
        if text.strip():
            yield from (".PP", escaped(text.strip()))


def escaped(text: str) -> str:
    """Text that roff prints as it is."""
    return "\\&" + text.replace("\\", "\\e").replace("-", "\\-").replace("\n", " ")

"""MkDocs hooks. The pages link to files and folders outside docs/, so the site gets a page for each of those, under repository/."""
import os
import re
import subprocess
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

ROOT: Path = Path(__file__).resolve().parents[1]
DOCS: Path = ROOT / "docs"
# Code is matched first, so that what looks like a link in it stays as it is.
CODE_OR_LINK: re.Pattern[str] = re.compile(r"(?<!`)(`+)(?!`).*?\1|\]\((?![a-z]+:)(?P<path>[^)#\s]+)", re.S)
NOT_SEARCHED: str = "---\nsearch: {exclude: true}\n---\n"
# The files of a larger folder get no pages.
MAX_LINKED_FILES: int = 12


def address(path: Path) -> str:
    """The name under which MkDocs knows a file or folder."""
    name = str(path.relative_to(DOCS)) if path.is_relative_to(DOCS) else f"repository/{path.relative_to(ROOT)}"
    if path.is_dir():
        return f"{name}/README.md"
    return name if path.is_relative_to(DOCS) or path.suffix == ".md" else f"{name}.md"


def markdown(path: Path) -> str:
    if path.suffix == ".md":
        return path.read_text()
    title = f"# {path.relative_to(ROOT)}\n\n"
    if path.is_file():
        return f"{title}``````{path.suffix[1:]}\n{path.read_text(errors='replace').rstrip()}\n``````\n"
    # Only tracked files, because an example that was run may hold data and keys.
    tracked = subprocess.run(["git", "ls-files"], cwd=path, capture_output=True, text=True).stdout.splitlines()
    names = [name for name in tracked if (path / name).exists() and "/." not in f"/{name}"]
    items = [f"- [`{name}`]({name})\n" if len(names) <= MAX_LINKED_FILES else f"- `{name}`\n" for name in names]
    return f"{title}This is a folder of the repository.\n\n{''.join(items)}"


def relink(source: Path) -> tuple[str, list[Path]]:
    """The page with the site's addresses in its links, and the links' targets. A broken link is left for MkDocs to report."""
    folder = source if source.is_dir() else source.parent
    targets: list[Path] = []

    def replace(match: re.Match[str]) -> str:
        if not match["path"]:
            # In a table, a repository browser needs a backslash before a bar even in code. MkDocs would print it.
            return match[0].replace("\\|", "|") if match[1] == "`" else match[0]
        target = (folder / match["path"]).resolve()
        if not (target.exists() and target.is_relative_to(ROOT)):
            return match[0]
        if (target / "README.md").exists():
            target /= "README.md"
        targets.append(target)
        return "](" + os.path.relpath(address(target), Path(address(source)).parent)

    return CODE_OR_LINK.sub(replace, markdown(source)), targets


def on_files(files: Files, config: MkDocsConfig) -> Files:
    pending = [(DOCS / page.src_uri, page) for page in files.documentation_pages()]
    while pending:
        source, page = pending.pop()
        text, targets = relink(source)
        is_for_users = not page.src_uri.startswith(("internals/", "repository/"))
        page.content_string = text if is_for_users else NOT_SEARCHED + text
        for target in targets:
            if address(target) not in files.src_uris:
                added = File.generated(config, address(target), content="")
                files.append(added)
                pending.append((target, added))
    return files

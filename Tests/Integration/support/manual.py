"""Reads the code blocks of the README and the users' pages. CONTRIBUTING.md describes their conventions."""
import base64
import hashlib
import re
import textwrap
import typing

from support.harness import ROOT

FENCE = re.compile(r"^(?P<indent> *)```(?P<language>\w*)\n(?P<text>.*?)^(?P=indent)```$", re.M | re.S)
# By name, such as guides/tls.
USER_PAGES = {"README": ROOT / "README.md"} | {
    str(path.relative_to(ROOT / "docs").with_suffix("")): path
    for path in sorted(ROOT.glob("docs/**/*.md")) if not path.is_relative_to(ROOT / "docs/internals")}


class Block(typing.NamedTuple):
    page: str
    heading: str
    language: str
    text: str

    def is_in(self, sections):
        """A section is a page and a heading, or a page and None for all its headings."""
        return (self.page, self.heading) in sections or (self.page, None) in sections

    def commands(self):
        """Each command, with the output that the page shows for it."""
        text = self.text.replace("\\\n", "")
        if self.language == "console":
            return re.findall(r"^\$ (.*)\n((?:(?!\$ ).*\n)*)", text, re.M)
        return [(line, "") for line in re.findall(r"^[^#\s].*(?:\n .*)*", text, re.M)] if self.language == "sh" else []


def blocks(page, language=None):
    """The page's blocks, each with its second-level heading. That of the introduction is empty."""
    found, heading = [], ""
    for match in re.finditer(rf"{FENCE.pattern}|^## (?P<heading>[^\n]*)", USER_PAGES[page].read_text(), FENCE.flags):
        if match["heading"]:
            heading = match["heading"]
        elif language in (None, match["language"]):
            found.append(Block(page, heading, match["language"], textwrap.dedent(match["text"])))
    return found


def all_blocks(language=None):
    return [block for page in USER_PAGES for block in blocks(page, language)]


def outdated(tests):
    """Takes a test module for each section. Returns the sections that have no blocks, or whose module does not name the page."""
    def is_read(page, heading, module):
        source = (ROOT / f"Tests/Integration/{module}.py").read_text()
        names_page = re.search(rf'{page}\.md|\w\("(guides/)?{page.removeprefix("guides/")}"', source)
        return names_page and any(block.is_in({(page, heading)}) for block in blocks(page))
    return [section for section, module in tests.items() if not is_read(*section, module)]


def secrets(text):
    """A value for each secret variable in the text. 32 bytes in Base64 are valid as a token, an API key and a cluster key."""
    names = re.findall(r"\$\{?(\w+(?:KEY|TOKEN|SECRET))\b", text)
    return {name: base64.b64encode(hashlib.sha256(name.encode()).digest()).decode() for name in names}


def merged(base, addition):
    """Merges mappings by key. Any other value replaces the old one."""
    if not (isinstance(base, dict) and isinstance(addition, dict)):
        return addition
    return base | {key: merged(base.get(key), value) for key, value in addition.items()}

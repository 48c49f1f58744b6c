"""Splits Terraform's files into blocks and attributes. Expressions stay text, because Terraform evaluates them."""
import bisect
import json
import re
from dataclasses import dataclass, field

DEPTH_MAX: int = 64
NAME: str = r"[^\W\d][\w-]*"
IN_CODE: re.Pattern[str] = re.compile(rf'["{{}}]|(?:#|//).*|/\*|<<-?({NAME})(?=\n)')
IN_STRING: re.Pattern[str] = re.compile(r'\\.|\$\$\{|%%\{|[$%]\{|["\n]')
IN_HEREDOC: re.Pattern[str] = re.compile(rf"\$\$\{{|%%\{{|[$%]\{{|\n[ \t]*({NAME})[ \t]*(?=\n)")
DELIMITER: re.Pattern[str] = re.compile(r"[][(){},\n]")
LABEL: re.Pattern[str] = re.compile(rf'"\0*"|{NAME}(?![\w-])')
ITEM: re.Pattern[str] = re.compile(rf"({NAME})(?![\w-])[ \t]*(?:=[ \t]*|((?:(?:{LABEL.pattern})[ \t]*)*)\{{)")
CONTENT: re.Pattern[str] = re.compile(r"\S|\Z")


class ProjectError(Exception):
    """Its text is shown to the user."""


@dataclass
class Expression:
    text: str
    # As long as the text, with spaces for comments and NULs for the literal parts of strings. Search this to find code.
    code: str
    place: str

    @property
    def literal(self) -> str | None:
        return self.text[1:-1] if re.fullmatch('"\0*"', self.code) else None


@dataclass
class Block:
    kind: str
    labels: list[str]
    place: str
    attributes: dict[str, Expression] = field(default_factory=dict)
    blocks: list["Block"] = field(default_factory=list)

    def children(self, *kinds: str) -> list["Block"]:
        return [block for block in self.blocks if block.kind in kinds]

    def expressions(self) -> list[Expression]:
        return [*self.attributes.values(), *(expression for block in self.blocks for expression in block.expressions())]

    def required(self, name: str) -> Expression:
        if name not in self.attributes:
            raise ProjectError(f"{self.place}: this {self.kind} block needs `{name}`")
        return self.attributes[name]


def quote(text: str) -> str:
    return json.dumps(text, ensure_ascii=False).replace("${", "$${").replace("%{", "%%{")


def expression_end(code: str, start: int, separator: str) -> int:
    """The first separator outside brackets, or the bracket that closes what surrounds the expression."""
    depth = 0
    for match in DELIMITER.finditer(code, start):
        depth += (match[0] in "([{") - (match[0] in ")]}")
        if depth < 0 or (depth == 0 and match[0] == separator):
            return match.start()
    return len(code)


class Parser:
    def __init__(self, text: str, file: str) -> None:
        self.text = text.removeprefix("\ufeff").replace("\r\n", "\n") + "\n"
        self.file = file
        self.line_ends = [match.start() for match in re.finditer("\n", self.text)]
        self.masked = list(self.text)
        end = self.skip_code(0, 0)
        if end < len(self.text):
            raise self.error(end, "this brace closes nothing; remove it")
        self.code = "".join(self.masked)

    def parse(self) -> Block:
        root = Block("file", [], self.file)
        self.read_body(root, 0)
        return root

    def place(self, offset: int) -> str:
        return f"{self.file}:{bisect.bisect_left(self.line_ends, offset) + 1}"

    def error(self, offset: int, reason: str) -> ProjectError:
        return ProjectError(f"{self.place(offset)}: {reason}")

    def mask(self, start: int, end: int, character: str) -> None:
        self.masked[start:end] = character * (end - start)

    def skip_code(self, start: int, depth: int) -> int:
        """Returns the offset after the closing brace."""
        if depth > DEPTH_MAX:
            raise self.error(start, f"braces are nested more than {DEPTH_MAX} deep; move inner values into `locals`")
        offset = start
        while match := IN_CODE.search(self.text, offset):
            offset = match.end()
            if match[0] == "}":
                return offset
            if match[0] == "{":
                offset = self.skip_code(offset, depth + 1)
            elif match[0] == '"' or match[1]:
                offset = self.skip_string(offset, match[1], depth)
            else:
                if match[0] == "/*":
                    offset = self.text.find("*/", offset) + 2
                if offset < match.end():
                    raise self.error(match.start(), "this comment is not closed; end it with `*/`")
                self.mask(match.start(), offset, " ")
        if depth > 0:
            raise self.error(start, "this brace is not closed; add the `}` that is missing from this block or one inside it")
        return len(self.text)

    def skip_string(self, start: int, heredoc: str | None, depth: int) -> int:
        offset = start
        while (match := (IN_HEREDOC if heredoc else IN_STRING).search(self.text, offset)) and match[0] != "\n":
            is_interpolation = match[0] in ("${", "%{")
            self.mask(offset, match.end() - (is_interpolation or match[0] == '"'), "\0")
            offset = self.skip_code(match.end(), depth + 1) if is_interpolation else match.end()
            if match[0] == '"' or (heredoc and match[1] == heredoc):
                return offset
        raise self.error(start, "this string is not closed; end it with " + (f"a line `{heredoc}`" if heredoc else "a quote"))

    def read_body(self, block: Block, offset: int) -> int:
        while (content := CONTENT.search(self.code, offset)) and content[0] not in ("", "}"):
            item = ITEM.match(self.code, content.start())
            if not item:
                raise self.error(content.start(), "expected `name = value` or a block; correct this line, or remove it")
            place = self.place(item.start())
            if item[2] is not None:
                labels = [self.text[label.start():label.end()].strip('"') for label in LABEL.finditer(self.code, *item.span(2))]
                block.blocks.append(Block(item[1], labels, place))
                offset = self.read_body(block.blocks[-1], item.end())
                continue
            offset = expression_end(self.code, item.end(), "\n")
            code = self.code[item.end():offset].rstrip()
            if not code or any(code.count(pair[0]) != code.count(pair[1]) for pair in ("()", "[]", "{}")):
                raise self.error(item.start(), f"the value of {item[1]} is incomplete; start it on this line, and close its brackets")
            if item[1] in block.attributes:
                raise self.error(item.start(), f"{item[1]} is also set at {block.attributes[item[1]].place}; remove one of the two")
            block.attributes[item[1]] = Expression(self.text[item.end():item.end() + len(code)], code, place)
        return content.end() if content else offset

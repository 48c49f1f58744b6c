"""Finds the step for the text of an error in advice.txt."""
import functools
import linecache
import os
import re

import tidegate_inputs as inputs
import tidegate_own_code as own_code
import tidegate_project as project
from tidegate_inputs import event_fields


@functools.lru_cache(3)
def rules(before: str = "\0") -> "list[tuple[str, str, str]]":
    """The pattern, the step and the kind of those before the section with this heading, or of all."""
    text = "".join(linecache.getlines(os.path.dirname(own_code.__file__) + "/advice.txt"))
    return re.findall(r"(?m)^(.+)\n  (.+)(?:\n# kind: (.+))?$", text.split("\n# " + before)[0])


def advice(text: str, code: str = "", among: "list[tuple[str, str, str]] | None" = None) -> str:
    module = re.search(r"No module named '([\w.]+)'", text)
    step = project.module_advice(module[1], code) if module else ""
    field = re.fullmatch(r"KeyError: '(\w+)'", text)
    step = project.event_step(field[1], code, event_fields) if field else step
    read = re.search(r"""\bevent\.get\(["'](\w+)["']\)(?:[.\[]|$)""", code) if "'NoneType' object" in text else None
    step = project.event_step(read[1], f"event['{read[1]}']", event_fields) if read else step
    subject = f"{text} | {code}" + ("" if "TIDEGATE_AWS_REDIRECT" in os.environ else " | at AWS")
    for pattern, template, kind in [] if step else among or rules():
        match = re.search(pattern, subject)
        if match:
            return inputs.tagged(kind, match.expand(template.replace("$1", r"\1")))
    return step

"""Joins the data resources of a Terraform project to the template of the Chalice or Zappa application beside it."""
import json
import re
from pathlib import Path
from typing import Any

from project import Project
from properties import Resource
from sources import Sources
from template import Template

# `chalice package --pkg-format terraform` leaves these for Terraform to evaluate.
REFERENCE: re.Pattern[str] = re.compile(r"\$\{((?:var|local|module|data|aws_\w+)\.[\w.\[\]-]+)}")
DATA_KINDS: re.Pattern[str] = re.compile(r"aws_(dynamodb_table|s3_bucket|sqs_queue|sns_topic|ssm_parameter|secretsmanager_secret\w*)")


def join(file: Path, project: Project, resources: list[Resource]) -> str:
    """Rewrites the application's template, and returns its text."""
    probes = {each["name"]: str(each["value"]) for each in resources if ".tidegate_probe" in each.address}
    data = [each for each in resources if DATA_KINDS.fullmatch(each.kind) and ".tidegate_probe" not in each.address]
    template = Template(data, Sources(project, data))

    def evaluated(members: dict[str, Any]) -> dict[str, Any]:
        for name, value in members.items():
            if isinstance(value, str) and REFERENCE.search(value):
                text = REFERENCE.sub(lambda match: probes.get(match[1], match[0]), value)
                members[name] = text if name == "Fn::Sub" else template.linked(text)
        return members

    document = json.loads(file.read_bytes(), object_hook=evaluated)
    document["Resources"] = template.document()["Resources"] | document["Resources"]
    text = json.dumps(document, indent=1)
    file.write_text(text)
    return text

"""The manual: its links resolve and its configurations are valid."""
import base64
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from support.harness import ROOT, binary

FENCE = re.compile(r"^```(\w*)\n(.*?)^```\n", re.M | re.S)
PAGES = sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("bench/*.md"), *ROOT.glob("ops/*/*.md"),
                *ROOT.glob("examples/*.md"), *ROOT.glob("Tests/*/*.md"), *ROOT.glob("Tests/Vectors/*/*.md")])
CERTIFICATE = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=example",
               "-keyout", "key.pem", "-out", "cert.pem"]


def links(page):
    """The targets of the page's relative links."""
    prose = re.sub(r"`[^`\n]*`", "", FENCE.sub("", page.read_text()))
    return [target for target in re.findall(r"\]\(([^)\s]+)\)", prose) if not re.match(r"[a-z]+:", target)]


def anchors(page):
    """The anchors that GitHub gives to the page's headings."""
    headings = re.findall(r"^#+ (.*)", FENCE.sub("", page.read_text()), re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def sections(text):
    """The text of each top-level section of a YAML file, by its key."""
    return {match[1]: match[0] for match in re.finditer(r"^(\w+):.*\n(?:[ \t].*\n)*", text, re.M)}


class Links(unittest.TestCase):
    def test_relative_links_and_their_anchors_resolve(self):
        targets = [(page, target) for page in PAGES for target in links(page)]
        self.assertGreater(len(targets), 100)
        broken = []
        for page, target in targets:
            path, _, anchor = target.partition("#")
            linked = page.parent / path if path else page
            if not linked.exists() or anchor and anchor not in anchors(linked):
                broken.append(f"{page.relative_to(ROOT)}: {target}")
        self.assertEqual(broken, [], "\n".join(broken))

    def test_the_readme_links_to_every_page(self):
        linked = {(ROOT / target.partition("#")[0]).resolve() for target in links(ROOT / "README.md")}
        missing = [str(page) for page in ROOT.glob("docs/**/*.md") if not {page.resolve(), page.parent.resolve()} & linked]
        self.assertEqual(missing, [])

    def test_the_index_of_the_examples_links_to_each(self):
        folders = {path.name for path in (ROOT / "examples").iterdir() if path.is_dir()}
        self.assertEqual(folders - set(links(ROOT / "examples/README.md")), set())


class Configurations(unittest.TestCase):
    """A YAML example with `listeners` is a complete configuration."""

    def test_complete_examples_are_valid(self):
        examples = [(page, text) for page in PAGES if page.name != "getting-started.md"
                    for language, text in FENCE.findall(page.read_text()) if language == "yaml" and "listeners" in sections(text)]
        self.assertGreater(len(examples), 6)
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.make_named_files(folder)
        for page, text in examples:
            with self.subTest(str(page.relative_to(ROOT))):
                (folder / "tidegate.yaml").write_text(text)
                # 32 bytes in Base64 are valid as a token, an API key and a cluster key.
                secrets = {name: base64.b64encode(os.urandom(32)).decode() for name in re.findall(r"\$\{(\w+(?:KEY|TOKEN|SECRET))\}", text)}
                done = subprocess.run([binary(), "validate"], cwd=folder, env={**os.environ, **secrets},
                                      capture_output=True, text=True, timeout=60)
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    @staticmethod
    def make_named_files(folder):
        subprocess.run(CERTIFICATE, cwd=folder, check=True, capture_output=True, timeout=60)
        shutil.copy(ROOT / "examples/petstore/petstore.yaml", folder)
        (folder / "orders").mkdir()
        (folder / "orders/template.yaml").write_text(ORDERS)


# The template that docs/guides/stacks.md names.
ORDERS = """Transform: AWS::Serverless-2016-10-31
Parameters: { Env: { Type: String } }
Resources:
  OrdersTable: { Type: AWS::Serverless::SimpleTable }
  Checkout:
    Type: AWS::Serverless::Function
    Properties:
      Runtime: nodejs20.x
      Handler: index.handler
      InlineCode: "exports.handler = async () => ({ statusCode: 200 })"
      Environment: { Variables: { TABLE: !Ref OrdersTable } }
      Events: { Post: { Type: Api, Properties: { Path: /checkout, Method: post } } }
"""

if __name__ == "__main__":
    unittest.main()

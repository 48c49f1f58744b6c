"""`tidegate import` reads the target share of real documents and templates. Tests/Corpus/shares.py does the counting."""
import os
import subprocess
import sys
import unittest

from support.corpus import CORPUS
from support.harness import ROOT, binary


@unittest.skipUnless(CORPUS.is_dir(), f"no corpus at {CORPUS}; set TIDEGATE_CORPUS")
class Corpus(unittest.TestCase):
    def check(self, kind):
        command = [sys.executable, "-B", ROOT / "Tests/Corpus/shares.py", CORPUS, "--only", kind, "--verbose"]
        result = subprocess.run(command, env={**os.environ, "TIDEGATE_BIN": binary()}, capture_output=True, text=True, check=False)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)

    def test_documents(self):
        self.check("documents")

    def test_templates(self):
        self.check("templates")

    def test_nothing_is_unsupported(self):
        self.check("supported")

    def test_sam_translator_pairs(self):
        self.check("pairs")

"""`tidegate import` reads the target share of real documents and templates. Tests/Corpus/shares.py does the counting."""
import contextlib
import io
import unittest

import shares
from support.corpus import CORPUS
from support.harness import binary, full_only


@unittest.skipUnless(CORPUS.is_dir(), f"no corpus at {CORPUS}; set TIDEGATE_CORPUS")
class Corpus(unittest.TestCase):
    def check(self, kind):
        """The tests share one process, so that each file is imported once."""
        with contextlib.redirect_stdout(io.StringIO()) as output:
            code = shares.main([str(CORPUS), "--only", kind, "--verbose"], binary())
        self.assertEqual(code, 0, output.getvalue())

    def test_documents(self):
        self.check("documents")

    def test_templates(self):
        self.check("templates")

    def test_nothing_is_unsupported(self):
        self.check("supported")

    @full_only
    def test_sam_translator_pairs(self):
        self.check("pairs")

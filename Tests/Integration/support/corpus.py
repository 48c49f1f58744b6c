"""The location of the corpus of real documents and templates."""
import os
import pathlib

from support.harness import ROOT

CORPUS = pathlib.Path(os.environ.get("TIDEGATE_CORPUS", ROOT.parent / "shared/corpus"))

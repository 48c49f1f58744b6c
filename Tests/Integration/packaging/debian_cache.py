"""Debian systems that the package tests reuse from run to run, under var/package/tests."""
import shutil
import subprocess
import time

import debian_root
from support.harness import ROOT

# The tests must see Debian's updates, which can break the sandbox.
MAX_AGE_SECONDS = 24 * 3600


def cached(name, recipe, make):
    """The folder that `make` has filled. It is made again if it is old or `recipe` has changed."""
    folder = (ROOT / "var/package/tests" / name).resolve()
    stamp = folder / "recipe"
    if not stamp.exists() or stamp.read_text() != repr(recipe) or time.time() - stamp.stat().st_mtime > MAX_AGE_SECONDS:
        stamp.unlink(missing_ok=True)
        shutil.rmtree(folder, ignore_errors=True)
        make(folder)
        stamp.write_text(repr(recipe))
    return folder


def fresh_root(root, release, packages, *shared):
    """Puts an unused Debian with `packages` at `root`, and returns the start of a command that runs there."""
    original = cached(f"{release}-{packages[0]}", packages, lambda folder: debian_root.cached(folder / "root", release, packages))
    subprocess.run(["cp", "--archive", "--reflink=auto", original / "root", root], check=True)
    debian_root.copy_network_settings(root)
    return debian_root.inside(root, *shared)

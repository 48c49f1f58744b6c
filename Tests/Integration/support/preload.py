"""Small C libraries that tests load into the gateway."""
import os
import pathlib
import subprocess

from support.compilers import compiler


def preloading(name, folder, *flags):
    """Compiles NAME.c into `folder`, and returns the environment that preloads it."""
    library = f"{folder}/{name}.so"
    subprocess.run([compiler(), *flags, "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name(f"{name}.c")], check=True)
    # AddressSanitizer otherwise refuses to start behind another preloaded library.
    return {"LD_PRELOAD": library, "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"}

"""The C compiler for the libraries that tests preload."""
import shutil


def compiler():
    return next((path for path in map(shutil.which, ("cc", "gcc", "clang")) if path), None)

"""Checks of command-line values, so that a mistake is reported before a long run starts."""
import os
import re
from argparse import ArgumentTypeError
from pathlib import Path


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise ArgumentTypeError(f"'{text}' is not a whole number above 0")
    return int(text)


def port(text: str) -> int:
    if not text.isdecimal() or int(text) > 65535:
        raise ArgumentTypeError(f"'{text}' is not a port")
    return int(text)


def binary(text: str) -> Path:
    if not os.path.isfile(text) or not os.access(text, os.X_OK):
        raise ArgumentTypeError(f"{text} is not an executable file; correct the path, or run `make build`")
    return Path(text).absolute()


def cpu_pair(text: str) -> tuple[int, int]:
    available: list[int] = list(range(os.cpu_count() or 1))
    found = re.fullmatch(r"(\d+):(\d+)", text)
    if not found or any(int(cpu) not in available for cpu in found.groups()):
        raise ArgumentTypeError(f"'{text}' is not CLIENT:GATEWAY with CPUs from 0 to {available[-1]}")
    return int(found[1]), int(found[2])


def attachment(text: str) -> tuple[str, tuple[int, int, int | None]]:
    found = re.fullmatch(r"([^=]+)=(\d+),(\d+)(?:,(\d+))?", text)
    if not found:
        raise ArgumentTypeError(f"'{text}' is not NAME=PID,PLAIN[,TLS]")
    if not Path("/proc", found[2]).exists():
        raise ArgumentTypeError(f"there is no process {found[2]}")
    return found[1], (int(found[2]), port(found[3]), port(found[4]) if found[4] else None)

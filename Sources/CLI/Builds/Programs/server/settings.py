"""What `tidegate` passes to the server, and the ways back to it."""
import contextlib
import functools
import http.client
import json
import pathlib
import urllib.parse
from typing import Any


def current() -> dict[str, Any]:
    """The file changes when an API is added."""
    settings: dict[str, Any] = json.loads(pathlib.Path(__file__).with_name("settings.json").read_text())
    return settings


SETTINGS: dict[str, Any] = current()


@functools.lru_cache(1000)
def warn(text: str) -> None:
    """Prints each text once."""
    with contextlib.suppress(OSError):
        print("warning: " + "".join(letter if letter.isprintable() else " " for letter in text[:2000]), flush=True)


def fetch(method: str, base: str, target: str, body: bytes, headers: dict[str, str]) -> tuple[int, bytes, list[tuple[str, str]]]:
    url = urllib.parse.urlsplit(base)
    kind = http.client.HTTPSConnection if url.scheme == "https" else http.client.HTTPConnection
    with contextlib.closing(kind(url.netloc, timeout=910)) as connection:
        connection.request(method, url.path.rstrip("/") + target, body or None, headers)
        response = connection.getresponse()
        return response.status, response.read(), response.getheaders()

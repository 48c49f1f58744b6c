"""Saves and loads MiniStack's data. MiniStack only logs a failure, and then overwrites a file that it could not read."""
import logging
import os
import re
import time
from pathlib import Path

from ministack import app
from ministack.core import persistence
from settings import warn

LOAD_FAILURE: str = r"failed to load|refusing to load|Failed to restore"


class StorageErrors(logging.Handler):
    def __init__(self) -> None:
        super().__init__()
        self.save_errors: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        text = record.getMessage()
        if "persist" not in text.lower():
            return
        if re.search(LOAD_FAILURE, str(record.msg)) and isinstance(record.args, tuple):
            set_aside(str(record.args[0]), text)
        elif "failed to save" in text and isinstance(record.args, tuple):
            self.save_errors.append(getattr(record.args[1], "strerror", None) or text)
        else:
            warn(f"the local AWS server cannot save or load its data: {text}")


ERRORS: StorageErrors = StorageErrors()


def set_aside(service: str, reason: str) -> None:
    path = f"{persistence.STATE_DIR}/{service}.json"
    copy = f"{path}.unreadable-{time.strftime('%Y%m%d-%H%M%S')}"
    os.replace(path, copy)
    warn(f"the local AWS server cannot load its data of {service}, which starts empty ({reason}); "
         f"to recover it, stop dev, repair {copy} and rename it to {service}.json")


def load_service(service: str) -> object:
    """MiniStack catches only errors of syntax, and not those of a file that is no text or no object."""
    try:
        data = persistence.load_state(service)
        file = Path(persistence.STATE_DIR, f"{service}.json")
        if not data and file.is_file() and not file.read_bytes().lstrip().startswith(b"{"):
            raise ValueError("it is not a JSON object")
    except ValueError as error:
        set_aside(service, str(error))
        return None
    return data


def load() -> None:
    logging.getLogger().addHandler(ERRORS)
    app.load_state = load_service
    app._load_persisted_state()


def save(is_last: bool = False) -> bool:
    """Returns whether everything was saved."""
    ERRORS.save_errors.clear()
    persistence.save_all(app._build_persistence_save_dict())
    if ERRORS.save_errors:
        step = "its latest changes are lost" if is_last else "correct that before you stop dev, or its latest changes will be lost"
        warn(f"the local AWS server cannot save its data in {persistence.STATE_DIR}: {ERRORS.save_errors[0]}; {step}")
    return not ERRORS.save_errors

"""Makes a worker handle the messages of many connections in one turn of its event loop."""
import contextlib
import os
import signal

from support.harness import suspend


@contextlib.contextmanager
def one_turn(pid):
    suspend(pid)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)

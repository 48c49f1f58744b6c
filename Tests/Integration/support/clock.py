"""A wall clock that a test sets, for gateways that are started with its environment. clock.c does the work."""
import os
import struct
import tempfile
import time

from support.preload import preloading


class Clock:
    """Starts at the real time and keeps running after each change. Timers and timeouts are not affected."""

    def __enter__(self):
        self._folder = tempfile.TemporaryDirectory(prefix="clock-")
        offset = f"{self._folder.name}/offset"
        self._file = open(offset, "wb")
        self.environment = {**preloading("clock", self._folder.name), "CLOCK_OFFSET": offset}
        self._offset = 0
        self.advance(0)
        return self

    def __exit__(self, *_):
        self._file.close()
        self._folder.cleanup()

    def now(self):
        """Seconds since 1970, as the gateways see them."""
        return time.time() + self._offset

    def advance(self, seconds):
        self._offset += int(seconds)
        os.pwrite(self._file.fileno(), struct.pack("l", self._offset), 0)

    def set(self, timestamp):
        self.advance(timestamp - self.now())

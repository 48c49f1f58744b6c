"""A wall clock that a test sets, for gateways that are started with its environment. clock.c does the work."""
import os
import pathlib
import struct
import subprocess
import tempfile
import time

from test_allocations import compiler


class Clock:
    """Starts at the real time and keeps running after each change. Timers and timeouts are not affected."""

    def __enter__(self):
        self._folder = tempfile.TemporaryDirectory(prefix="clock-")
        library, offset = f"{self._folder.name}/clock.so", f"{self._folder.name}/offset"
        subprocess.run([compiler(), "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name("clock.c")], check=True)
        self._file = open(offset, "wb")
        # AddressSanitizer otherwise refuses to start behind another preloaded library.
        sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        self.environment = {"LD_PRELOAD": library, "CLOCK_OFFSET": offset, "ASAN_OPTIONS": sanitizer}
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

"""A gateway that runs from a copy of the binary, which a test can replace."""
import os
import subprocess

from support.harness import Gateway, Process, binary, wait_until
from support.serverless import command


class Installed(Gateway):
    """A gateway that runs from its own copy of the binary, which a test can replace."""

    def __init__(self, config, files=None, first=None):
        super().__init__(config, files=files)
        self.program = self.folder / "tidegate"
        self.install(first)

    def install(self, source=None, script=None):
        fresh = self.folder / "tidegate.new"
        if script:
            fresh.write_text(f"#!/bin/sh\n{script}\n")
            fresh.chmod(0o755)
        else:
            # In a child, so that no other thread's fork inherits a descriptor that is open for writing.
            subprocess.run(["cp", source or binary(), fresh], check=True)
        fresh.rename(self.program)

    def start(self):
        self.process = Process([self.program, "run", "--config", self.path], self.folder, self.environment)
        wait_until(self.is_ready, "the gateway is ready")

    def upgrade(self):
        return command("upgrade", folder=self.folder)

    def runs_installed_binary(self):
        return all(os.path.samefile(f"/proc/{pid}/exe", self.program) for pid in (self.process.pid, self.serving_pid))

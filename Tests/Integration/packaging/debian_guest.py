"""A Debian 12 machine in QEMU, for tests that need a real systemd and a kernel of their own.

It needs no KVM and has no network device. Commands travel over a serial port, and files over a second disk.
"""
import json
import os
import pathlib
import select
import shutil
import subprocess
import tempfile

import debian_root
import image
from debian_cache import cached
from support.harness import ROOT

SYSTEM = ["linux-image-cloud-amd64", "systemd-sysv", "udev", "dbus", "mount", "curl"]
# Only a guest that hangs reaches this limit. The guest's own timeouts count its instructions, so a busy host does not trigger them.
REPLY_SECONDS = 3600
TRANSFER_BYTES = 1 << 30

AGENT = """\
import json, os, subprocess, tty
port = os.open("/dev/ttyS1", os.O_RDWR | os.O_NOCTTY)
tty.setraw(port)
with open(port, "w", closefd=False) as replies:
    print("{}", file=replies, flush=True)
    for line in open(port):
        done = subprocess.run(["bash", "-ec", json.loads(line)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, errors="replace")
        print(json.dumps({"code": done.returncode, "output": done.stdout}), file=replies, flush=True)
"""
AGENT_UNIT = "[Unit]\nAfter=multi-user.target\n[Service]\nExecStart=/usr/bin/python3 /usr/local/lib/agent.py\nOOMScoreAdjust=-1000\n"


def machine_with(packages):
    recipe = [SYSTEM, packages, AGENT, AGENT_UNIT, (ROOT / "packaging/python-functions.txt").read_text()]
    return cached("guest", recipe, lambda folder: prepare(folder, packages))


def prepare(folder, packages):
    """Writes the kernel, the initial RAM disk and the root disk of a machine that has `packages` and those of Python functions."""
    root = folder / "root"
    debian_root.bootstrap(root, 12, SYSTEM + packages, "apt")
    image.add_python_packages(root, 12)
    (root / "usr/local/lib/agent.py").write_text(AGENT)
    units = root / "etc/systemd/system"
    (units / "agent.service").write_text(AGENT_UNIT)
    (units / "multi-user.target.wants/agent.service").symlink_to("../agent.service")
    shutil.rmtree(units / "timers.target.wants")
    for name in ("vmlinuz", "initrd.img"):
        [source] = (root / "boot").glob(f"{name}-*")
        shutil.copy(source, folder / name)
    subprocess.run(["/usr/sbin/mke2fs", "-q", "-t", "ext4", "-d", root, folder / "disk", "4G"], check=True, stdout=subprocess.DEVNULL)
    shutil.rmtree(root)


def uncompressed(deb, folder):
    """The bytes of the same package without compression. Under emulation, decompression would take much of a test's time."""
    with tempfile.TemporaryDirectory(dir=folder) as work:
        subprocess.run(["dpkg-deb", "--raw-extract", deb, f"{work}/tree"], check=True)
        subprocess.run(["dpkg-deb", "-Znone", "--build", f"{work}/tree", f"{work}/plain.deb"], check=True, stdout=subprocess.DEVNULL)
        return pathlib.Path(work, "plain.deb").read_bytes()


class Guest:
    """Boots what `prepare` wrote to `machine`, and leaves that unchanged. The console's log goes to `folder`."""

    def __init__(self, machine, folder):
        self.console, self.transfer = folder / "console.log", folder / "transfer"
        self.transfer.touch()
        os.truncate(self.transfer, TRANSFER_BYTES)
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig=KILL", "qemu-system-x86_64", "-accel", "tcg", "-icount", "shift=0", "-rtc", "clock=vm", "-smp", "1",
             "-m", "2G", "-nodefaults", "-display", "none", "-no-reboot", "-kernel", machine / "vmlinuz", "-initrd", machine / "initrd.img",
             "-append", "root=/dev/vda rw console=ttyS0 panic=-1 mitigations=off cryptomgr.notests systemd.getty_auto=no",
             "-drive", f"file={machine / 'disk'},format=raw,if=virtio,snapshot=on",
             "-drive", f"file={self.transfer},format=raw,if=virtio,readonly=on", "-device", "virtio-rng-pci",
             "-serial", f"file:{self.console}", "-serial", "stdio"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __enter__(self):
        try:
            self.reply()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate()

    def reply(self):
        line = self.process.stdout.readline() if select.select([self.process.stdout], [], [], REPLY_SECONDS)[0] else ""
        if not line:
            raise AssertionError(f"the guest does not respond; its console ends with:\n{self.console.read_text(errors='replace')[-3000:]}")
        return json.loads(line)

    def attempt(self, script):
        """The exit code and the output of a shell script that runs as root."""
        print(json.dumps(script), file=self.process.stdin, flush=True)
        reply = self.reply()
        return reply["code"], reply["output"].strip()

    def run(self, script):
        """The output of a script that must succeed."""
        code, output = self.attempt(script)
        if code != 0:
            raise AssertionError(f"`{script}` ended with {code}:\n{output}\n{self.attempt('journalctl --no-pager -o cat -n 40')[1]}")
        return output

    def wait_until(self, script):
        """Waits up to a minute of the guest's time for a script to succeed."""
        self.run(f"until {script}; do [ $SECONDS -lt 60 ]; sleep 0.5; done")

    def put(self, path, content):
        """Writes a file. One that exists keeps its owner and mode."""
        data = content.encode() if isinstance(content, str) else content
        with self.transfer.open("r+b") as disk:
            disk.write(data)
        self.run(f"mkdir -p {pathlib.PurePath(path).parent}; blockdev --flushbufs /dev/vdb; head -c {len(data)} /dev/vdb >{path}")

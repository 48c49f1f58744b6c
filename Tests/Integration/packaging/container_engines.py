"""Podman and containerd, each with all its state in a folder of the test. Containers use the test's network."""
import subprocess
import uuid

from support.harness import Process, wait_until


class Podman:
    def __init__(self, folder):
        self.command = ["podman", f"--root={folder}/root", f"--runroot={folder}/run", f"--tmpdir={folder}/tmp", "--storage-driver=vfs",
                        f"--network-config-dir={folder}/networks", "--runtime=runc", "--cgroup-manager=cgroupfs", "--events-backend=none"]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        subprocess.run([*self.command, "rm", "--all", "--force", "--volumes", "--time=0"], check=True, stdout=subprocess.DEVNULL)

    def load(self, archive):
        return [*self.command, "load", "--input", archive]

    def run(self, image, settings, arguments=()):
        """The command that runs an image as the guide does, with the folder `settings` as /etc/tidegate."""
        return self.run_with(["--read-only", "--network=host", f"--volume={settings}:/etc/tidegate:ro"], image, arguments)

    def run_with(self, options, image, arguments):
        """As in Docker and Kubernetes, a read-only root includes /tmp."""
        # Podman's default limits are higher than some machines allow.
        return [*self.command, "run", "--rm", "--pull=never", "--read-only-tmpfs=false", "--ulimit=nofile=4096", "--ulimit=nproc=4096",
                *options, image, *arguments]


class Containerd:
    def __init__(self, folder):
        self.folder = folder
        self.command = ["ctr", f"--address={folder}/socket", f"--namespace=tidegate-{uuid.uuid4().hex}"]

    def __enter__(self):
        self.folder.mkdir()
        (self.folder / "config.toml").write_text(
            'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]\n')
        self.daemon = Process(["containerd", f"--config={self.folder}/config.toml", f"--root={self.folder}/root",
                               f"--state={self.folder}/state", f"--address={self.folder}/socket"], self.folder)
        wait_until(lambda: self.daemon.require_alive() or (self.folder / "socket").exists(), "containerd listens", 60)
        return self

    def __exit__(self, *_):
        try:
            for task in subprocess.check_output([*self.command, "tasks", "list", "--quiet"], text=True).split():
                subprocess.run([*self.command, "tasks", "delete", "--force", task], check=True, capture_output=True)
        finally:
            self.daemon.kill()

    def load(self, archive):
        return [*self.command, "images", "import", "--snapshotter=native", archive]

    def run(self, image, settings, arguments=()):
        """Unlike Podman, ctr creates no volumes, and its arguments replace the entry point."""
        return [*self.command, "run", "--rm", "--snapshotter=native", "--read-only", "--net-host", "--cgroup=", "--seccomp",
                f"--fifo-dir={self.folder}/fifo", f"--mount=type=bind,src={settings},dst=/etc/tidegate,options=rbind:ro",
                "--mount=type=tmpfs,src=tmpfs,dst=/var/lib/tidegate,options=uid=65532:mode=700", image, image.rpartition(":")[2],
                *(["tidegate", *arguments] if arguments else [])]

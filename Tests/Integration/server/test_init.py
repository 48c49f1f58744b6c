"""`tidegate init` writes a configuration that runs, and never replaces a file."""
import pathlib
import subprocess
import tempfile
import unittest

from support.harness import Gateway, Origin, binary, configuration


class Starter(Gateway):
    """Runs the given text unchanged, with free ports passed through its environment variables."""

    def __init__(self, text, backend_port):
        super().__init__(configuration(backend_port))
        self.text = text
        self.environment = {
            "TIDEGATE_PORT": str(self.port()), "TIDEGATE_ADMIN_PORT": str(self.admin_port), "TIDEGATE_BACKEND_PORT": str(backend_port)}

    def write(self, config):
        super().write(self.text)


class Init(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.path = self.folder / "tidegate.yaml"

    def tidegate(self, *arguments):
        return subprocess.run([binary(), *arguments], cwd=self.folder, capture_output=True, text=True, timeout=30)

    def test_the_file_is_valid_without_warnings_and_the_next_command_is_printed(self):
        done = self.tidegate("init")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("tidegate run", done.stdout)
        self.assertEqual(list(self.folder.iterdir()), [self.path])
        checked = self.tidegate("validate")
        self.assertEqual((checked.returncode, checked.stderr), (0, ""))

    def test_the_file_serves_the_printed_requests(self):
        self.assertEqual(self.tidegate("init").returncode, 0)
        with Origin() as origin, Starter(self.path.read_text(), origin.port) as gateway:
            hello = gateway.get("/hello")
            self.assertEqual((hello.status, hello.body), (200, b"Hello from Tidegate\n"))
            self.assertEqual(gateway.get("/get").status, 200)
            self.assertEqual(gateway.admin("/ui").status, 200)

    def test_an_existing_file_is_not_replaced(self):
        self.path.write_text("mine\n")
        done = self.tidegate("init")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("tidegate.yaml already exists", done.stderr)
        self.assertEqual(self.path.read_text(), "mine\n")

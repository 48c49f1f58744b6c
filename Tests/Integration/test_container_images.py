"""The images load under their documented names in Podman and containerd, and run there. `make test-packages` runs this, as root."""
import sys

from container_engines import Containerd, Podman
from harness import ROOT
from serverless import function, get, node_settings, returning, template, write
from test_packages import PackageCase, package, run

sys.path.insert(0, str(ROOT / "ops/packaging"))
from image import REPOSITORY

GATEWAY, FUNCTIONS = r"(?!.*functions).*\.oci\.tar", r".*functions\.oci\.tar"
PYTHON = "import boto3\ndef handler(event, context):\n    return {'statusCode': 200, 'body': boto3.__name__}\n"


class ImageTests:
    def setUp(self):
        super().setUp()
        self.engine = self.enterContext(self.engine_type(self.folder / "engine"))
        self.settings = self.folder / "settings"

    def test_the_image_serves(self):
        archive = package(GATEWAY)
        run(*self.engine.load(archive))
        write(self.settings, {"tidegate.yaml": (ROOT / "packaging/container.yaml").read_text()})
        version = archive.name.removeprefix("tidegate-").removesuffix(".oci.tar")
        self.assertIn("(commit ", run(*self.engine.run(f"{self.repository}:{version}", self.settings, ["version"])))
        port = self.with_free_ports(self.settings / "tidegate.yaml")
        with self.serving(self.engine.run(f"{self.repository}:latest", self.settings), port, b"Hello from Tidegate\n"):
            pass

    def test_the_image_for_functions_runs_them_offline(self):
        """The container has no pip, so the node cannot have fetched anything."""
        run(*self.engine.load(package(FUNCTIONS)))
        config = node_settings(stacks=[{"template": "template.json"}], function_host={"isolation": "none"})
        config["node"]["data"] = "/var/lib/tidegate"
        write(self.settings, {
            "tidegate.yaml": config, "src/index.js": returning("from Node.js"), "src/index.py": PYTHON,
            "template.json": template(Node=function(), Python=function("/python", Runtime="python3.13", MemorySize=256))})
        port = int(config["listeners"][0]["address"].split(":")[1])
        with self.serving(self.engine.run(f"{self.repository}:functions", self.settings), port, b"from Node.js") as process:
            self.assertEqual(get(port, "/python").body, b"boto3", process.output)
            self.assertNotIn("installing", process.output)


class InPodman(ImageTests, PackageCase):
    engine_type, repository = Podman, "tidegate"


class InContainerd(ImageTests, PackageCase):
    engine_type, repository = Containerd, REPOSITORY

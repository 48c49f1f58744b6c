"""The images load under their documented names in Podman and containerd, and run there. `make test-packages` runs this, as root."""
import json

from container_engines import Containerd, Podman
from support.harness import ROOT, Process
from support.kube_cluster import CHART, Cluster
from support.kube_control_plane import HOST, PORT, eventually
from support.kube_statefulset import Pod
from support.serverless import function, get, node_settings, returning, template, write
from test_packages import FUNCTIONS_IMAGE, GATEWAY_IMAGE, PackageCase, package, run

PYTHON = "import boto3\ndef handler(event, context):\n    return {'statusCode': 200, 'body': boto3.__name__}\n"


class ImageTests:
    def setUp(self):
        super().setUp()
        self.engine = self.enterContext(self.engine_type(self.folder / "engine"))
        self.settings = self.folder / "settings"

    def test_the_image_serves(self):
        archive = package(GATEWAY_IMAGE)
        run(*self.engine.load(archive))
        write(self.settings, {"tidegate.yaml": (ROOT / "packaging/container.yaml").read_text()})
        version = archive.name.removeprefix("tidegate-").removesuffix(".oci.tar")
        self.assertIn("(commit ", run(*self.engine.run(f"localhost/tidegate:{version}", self.settings, ["version"])))
        port = self.with_free_ports(self.settings / "tidegate.yaml")
        with self.serving(self.engine.run("tidegate:latest", self.settings), port, b"Hello from Tidegate\n"):
            pass

    def test_the_image_for_functions_runs_them_offline(self):
        """The container has no pip, so the node cannot have fetched anything."""
        run(*self.engine.load(package(FUNCTIONS_IMAGE)))
        config = node_settings(stacks=[{"template": "template.json"}], function_host={"isolation": "none"})
        config["node"]["data"] = "/var/lib/tidegate"
        write(self.settings, {
            "tidegate.yaml": config, "src/index.js": returning("from Node.js"), "src/index.py": PYTHON,
            "template.json": template(Node=function(), Python=function("/python", Runtime="python3.13", MemorySize=256))})
        port = int(config["listeners"][0]["address"].split(":")[1])
        with self.serving(self.engine.run("tidegate:functions", self.settings), port, b"from Node.js") as process:
            self.assertEqual(get(port, "/python").body, b"boto3", process.output)
            self.assertNotIn("installing", process.output)


class InPodman(ImageTests, PackageCase):
    engine_type = Podman


class InContainerd(ImageTests, PackageCase):
    engine_type = Containerd


class PodmanPod(Pod):
    def start(self, template, engine, host_name):
        """Runs the pod's container from its image, with the options that correspond to its security context."""
        spec, [self.container] = template["spec"], template["spec"]["containers"]
        security = {**spec["securityContext"], **self.container["securityContext"]}
        assert security["seccompProfile"] == {"type": "RuntimeDefault"} and not security["allowPrivilegeEscalation"]
        variables = {each["name"]: self.variable(each) for each in self.container["env"]}
        variables.update(KUBERNETES_SERVICE_HOST=HOST, KUBERNETES_SERVICE_PORT=PORT)
        options = [
            f"--name={self.name}", f"--network=ns:/proc/{self.machine.holder.pid}/ns/net", f"--add-host={host_name}:{self.ip}",
            "--dns=127.0.0.1", f"--user={security['runAsUser']}:{security['runAsGroup']}", f"--group-add={security['fsGroup']}",
            f"--read-only={security['readOnlyRootFilesystem']}", "--security-opt=no-new-privileges",
            *(f"--cap-drop={name}" for name in security["capabilities"]["drop"]),
            *(f"--sysctl={each['name']}={each['value']}" for each in security["sysctls"]),
            *(f"--env={name}={value}" for name, value in variables.items()),
            *(f"--volume={source}:{target}:{'rw' if kind == '--bind' else 'ro'}" for kind, source, target in self.volumes(spec))]
        self.process = Process(engine.run_with(options, self.container["image"], self.container["args"]), self.folder)
        self.cluster.addCleanup(self.process.kill)


class WithTheChart(PackageCase):
    def test_the_image_passes_the_probes_serves_an_ingress_and_stops(self):
        cluster, engine = self.enterContext(Cluster()), self.enterContext(Podman(self.folder / "engine"))
        run(*engine.load(package(GATEWAY_IMAGE)))
        cluster.tool("helm", "install", "tidegate", CHART, "--skip-crds", "-n", cluster.namespace("edge"),
                     "--set=replicaCount=1,image.repository=localhost/tidegate,image.tag=latest,shutdown.delaySeconds=1")
        cluster.backend("shop")
        backend = {"service": {"name": "shop", "port": {"number": 80}}}
        cluster.put({"kind": "Ingress", "metadata": {"name": "shop"}, "spec": {"ingressClassName": "tidegate", "defaultBackend": backend}})
        pod = PodmanPod(cluster, "tidegate-0", "edge")
        pod.start(cluster.get("StatefulSet", "tidegate", "edge")["spec"]["template"], engine, "tidegate-nodes.edge.svc.cluster.local")
        pod.await_probes()
        eventually(lambda: pod.get("/", port="http").status == 200, "the Ingress is served")
        self.assertEqual(json.loads(pod.get("/orders", port="http").body)["path"], "/orders")
        run(*engine.command, "exec", pod.name, "tidegate", "healthcheck")
        run(*engine.command, "kill", "--signal=TERM", pod.name)
        self.assertEqual(pod.process.wait(120), 0, pod.process.output)

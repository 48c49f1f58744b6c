"""In place of the kubelet: runs the pods of an installed chart as processes, from the objects that the API server holds.

Each has its own network and host name, the template's user, variables and volumes, the service account's token, and a read-only root
that holds little more than the gateway's libraries. A hosts file stands in for the cluster's DNS."""
import base64
import os
import pathlib
import re
import shutil
import signal
import subprocess

from support.harness import Process, binary
from support.kube_control_plane import HOST, PORT, eventually
from support.machines import Machine
from support.wire import Wire


def write_files(folder, files):
    folder.mkdir(exist_ok=True)
    for name, text in files.items():
        (folder / name).write_text(text)
    return folder


class Pod:
    def __init__(self, cluster, name, namespace):
        self.cluster, self.name, self.namespace = cluster, name, namespace
        self.machine = cluster.attach(Machine(cluster))
        self.ip, self.labels, self.ready, self.terminating = self.machine.ip, {}, False, False
        self.folder = write_files(cluster.folder / name, {})

    def variable(self, entry):
        source = entry.get("valueFrom", {})
        if secret := source.get("secretKeyRef"):
            return base64.b64decode(self.cluster.get("Secret", secret["name"], self.namespace)["data"][secret["key"]]).decode()
        return {"metadata.name": self.name, "status.podIP": self.ip}[source["fieldRef"]["fieldPath"]] if source else entry["value"]

    def volumes(self, spec):
        for mount in self.container["volumeMounts"]:
            source = next((each.get("configMap") for each in spec["volumes"] if each["name"] == mount["name"]), None)
            files = self.cluster.get("ConfigMap", source["name"], self.namespace)["data"] if source else {}
            folder = write_files(self.folder / mount["name"], files)
            os.chown(folder, 0, spec["securityContext"]["fsGroup"])
            folder.chmod(0o2775)
            yield "--ro-bind" if source else "--bind", folder, mount["mountPath"]
        yield "--ro-bind", write_files(self.folder / "account", {
            "token": self.cluster.account_token(spec["serviceAccountName"], self.namespace), "namespace": self.namespace,
            "ca.crt": self.cluster.control_plane.authority.read_text()}), "/var/run/secrets/kubernetes.io/serviceaccount"

    def start(self, template, files):
        spec, security = template["spec"], template["spec"]["securityContext"]
        [self.container], self.labels, self.ready, self.terminating = spec["containers"], template["metadata"]["labels"], False, False
        self.grace = spec["terminationGracePeriodSeconds"]
        self.variables = {each["name"]: self.variable(each) for each in self.container["env"]}
        self.machine.run(f"hostname {self.name}")
        for each in security["sysctls"]:
            assert each["name"].startswith("net."), "only the settings of a network namespace may be changed"
            self.machine.run(f"echo {each['value']} >/proc/sys/{each['name'].replace('.', '/')}")
        command = [*self.machine.prefix, "bwrap", "--dev", "/dev", "--bind", "/proc", "/proc", "--clearenv"]
        for option, source, target in [*(("--ro-bind", source, target) for target, source in files.items()), *self.volumes(spec)]:
            command += ["--dir", os.path.dirname(target), option, source, target]
        for name, value in {**self.variables, "KUBERNETES_SERVICE_HOST": HOST, "KUBERNETES_SERVICE_PORT": PORT}.items():
            command += ["--setenv", name, value]
        self.process = Process([
            *command, "--remount-ro", "/", "--chdir", "/etc/tidegate", "/usr/bin/setpriv", f"--reuid={security['runAsUser']}",
            f"--regid={security['runAsGroup']}", f"--groups={security['fsGroup']}", "--inh-caps=-all", "--bounding-set=-all",
            "/usr/bin/tidegate", *self.container["args"]], self.folder)
        self.cluster.addCleanup(self.process.kill)

    def get(self, path, token=None, port="admin"):
        number = next(each["containerPort"] for each in self.container["ports"] if each["name"] == port)
        with Wire(number, self.ip) as wire:
            return wire.request("GET", path, [("Authorization", f"Bearer {token}")] if token else [], host=f"{self.ip}:{number}")

    def await_probes(self):
        probes = [self.container[f"{kind}Probe"]["httpGet"] for kind in ("startup", "liveness", "readiness")]

        def passes_or_ended():
            if self.process.child.poll() is None:
                assert all(self.get(each["path"], port=each["port"]).status == 200 for each in probes), self.process.output[-3000:]
            return True
        eventually(passes_or_ended, f"{self.name} passes its probes", 120)
        self.process.require_alive()
        self.ready = True

    def stop(self):
        os.kill(int(pathlib.Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text()), signal.SIGTERM)
        assert self.process.wait(self.grace) == 0, self.process.output[-3000:]


class StatefulSet:
    """`hosts` adds addresses by name, and `authority` is the file of the image's certificate authorities."""

    def __init__(self, cluster, name, namespace, hosts, authority):
        self.cluster, self.name, self.namespace = cluster, name, namespace
        spec = self.spec()
        self.pods = [Pod(cluster, f"{name}-{number}", namespace) for number in range(spec["replicas"])]
        cluster.pods += self.pods
        headless = cluster.get("Service", spec["serviceName"], namespace)["spec"]
        assert headless["clusterIP"] == "None" and headless["publishNotReadyAddresses"]
        assert headless["selector"].items() <= spec["template"]["metadata"]["labels"].items()
        names = [*hosts.items(), *((f"{spec['serviceName']}.{namespace}.svc.cluster.local", pod.ip) for pod in self.pods)]
        write_files(cluster.folder, {"hosts": "".join(f"{ip} {host}\n" for host, ip in names)})
        programs = {"/usr/bin/tidegate": binary(), "/usr/bin/setpriv": shutil.which("setpriv")}
        libraries = re.findall(r"(/\S+) \(0x", subprocess.check_output(["ldd", *programs.values()], text=True))
        self.files = {**programs, **{path: path for path in libraries}}
        self.files.update({"/etc/hosts": cluster.folder / "hosts", "/usr/lib/ssl/cert.pem": authority})
        self.start(self.pods)

    def spec(self):
        return self.cluster.get("StatefulSet", self.name, self.namespace)["spec"]

    def start(self, pods):
        for pod in pods:
            pod.start(self.spec()["template"], self.files)
        for pod in pods:
            pod.await_probes()
        self.cluster.publish(self.name, self.namespace)

    def replace(self, pod):
        """One step of a rolling update. The new pod has another address, which DNS does not list yet."""
        pod.terminating = True
        self.cluster.publish(self.name, self.namespace)
        pod.stop()
        previous, pod.machine = pod.ip, self.cluster.attach(Machine(self.cluster))
        pod.ip, hosts = pod.machine.ip, self.files["/etc/hosts"]
        self.start([pod])
        hosts.write_text(hosts.read_text().replace(f"{previous} ", f"{pod.ip} "))

"""Image functions on one machine: formats, layers, the sandbox, and what is refused."""
import json
import os
import pathlib
import shutil
import socket
import subprocess
import tarfile
import unittest
from typing import Any

from support.harness import Gateway, free_port, full_only, wait_until
from support.images import PYTHON_SETTINGS, layer, link, python_layer, shell_image, shell_layer, with_libraries, write_layout
from support.serverless import Dev, Project, command, get, node_settings, node_with, reload, template, write

BUSYBOX = pathlib.Path("/bin/busybox")


def image_function(uri: str = "./image", path: str = "/", **properties: Any) -> dict[str, Any]:
    events = {"Get": {"Type": "HttpApi", "Properties": {"Path": path, "Method": "get"}}}
    return {"Type": "AWS::Serverless::Function",
            "Properties": {"PackageType": "Image", "ImageUri": uri, "Timeout": 30, "Events": events, **properties}}


class ImageCase(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = self.enterContext(Project({"template.json": template(F=image_function())}))
        self.image = self.folder / "image"
        self.cache = self.enterContext(Project({}))
        self.environment = {"XDG_CACHE_HOME": str(self.cache)}

    def declare(self, *arguments: str, **properties: Any) -> None:
        write(self.folder, {"template.json": template(F=image_function(*arguments, **properties))})

    def invoke(self, name: str = "F") -> subprocess.CompletedProcess[str]:
        return command("invoke", name, folder=self.folder, stdin="{}", environment=self.environment)

    def result(self, name: str = "F") -> Any:
        outcome = self.invoke(name)
        self.assertEqual(outcome.returncode, 0, outcome.stdout + outcome.stderr)
        return json.loads(outcome.stdout)

    def refused(self, reason: str) -> None:
        outcome = self.invoke()
        self.assertNotEqual(outcome.returncode, 0)
        self.assertIn(reason, outcome.stdout + outcome.stderr)

    def node(self, **sections: Any) -> Gateway:
        return self.enterContext(node_with(node_settings(stacks=[{"template": str(self.folder / "template.json")}], **sections), {}))


class Running(ImageCase):
    def test_the_image_sets_user_variables_and_folder_and_the_template_overrides_them(self) -> None:
        files = layer({"etc/passwd": "app:x:1200:1300::/home/app:/bin/sh\n", "srv/x": ""})
        shell_image(self.image, "id -u; id -g; pwd; echo $HOME $A $B", files, User="app", WorkingDir="/srv", Env=["A=a=$(1)", "B=b"])
        self.assertEqual(self.result(), "1200 1300 /srv /home/app a=$(1) b")
        unpacked = {path: path.stat().st_ctime_ns for path in self.cache.glob("tidegate/images/*/size")}
        settings = {"EntryPoint": ["sh", "/rt"], "Command": ["pwd; echo $B"], "WorkingDirectory": "/etc"}
        self.declare(ImageConfig=settings, Environment={"Variables": {"B": "own"}})
        self.assertEqual(self.result(), "/etc own")
        self.assertEqual([path.stat().st_ctime_ns for path in self.cache.glob("tidegate/images/*/size")], list(unpacked.values()))
        self.assertTrue(unpacked)

    def test_root_in_an_image_has_no_privileges_and_sees_no_file_of_the_host(self) -> None:
        checks = f"touch /x || touch /tmp/x && ls /x /tmp/x /usr {self.folder}; grep CapEff /proc/self/status; cat /proc/self/uid_map"
        shell_image(self.image, checks, User="root")
        self.declare(Environment={"Variables": {"TIDEGATE_PYTHON_PATH": str(self.folder)}},
                     ImageConfig={"Command": [checks + "; ls /.tidegate"]})
        self.assertRegex(get(self.node().port(), "/").body.decode(), r'^"?/tmp/x CapEff: 0+ 0 [1-9]\d* 1 shell"?$')

    def test_later_layers_replace_and_hide_files(self) -> None:
        lower = layer({"d/gone": "", "d/kept": "1", "o/old": "", "o/sub/old": "", "f/x": "", "alias": link("/d")})
        upper = layer({"d/.wh.gone": "", "o/sub/new": "", "o/.wh..wh..opq": "", "f": "2", "alias/größe": "3",
                       "hard": link("d/kept", tarfile.LNKTYPE), "d/device": link("", tarfile.CHRTYPE)})
        shell_image(self.image, "echo d/* o/* o/sub/*; cat hard f d/g*; stat -c %Y f", lower, upper)
        self.assertEqual(self.result(), "d/größe d/kept o/sub o/sub/new 1230")

    def test_a_web_adapter_image_without_a_shell_is_proxied_to(self) -> None:
        port = free_port()
        files = layer({**with_libraries(BUSYBOX), "opt/extensions/lambda-adapter": "#!/absent", "www/index.html": "a page"})
        write_layout(self.image, [files], Cmd=["busybox", "httpd", "-f", "-p", f"127.0.0.1:{port}"], WorkingDir="/www",
                     Env=[f"PORT={port}"])
        self.assertEqual(get(self.node().port(), "/").body, b"a page")

    def test_timeouts_memory_limits_and_extensions_apply(self) -> None:
        shell_image(self.image, "sleep 60")
        self.declare(Timeout=1)
        self.refused("Task timed out")
        self.declare(ImageConfig={"Command": ["x=x; while [ ${#x} -lt 200000000 ]; do x=$x$x; done; sleep 60"]})
        self.refused("Runtime.OutOfMemory")
        shell_image(self.image, "", layer({"opt/extensions/agent": "#!/bin/sh\nexit 3"}))
        self.refused("Extension.Crash")

    def test_archives_and_other_formats_run(self) -> None:
        shell_image(self.image, "echo ok")
        for kind, name, options in (("oci-archive", "a.tar", []), ("docker-archive", "b.tar", []),
                                    ("oci", "c", ["--dest-compress-format=zstd"])):
            with self.subTest(kind):
                subprocess.run(["skopeo", "copy", "-q", *options, f"oci:{self.image}", f"{kind}:{self.folder / name}"], check=True)
                self.declare(name)
                self.assertEqual(self.result(), "ok")

    def test_a_reload_replaces_the_image_unless_it_does_not_fit(self) -> None:
        shell_image(self.image, "cat v", layer({"v": "one"}))
        node = self.node(function_host={"code_disk": "16MiB"})
        images = node.folder / "var/functions/images"
        shared = next(images.glob("*/root/bin/busybox")).stat().st_ino
        shell_image(self.image, "cat v", layer({"v": bytes(16 << 20)}))
        self.assertIn("function_host.code_disk", reload(node)[1])
        self.assertIn(b"one", get(node.port(), "/").body)
        shell_image(self.image, "cat v", layer({"v": "two"}))
        self.assertEqual(reload(node)[0], 200)
        self.assertIn(b"two", get(node.port(), "/").body)
        wait_until(lambda: reload(node) and len(list(images.glob("*/root/v"))) == 1, "the old image is deleted")
        self.assertEqual({path.stat().st_ino for path in images.glob("*/root/bin/busybox")}, {shared})

    @full_only
    def test_debug_opens_a_port_in_python(self) -> None:
        code = layer({"var/task/app.py": "import sys\ndef handler(*_): return 'debugpy' in sys.modules"})
        write_layout(self.image, [shell_layer(), python_layer(), code], **PYTHON_SETTINGS, Cmd=["app.handler"])
        port = free_port()
        with Dev(self.folder, "--debug", "F", "--debug-port", str(port), environment=self.environment) as dev:
            self.assertEqual(dev.get("/").body, b"true", dev.process.output)
            socket.create_connection(("127.0.0.1", port)).close()

    def test_python_reaches_the_local_server_at_an_address_of_aws(self) -> None:
        source = """import urllib.error, urllib.request
def handler(*_):
    try:
        return urllib.request.urlopen('https://s3.amazonaws.com/').read().decode()
    except urllib.error.URLError as error:
        return str(error)"""
        layers = [shell_layer(), python_layer(), layer({"var/task/app.py": source})]
        write_layout(self.image, layers, **PYTHON_SETTINGS, Cmd=["app.handler"])
        self.assertIn("accepts only the user" if os.geteuid() == 0 else "ListAllMyBucketsResult", self.result())


class Refusals(ImageCase):
    def test_a_layer_writes_nothing_outside_the_image(self) -> None:
        outside = self.enterContext(Project({"file": "mine"}))
        links = layer({"a": link(str(outside)), "b": link("../" * 20 + str(outside)), "c": link(f"{outside}/file"),
                       "tmp": link(str(outside.parent) + "-in-image"), "etc/hosts": link(f"{outside}/hosts")})
        shell_image(self.image, "ls a/; cat c", links, layer({"a/1": "", "b/2": "", "c": "3", "a/.wh.file": "", "b/.wh..wh..opq": ""}))
        self.assertRegex(self.result(), "3$")
        for entries, reason in (({f"{'../' * 20}{outside}/x": ""}, "leaves the image"), ({".wh...": ""}, "names no file"),
                                ({"h": link("a/file", tarfile.LNKTYPE)}, "names no file of the image"),
                                ({"loop": link("loop"), "loop/x": ""}, "too many links"), ({"etc": link("/a")}, "/etc is not a folder")):
            with self.subTest(reason):
                shell_image(self.image, "", links, layer(entries))
                self.refused(reason)
        self.assertEqual([(path.name, path.read_text(), path.stat().st_nlink) for path in outside.iterdir()], [("file", "mine", 1)])

    def test_an_image_that_cannot_run_is_refused_with_the_reason(self) -> None:
        huge = tarfile.TarInfo("huge")
        huge.size = 11 << 30
        cases = [([huge.tobuf()], {}, "at most 10 GiB"), ([layer({})] * 128, {}, "at most 128 layers"),
                 ([shell_layer()[:9999]], {}, "layer 2 of the image: it is not a complete tar file"),
                 ([], {"architecture": "s390x"}, "linux/s390x"), ([], {"User": "eve"}, "is not in its /etc/passwd"),
                 ([], {"Entrypoint": ["python3"]}, "is not an executable file"), ([], {"WorkingDir": "/usr"}, "working directory")]
        for layers, settings, reason in cases:
            with self.subTest(reason):
                shell_image(self.image, "", *layers, **settings)
                self.refused(reason)


class Builders(ImageCase):
    """Docker needs a daemon, so a script stands in for it."""

    def setUp(self) -> None:
        super().setUp()
        archive = shutil.make_archive(str(self.cache / "saved"), "tar", shell_image(self.cache / "built", "echo built"))
        write(self.cache, {"bin/docker": f'#!/bin/sh\necho "$@" >>{self.cache}/calls\n[ $1 = build ] || cp {archive} "$3"\n'})
        (self.cache / "bin/docker").chmod(0o755)
        self.environment |= {"TIDEGATE_IMAGE_BUILDER": "docker", "PATH": f"{self.cache}/bin:{os.environ['PATH']}"}
        write(self.folder, {"app/Other": "FROM scratch"})

    def require_one_build(self, options: str) -> None:
        self.assertRegex((self.cache / "calls").read_text(), rf"^build {options} --tag \S+ --file \S+/app/Other \S+/app\nsave .*\n$")

    def test_the_metadata_of_sam_and_the_cdk_name_the_same_build(self) -> None:
        for names in (["DockerContext", "Dockerfile", "DockerBuildArgs", "DockerBuildTarget"],
                      [f"aws:asset:{name}" for name in ("path", "dockerfile-path", "docker-build-args", "docker-build-target")]):
            metadata = dict(zip(names, ["app", "Other", {"A": 1}, "last"], strict=True))
            write(self.folder, {"template.json": template(F={**image_function("f:latest"), "Metadata": metadata})})
            self.assertEqual(self.result(), "built")
        self.require_one_build("--build-arg=A=1 --target=last")

    def test_serverless_yml(self) -> None:
        (self.folder / "template.json").unlink()
        provider = {"name": "aws", "timeout": 29, "ecr": {"images": {"main": {"path": "app", "file": "Other", "buildArgs": {"A": "b"}}}}}
        functions = {"f": {"image": "main"}, "g": {"image": {"name": "main", "command": ["echo own"]}}}
        write(self.folder, {"serverless.yml": {"service": "s", "provider": provider, "functions": functions}})
        self.assertEqual([self.result("f"), self.result("g")], ["built", "own"])
        self.require_one_build("--build-arg=A=b")

    def test_a_failed_build_is_repeated_only_after_an_edit(self) -> None:
        script = self.cache / "bin/docker"
        script.write_text(script.read_text() + f"[ -e {self.folder}/app/fixed ]\n")
        metadata = {"DockerContext": "app", "Dockerfile": "Other"}
        write(self.folder, {"template.json": template(F={**image_function("f:latest"), "Metadata": metadata})})
        with Dev(self.folder, environment=self.environment) as dev:
            self.assertEqual((dev.get("/").status, (self.cache / "calls").read_text().count("build --tag")), (501, 1))
            write(self.folder, {"app/fixed": ""})
            wait_until(lambda: dev.get("/").status == 200, "the image is built")

    def test_nothing_is_pulled_from_the_registry_of_the_dummy_account(self) -> None:
        self.declare("000000000000.dkr.ecr.invalid/f:latest")
        outcome = command("build", folder=self.folder, environment=self.environment)
        self.assertIn("pass --code F=image.tar", outcome.stderr)
        self.assertNotIn("Pulling", outcome.stderr)

    def test_a_missing_builder_is_named(self) -> None:
        self.declare("f:latest")
        outcome = command("build", folder=self.folder, environment={**self.environment, "TIDEGATE_IMAGE_BUILDER": "", "PATH": "/absent"})
        self.assertIn("apt-get install buildah", outcome.stderr)

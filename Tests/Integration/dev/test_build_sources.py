"""Python builds take each package from the project's index for it, and read Poetry's notation as Poetry does."""
import base64
import functools
import http.server
import os
import threading
import unittest
from typing import Any

from support.harness import full_only
from support.registries import wheel
from support.serverless import command, template, write
from test_build import python, versions
from test_build_workspaces import ProductionCase, library, pyproject

POETRY = "[tool.poetry.dependencies]\n"


def locked(name: str, version: str, more: str = "") -> str:
    return f'[[package]]\nname = "{name}"\nversion = "{version}"\n{more}\n'


class PrivateIndex(http.server.SimpleHTTPRequestHandler):
    def send_head(self) -> Any:
        is_known = self.headers["Authorization"] == "Basic " + base64.b64encode(b"me:a/b").decode()
        return super().send_head() if is_known else self.send_error(401)

    def log_message(self, *_: Any) -> None:
        pass


class PythonSources(ProductionCase):
    def setUp(self) -> None:
        super().setUp()
        for index, name, version in (("private", "near", "1.1"), ("private", "top", "8.0"),
                                     ("open", "near", "9.0"), ("open", "top", "2.0")):
            (self.wheels / index / name).mkdir(parents=True)
            wheel(self.wheels / index / name, name, version)
            write(self.wheels / index / name, {"index.html": f'<a href="{name}-{version}-py3-none-any.whl">wheel</a>'})
        handler = functools.partial(PrivateIndex, directory=self.wheels)
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler))
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(server.shutdown)
        self.environment.update(PIP_NO_INDEX="0", PIP_FIND_LINKS="", PIP_EXTRA_INDEX_URL="", PIP_CONFIG_FILE=os.devnull,
                                PIP_INDEX_URL=(self.wheels / "open").as_uri(), UV_INDEX_OURS_USERNAME="me", UV_INDEX_OURS_PASSWORD="a/b")
        self.host = f"127.0.0.1:{server.server_port}"
        self.index = f'name = "ours"\nurl = "http://{self.host}/private"\n'
        self.uv = f'[[tool.uv.index]]\n{self.index}explicit = true\n[tool.uv.sources]\nnear = {{index = "ours"}}'
        self.project({"template.yaml": template(Hello=python()), "src/pyproject.toml": pyproject("api", "near", "top") + self.uv})

    def assert_ships(self, files: dict[str, str], *versions: str) -> None:
        write(self.folder / "src", files)
        self.build()
        self.assertEqual(self.shipped("__init__.py"), list(versions))

    def test_each_package_comes_from_its_own_index(self) -> None:
        self.assert_ships({}, "1.1", "2.0")

    def test_another_default_index_gets_a_warning_if_nothing_says_which_packages_are_private(self) -> None:
        write(self.folder, {"src/pyproject.toml": pyproject("api", "near") + "[[tool.uv.index]]\n" + self.index})
        self.assertRegex(self.build(), "warning: .*index ours, so your default index")
        self.environment["PIP_INDEX_URL"] = f"http://me:a%2Fb@{self.host}/private"
        self.assertNotIn("index ours", self.build())

    def test_an_exported_list_keeps_the_projects_indexes(self) -> None:
        self.assert_ships({"requirements.txt": "near\ntop"}, "1.1", "2.0")

    def test_a_local_package_keeps_its_indexes(self) -> None:
        files = library("far", "near")
        files["far/pyproject.toml"] += self.uv
        self.assert_ships({**files, "pyproject.toml": POETRY + 'far = {path = "far"}'}, "1.1", "own")

    def test_an_index_that_only_the_lock_names_is_not_replaced_by_another_on_its_server(self) -> None:
        self.environment["PIP_INDEX_URL"] = f"http://me:a%2Fb@{self.host}/open"
        lock = locked("near", "1.1", f'source = {{registry = "http://{self.host}/private"}}') + locked("top", "2.0")
        self.assert_ships({"pyproject.toml": pyproject("api", "near", "top"), "uv.lock": lock}, "1.1", "2.0")

    def test_a_slip_does_not_send_a_private_name_to_the_default_index(self) -> None:
        manifest = POETRY + f'near = {{source = "OURS"}}\n[[tool.poetry.source]]\n{self.index}priority = "explicit"'
        for right, wrong, message in (("OURS", "our", "our, which is not declared"), ("{source", "{sorce", "write `source`"),
                                      ("url", "uri", "has no `url`"), ("dependencies", "dependancies", "write `dependencies`")):
            write(self.folder, {"src/pyproject.toml": manifest.replace(right, wrong)})
            self.assertIn(message, self.build(status=1))
        write(self.folder, {"src/pyproject.toml": manifest})
        self.environment["UV_INDEX_OURS_PASSWORD"] = "expired"
        output = self.build(status=1)
        self.assertIn("check the index's credentials", output)
        self.assertNotIn("expired", output)

    def test_a_name_that_the_lock_lacks_may_be_private(self) -> None:
        self.environment.update(PIP_INDEX_URL="", UV_DEFAULT_INDEX="", PIP_NO_INDEX="1")
        write(self.folder / "src", {"pyproject.toml": pyproject("api", "near", "top") + "[[tool.uv.index]]\n" + self.index,
                                    "uv.lock": locked("top", "2.0")})
        self.assertIn("which packages come from the package index ours", self.build("--allow-unlocked", status=1))

    def test_alternatives_the_main_group_and_poetry_1s_releases_for_several_pythons(self) -> None:
        self.environment.update(PIP_NO_INDEX="1", PIP_FIND_LINKS=str(self.wheels))
        for release in (("top", "1.0", "base"), ("base", "2.0"), ("base", "3.0"), ("near", "4.0"), ("far", "5.0")):
            wheel(self.wheels, *release)
        manifest = POETRY + ('top = "^1 || ^7"\nnear = {python = "^3.7.1 || ~2.7", platform = "linux || darwin"}\n'
                             '[tool.poetry.group.main.dependencies]\nfar = "*"')
        needs = """dependencies.base = [{version = "<3", markers = "python_version > '3'"}, {version = "*", python = "<3"}]"""
        lock = locked("base", "2.0") + locked("base", "3.0") + locked("top", "1.0", needs) + locked("near", "4.0") + locked("far", "5.0")
        self.assert_ships({"pyproject.toml": manifest, "poetry.lock": lock}, "1.0", "2.0", "4.0", "5.0")
        write(self.folder, {"src/pyproject.toml": manifest + '\nadded = {platform = "linux"}'})
        self.assertIn("poetry.lock has no version of added", self.build(status=1))

    def test_a_malformed_project_file_beside_a_list_stops_the_installation_only_if_it_has_an_index(self) -> None:
        for text, is_installed in (("[project", True), (self.uv.replace("url", "uri"), False), (self.uv + "[", False)):
            write(self.folder / "src", {"pyproject.toml": text, "requirements.txt": "near", "index.py": versions("near")})
            self.assertIn("cannot read the dependencies in pyproject.toml", self.build(status=0 if is_installed else 1))
            done = command("invoke", "Hello", folder=self.folder, environment=self.environment)
            self.assertEqual("9.0" in done.stdout, is_installed, done.stderr)
            self.assertIn("without the project's indexes" if is_installed else "cannot read the dependencies", done.stderr)

    def test_a_lock_that_is_empty_or_lacks_an_extra_is_outdated(self) -> None:
        wheel(self.wheels / "open/top", "top", "2.0", "near ; extra == 'more'\nProvides-Extra: more")
        for lock, message in (("", "uv.lock has no version of top"), (locked("top", "2.0"), "needs near, which its lock file lacks")):
            write(self.folder / "src", {"pyproject.toml": pyproject("api", "top[more]"), "uv.lock": lock})
            self.assertIn(message, self.build(status=1))
        self.assertIn("which its lock file lacks", self.build("--allow-unlocked"))

    def test_a_pipfile_that_changed_after_locking_gets_a_warning(self) -> None:
        (self.folder / "src/pyproject.toml").unlink()
        write(self.folder / "src", {"Pipfile": '[packages]\nTop = "*"', "Pipfile.lock": {"default": {"top": {"version": "==2.0"}}}})
        self.assertNotIn("outdated", self.build())
        write(self.folder / "src", {"Pipfile": '[packages]\ntop = "<2"\nnear = "*"'})
        self.assertIn("outdated for top, near", self.build())

    @full_only
    def test_each_alternative_is_tried_without_a_lock(self) -> None:
        self.assert_ships({"pyproject.toml": POETRY + 'top = "^2 || ^4"'}, "2.0")

    def test_a_leftover_lock_of_uv_does_not_replace_poetrys(self) -> None:
        write(self.folder / "src", {"pyproject.toml": POETRY + 'top = "*"', "uv.lock": locked("top", "1.0"),
                                    "poetry.lock": locked("top", "2.0")})
        self.assertIn("poetry.lock is followed and uv.lock is ignored", self.build())

    def test_a_mirror_of_pypi_in_the_lock_is_not_needed(self) -> None:
        self.environment.update(PIP_INDEX_URL="", UV_DEFAULT_INDEX="", PIP_NO_INDEX="1", PIP_FIND_LINKS=str(self.wheels / "open/top"))
        source = f'source.registry = "http://{self.host}/gone"\nsdist.url = "http://{self.host}/packages/ab/cd/{"e" * 60}/top.zip"'
        write(self.folder / "src", {"pyproject.toml": pyproject("api", "top"), "uv.lock": locked("top", "2.0", source)})
        self.assertIn("made with a mirror of PyPI", self.build())


if __name__ == "__main__":
    unittest.main()

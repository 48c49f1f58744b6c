"""`tidegate dev` beside a browser and other users: which host names and origins it serves, and who gets a test token."""
import os
import subprocess
import unittest

from support.harness import free_port, loopback
from support.serverless import Dev, Project, command, function, returning, template

FILES = {"src/index.js": returning("called")}
APP = "https://app.example.com"


def project(kind="HttpApi", **settings):
    return {**FILES, "template.yaml": {**template(Hello=function(kind=kind)), "Globals": {kind: settings} if settings else {}}}


class Gate(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(Project(project(CorsConfiguration={"AllowOrigins": [APP]})))
        cls.dev = cls.enterClassContext(Dev(cls.folder, "--allow-host", "Api.Test", "--allow-host", "*.preview.test",
                                            "--allow-origin", "https://*.editor.test"))

    def test_only_addresses_loopback_names_and_allowed_names_are_served(self):
        served = ("localhost:3000", "LOCALHOST.", "a.b.localhost", "192.0.2.7:80", "[::1]:3000", "api.test:3000", "x.y.preview.test")
        refused = ("rebound.example", "localhost.example", "127.0.0.1.example", "notlocalhost", "x.api.test", "xpreview.test")
        self.assertEqual({host: self.dev.get("/hello", host=host).status for host in served + refused},
                         dict.fromkeys(served, 200) | dict.fromkeys(refused, 421))
        self.dev.wait_for("--allow-host rebound.example`")
        self.assertEqual(self.dev.get("/.tidegate/token", (), "POST", b"{}", host="rebound.example").status, 421)

    def test_only_loopback_pages_and_allowed_origins_are_served(self):
        served = ("http://localhost:5173", "https://127.0.0.1", "http://[::1]:8080", "http://app.localhost", APP, "https://a.editor.test")
        refused = ("https://other.example", "null", "http://localhost.example", "http://192.0.2.7", "http://app.example.com", "")
        self.assertEqual({origin: self.dev.get("/hello", [("Origin", origin)]).status for origin in served + refused},
                         dict.fromkeys(served, 200) | dict.fromkeys(refused, 403))
        self.dev.wait_for("--allow-origin https://other.example`")

    def test_a_page_of_the_api_itself_is_served(self):
        for origin, status in (("http://api.test:3000", 200), ("http://api.test:8000", 403)):
            self.assertEqual(self.dev.get("/hello", [("Origin", origin)], host="api.test:3000").status, status)

    def test_a_form_and_a_websocket_of_another_site_are_refused(self):
        origin = ("Origin", "https://other.example/`id`")
        form = self.dev.get("/hello", [origin, ("Content-Type", "text/plain")], "POST", b"x" * 1000)
        self.assertEqual((form.status, b"`id`" in form.body), (403, False))
        self.assertEqual(self.dev.get("/hello", [origin, ("Upgrade", "websocket"), ("Connection", "Upgrade")]).status, 403)

    def test_an_option_that_cannot_match_is_refused(self):
        for option, value in (("--allow-host", "http://a.test"), ("--allow-host", "a.test:3000"), ("--allow-host", "a.test,b.test"),
                              ("--allow-origin", "a.test"), ("--allow-origin", f"{APP}/login"), ("--allow-origin", "https://a*.test")):
            done = command("dev", option, value, "--listen", loopback(free_port()), folder=self.folder)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(f"{option} {value}: write", done.stderr)


class Projects(unittest.TestCase):
    def test_the_cors_property_of_a_rest_api_allows_its_origin(self):
        with Project(project("Api", Cors=f"'{APP}'")) as folder, Dev(folder) as dev:
            origins = (APP, "https://other.example", "http://localhost:5173")
            self.assertEqual([dev.get("/Prod/hello", [("Origin", origin)]).status for origin in origins], [200, 403, 200])

    @unittest.skipUnless(os.geteuid() == 0, "acting as another user needs root")
    def test_another_user_gets_no_test_token(self):
        auth = {"DefaultAuthorizer": "Users", "Authorizers": {"Users": {
            "IdentitySource": "$request.header.Authorization", "JwtConfiguration": {"issuer": "https://127.0.0.1:1", "audience": ["a"]}}}}
        with Project(project(Auth=auth)) as folder, Dev(folder) as dev:
            def token(**user):
                curl = ["curl", "-sq", "--noproxy", "*", "-d", "{}", f"http://{loopback(dev.port)}/.tidegate/token"]
                return subprocess.run(curl, capture_output=True, text=True, check=True, cwd="/", **user).stdout
            self.assertIn('"eyJ', token())
            self.assertIn("only to the user who runs", token(user=65534))


if __name__ == "__main__":
    unittest.main()

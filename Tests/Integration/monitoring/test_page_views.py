"""The web page's views of APIs, routes, keys and deployments, in Chromium. TIDEGATE_SCREENSHOTS=FOLDER saves pictures of them."""
import contextlib
import json
import os
import pathlib
import unittest

from support.browser import Browser
from support.cache_cluster import KEY, agree
from support.cluster_nodes import LONG_TIMEOUTS
from support.harness import ROOT, Gateway, configuration, free_port, full_only, loopback, wait_until
from support.upstream import Upstream

HOSTILE = "/products/<img>"
ROUTE = "/ui?api=shop&route=GET%20%2Fproducts%2F%7Bid%7D"
VIEWS = {"overview": "/ui", "apis": "/ui?view=apis", "api": "/ui?api=shop", "route": ROUTE, "keys": "/ui?view=keys",
         "deployments": "/ui?view=deployments", "capture": "/ui?view=requests", "domains": "/ui?view=domains",
         "firewall": "/ui?view=firewall", "pets": "/ui?view=operations&api=pets&stage=prod&route=POST%20%2Fpets"}
# Elements that reach beyond the screen, and tables that have to be scrolled.
OFF_SCREEN = """[...document.querySelectorAll('header *, main *:not(svg *)')]
    .filter(e => e.getBoundingClientRect().right > 390.5 || e.matches('.scroll') && e.scrollWidth > e.clientWidth).map(e => e.outerHTML)"""


def settings(port, dead, **options):
    config = configuration(port, **options)
    config["upstreams"]["billing"] = loopback(dead)
    config["apis"] = [
        {"name": "shop", "hosts": ["a.test"], "cors": {"allow_origins": ["https://app.example.com"], "allow_headers": ["x-api-key"]},
         "routes": {
             "GET /products/{id}": {"upstream": "main", "rewrite": "/v1/{id}", "cache": {}, "throttle": {"rate": 1000}},
             "POST /orders": {"upstream": "main", "api_key_required": True}, "GET /invoices": {"upstream": "billing"},
             "GET /search": [{"when": {"headers": {"X-Beta": "1"}}, "mock": 200}, {"upstream": "main"}]}},
        {"name": "pets", "openapi": "pets.yaml", "stages": {"prod": {}}}]
    config["usage_plans"] = {"gold": {"apis": ["shop"], "quota": {"limit": 10, "period": "month"}}, "free": {"apis": ["pets"]}}
    config["api_keys"] = {"acme": {"value": "acme-secret-0123456789", "plans": ["gold"]},
                          "globex": {"value": "globex-secret-0123456789", "plans": ["free"], "enabled": False}}
    return config


class Views(unittest.TestCase):
    """The page is opened on one node, and the requests went to the other."""

    @classmethod
    def setUpClass(cls):
        stack = cls.enterClassContext(contextlib.ExitStack())
        upstream, dead, gossip = stack.enter_context(Upstream()), free_port(), [loopback(free_port()), loopback(free_port())]
        upstream.on(None, lambda x: x.respond(500 if "<" in x.request.target else 200))
        files = {"pets.yaml": (ROOT / "examples/petstore/petstore.yaml").read_bytes()}
        cls.shown, cls.other = (
            stack.enter_context(Gateway(
                settings(upstream.port, dead, node={"name": name}, cluster={"listen": address, "seeds": gossip, "keys": [KEY]}),
                LONG_TIMEOUTS, files=files))
            for name, address in zip("ab", gossip, strict=True))
        agree([cls.shown, cls.other], "ab")
        for target in ["/products/7"] * 5 + [HOSTILE + "?token=hunter2", "/invoices", "/nowhere"]:
            cls.other.get(target)
        for _ in range(4):
            cls.other.get("/orders", [("x-api-key", "acme-secret-0123456789")], "POST", b"")
        cls.browser = stack.enter_context(Browser())

    def open(self, target, gateway=None):
        self.browser.open(f"http://127.0.0.1:{(gateway or self.shown).admin_port}{target}")

    def rows(self, section):
        cells = "[...row.cells].map(cell => cell.textContent.trim())"
        return self.browser.value(f"[...document.querySelectorAll('#{section} tbody tr')].map(row => {cells})")

    def texts(self, selector):
        return self.browser.value(f"[...document.querySelectorAll({json.dumps(selector)})].map(element => element.textContent.trim())")

    def click(self, text, title):
        self.browser.value(f"[...document.querySelectorAll('a')].find(a => a.textContent === {json.dumps(text)}).click()")
        is_open = f"document.readyState === 'complete' && document.title.startsWith({json.dumps(title)})"
        wait_until(lambda: self.browser.value(is_open), f"{text} leads to {title}")

    def test_links_lead_from_the_overview_to_a_route_and_keep_the_range(self):
        self.open("/ui?range=6h")
        self.click("APIs", "APIs")
        self.assertEqual([row[:2] + row[7:10] for row in self.rows("apis")],
                         [["pets", "prod", "0", "0", "0"], ["shop", "$default", "12", "1", "2"]])
        self.click("shop", "shop")
        self.assertEqual([row[:3] for row in self.rows("routes")], [
            ["GET /products/{id}", "upstream main", "6"], ["POST /orders", "upstream main", "4"],
            ["GET /invoices", "upstream billing", "1"], ["GET /search", "mock, status 200, upstream main", "0"]])
        self.click("GET /products/{id}", "GET /products/{id}")
        self.assertEqual(self.texts("#ranges [aria-current=true]"), ["6h"])
        self.assertEqual(self.texts("#pipeline b"), ["route rules", "cors", "throttle", "cache", "integrate", "account"])
        self.assertIn("rewrite to /v1/{id}", self.texts("#pipeline span"))

    def test_every_range_charts_the_same_requests(self):
        for name, steps in [("15m", 15), ("1h", 60), ("6h", 72), ("24h", 72), ("7d", 84), ("30d", 60)]:
            with self.subTest(name):
                self.open(f"{ROUTE}&range={name}")
                requests, errors, latency = (self.texts(f"figure:nth-child({number}) title") for number in (1, 2, 3))
                self.assertEqual((len(requests), sum(int(text.rsplit(" ", 1)[1]) for text in requests)), (steps, 6))
                self.assertEqual(sum("5xx: 1," in text for text in errors), 1)
                self.assertTrue(any(text.endswith(" ms") for text in latency))
        self.assertEqual([self.shown.admin(target).status for target in ("/ui?range=2y", "/ui?view=x", "/ui?api=<b>")], [400, 400, 404])
        self.assertNotIn("<b>", self.shown.admin("/ui?api=<b>&route=<b>").text)

    def test_recent_errors_have_their_reason_and_stay_text(self):
        self.open("/ui?api=shop")
        rows = {row[0]: row for row in self.rows("errors")}
        self.assertEqual({request: (row[1], row[4]) for request, row in rows.items()},
                         {f"GET {HOSTILE}": ("500", "b"), "GET /invoices": ("502", "b"), "GET /nowhere": ("404", "b")})
        self.assertIn("refused", rows["GET /invoices"][2].lower())
        self.assertEqual(self.texts("img"), [])
        self.open(ROUTE)
        self.assertEqual([row[0] for row in self.rows("errors")], [f"GET {HOSTILE}"])
        self.assertNotIn("hunter2", self.other.admin("/errors").text)

    def test_keys_show_their_quotas_and_never_their_values(self):
        self.open("/ui?view=keys", self.other)
        self.assertEqual([row[:5] for row in self.rows("keys")],
                         [["acme", "enabled", "gold", "4 of 10 per month", "6"], ["globex", "disabled", "free", "no quota", ""]])
        self.assertNotIn("secret-0123", self.browser.value("document.documentElement.outerHTML"))
        self.open("/ui?view=keys&search=GLOB")
        self.assertEqual([row[0] for row in self.rows("keys")], ["globex"])

    def test_deployments_show_each_nodes_state(self):
        def states():
            self.open("/ui?view=deployments")
            return sorted(self.texts("#deployments td:nth-child(6) div"))

        wait_until(lambda: states() == ["a applied", "b applied"], "both nodes serve the revision")
        revision = json.loads(self.shown.admin("/deployments").text)["deployments"][0]["revision"]
        self.assertEqual([row[:2] for row in self.rows("deployments")], [["pets", revision[:12]]])
        self.assertEqual(self.rows("deployments")[0][4], "prod")

    @full_only
    def test_every_view_fits_a_phone(self):
        self.addCleanup(self.browser.call, "Emulation.clearDeviceMetricsOverride")
        self.browser.said.clear()
        for width in (1200, 390):
            self.browser.call("Emulation.setDeviceMetricsOverride", width=width, height=1400, deviceScaleFactor=1, mobile=width < 500)
            for name, target in VIEWS.items():
                self.open(target)
                if "TIDEGATE_SCREENSHOTS" in os.environ:
                    self.browser.screenshot(pathlib.Path(os.environ["TIDEGATE_SCREENSHOTS"]) / f"{name}-{width}.png")
                if width == 390:
                    self.assertEqual(self.browser.value(OFF_SCREEN), [], name)
        self.assertEqual(self.browser.said, [])

    def test_the_overview_is_short_on_a_phone(self):
        self.addCleanup(self.browser.call, "Emulation.clearDeviceMetricsOverride")
        self.browser.call("Emulation.setDeviceMetricsOverride", width=390, height=800, deviceScaleFactor=1, mobile=True)
        self.open("/ui")
        self.assertLess(self.browser.value("document.documentElement.scrollHeight"), 1700)

    def test_the_list_has_each_apis_kind_origin_address_and_protection(self):
        self.open("/ui?view=apis")
        address = f"http://a.test:{self.shown.port()}"
        self.assertEqual(self.rows("apis")[1][2:7], ["HTTP", "file", address, "API key; 3 of 4 routes open", "4"])
        self.assertEqual(self.texts(f"#apis a[href='{address}']"), [address])

    def test_the_token_is_entered_once_for_all_views(self):
        config = configuration(free_port())
        config["admin"]["token"] = "the admin token"
        with Gateway(config) as gateway:
            self.assertEqual([gateway.admin(target).status for target in [*VIEWS.values(), "/errors"]], [401] * (len(VIEWS) + 1))
            self.open("/ui?view=keys", gateway)
            self.browser.value("(f => { f.elements.value.value = 'the admin token'; f.requestSubmit() })(document.getElementById('token'))")
            wait_until(lambda: self.texts("#keys") == ["There are no API keys."], "the view opens")
            self.click("APIs", "APIs")
            self.assertEqual([row[0] for row in self.rows("apis")], ["test"])


if __name__ == "__main__":
    unittest.main()

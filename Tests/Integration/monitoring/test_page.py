"""The web page for operators, in a real browser. test_page_views.py has the views besides the overview."""
import os
import signal
import unittest

import test_metrics
from support.browser import Browser
from support.harness import Gateway, configuration, wait_until

STATE = "document.getElementById('state').textContent"
ROUTES = {"GET /ok": {"mock": 200}, "GET /lost": {"mock": {"status": 404}}}


class ThePage(unittest.TestCase):
    def test_it_shows_a_node_dying_and_what_was_asked_for(self):
        three = test_metrics.OfACluster()
        three.setUp()
        self.addCleanup(three.doCleanups)
        nodes = three.three(ROUTES)
        with Browser() as browser:
            browser.open(f"http://127.0.0.1:{nodes[0].admin_port}/ui")
            self.assertIn("3 nodes alive", browser.value(STATE))
            for _ in range(7):
                nodes[1].get("/ok")
                rows = "[...document.querySelectorAll('#routes tbody tr')].filter(r => !r.hidden).map(r => r.cells[0].textContent.trim())"
            wait_until(lambda: "GET /ok" in (browser.value(rows) or []), "the page shows the route, of another node, by itself")
            nodes[2].process.kill()
            wait_until(lambda: "n2 is not answering" in browser.value(STATE), "the page shows that the node is gone")
            browser.value("(f => { f.value = 'nothing such'; f.dispatchEvent(new Event('input', { bubbles: true })) })(document.getElementById('filter'))")
            self.assertEqual(browser.value(rows), [])
            self.assertFalse(browser.said, "the browser has nothing to complain about")
            named = "[...document.querySelectorAll('input, section, svg, .scroll')].every(e => e.getAttribute('aria-label'))"
            self.assertTrue(browser.value(named), "what has no text has a name")
            browser.call("Emulation.setDeviceMetricsOverride", width=360, height=800, deviceScaleFactor=1, mobile=True)
            self.assertLessEqual(browser.value("document.documentElement.scrollWidth"), 360, "it fits a phone")

    def test_it_is_light_or_dark_as_the_browser_prefers(self):
        with Gateway(configuration(upstreams={}, routes=ROUTES)) as gateway, Browser() as browser:
            browser.open(f"http://127.0.0.1:{gateway.admin_port}/ui")

            def brightness(colour):
                return sum(browser.value(f"getComputedStyle(document.body).{colour}.match(/[0-9]+/g).slice(0, 3).map(Number)")) / 3 / 255
            for scheme, ground, ink in (("light", 1, 0), ("dark", 0, 1)):
                browser.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
                self.assertAlmostEqual(brightness("backgroundColor"), ground, delta=0.2, msg=scheme)
                self.assertAlmostEqual(brightness("color"), ink, delta=0.2, msg=scheme)

    def test_without_scripts_the_essentials_are_there(self):
        with Gateway(configuration(upstreams={}, routes=ROUTES)) as gateway, Browser() as browser:
            gateway.get("/ok")
            browser.call("Emulation.setScriptExecutionDisabled", value=True)
            browser.open(f"http://127.0.0.1:{gateway.admin_port}/ui")
            text = browser.value("document.body.innerText")
            for wanted in ("1 node alive", "under-test", "GET /ok"):
                self.assertIn(wanted, text)
            self.assertNotIn("<", text)
            self.assertTrue(browser.value("document.querySelector('meta[http-equiv=refresh]') !== null"), "it loads itself anew")

    def test_without_scripts_the_token_is_a_password(self):
        config = configuration(upstreams={}, routes=ROUTES)
        config["admin"]["token"] = "the token"
        with Gateway(config) as gateway, Browser() as browser:
            browser.call("Emulation.setScriptExecutionDisabled", value=True)
            browser.open(f"http://127.0.0.1:{gateway.admin_port}/ui")
            link = browser.value("document.querySelector('a').getAttribute('href')")
            self.assertEqual(link, "/ui?login")
            refused = gateway.admin(link)
            self.assertEqual((refused.status, refused.headers["WWW-Authenticate"]), (401, 'Basic realm="tidegate"'))
            browser.open(f"http://any:the%20token@127.0.0.1:{gateway.admin_port}{link}")
            self.assertIn("1 node alive", browser.value("document.body.innerText"))
            # The browser says it again by itself.
            browser.open(f"http://127.0.0.1:{gateway.admin_port}/ui")
            self.assertIn("1 node alive", browser.value("document.body.innerText"))

    def test_it_shows_what_operators_have_changed(self):
        with Gateway(configuration(upstreams={}, routes=ROUTES)) as gateway, Browser() as browser:
            changed = gateway.admin("/purge", "POST", {"Content-Type": "application/json"}, b" " * 2000 + b'{"tag":"product-17"}')
            self.assertEqual(changed.status, 200, changed.text)
            gateway.admin("/purge", "POST", {"Content-Type": "application/json"}, b'{"bad":1}')
            browser.open(f"http://127.0.0.1:{gateway.admin_port}/ui")
            text = browser.value("document.getElementById('changes').textContent")
            self.assertIn("Cache purge: tag product-17", text)
            self.assertNotIn("bad", text)

    def test_it_asks_for_the_token_and_keeps_it(self):
        config = configuration(upstreams={}, routes=ROUTES)
        config["admin"]["token"] = "the token"
        with Gateway(config) as gateway, Browser() as browser:
            browser.open(f"http://127.0.0.1:{gateway.admin_port}/ui")
            say = "(f => { f.elements.value.value = '%s'; f.requestSubmit() })(document.getElementById('token'))"
            browser.value(say % "a guess")
            wait_until(lambda: "not the right one" in browser.value(STATE), "a wrong token is said to be wrong")
            self.assertFalse(browser.value("document.getElementById('nodes')"))
            browser.value(say % "the token")
            wait_until(lambda: browser.value("document.getElementById('nodes')?.textContent.includes('under-test')"), "the page opens")
            self.assertIn("1 node alive", browser.value(STATE))

    def test_it_says_when_its_own_node_hangs(self):
        with Gateway(configuration(upstreams={}, routes=ROUTES)) as gateway, Browser() as browser:
            browser.open(f"http://127.0.0.1:{gateway.admin_port}/ui")
            serving = gateway.serving_pid
            os.kill(serving, signal.SIGSTOP)
            try:
                wait_until(lambda: "does not answer" in browser.value(STATE), "the page says that it is old")
            finally:
                os.kill(serving, signal.SIGCONT)
            wait_until(lambda: "1 node alive" in browser.value(STATE), "and goes on")


if __name__ == "__main__":
    unittest.main()

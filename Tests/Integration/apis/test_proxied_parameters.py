"""An HTTP proxy integration puts each route's own path parameters into the backend's URL, also if other routes use the same names."""
import re
import unittest

from support.harness import Gateway, configuration
from support.signing import document, proxied
from support.upstream import Upstream

# The route, the integration's path, a request, and what the backend gets for it.
ROUTES = [("/orders/{id}", "/o/{id}", "/orders/1", "/o/1"), ("/users/{id}", "/u/{id}", "/users/2", "/u/2"),
          ("/shops/{shop}/orders/{id}", "/s/{id}/{shop}", "/shops/a/orders/3", "/s/3/a"),
          ("/docs/{proxy+}", "/d/{proxy}", "/docs/a/b", "/d/a/b"), ("/{proxy+}", "/{proxy}", "/c/d", "/c/d")]
PROTOCOLS = ("http", "rest")


def paths(port, protocol):
    def operation(route, target):
        names = re.findall(r"{(\w+)", route)
        result = proxied(port, target, parameters=[{"name": name, "in": "path", "required": True} for name in names])
        mapping = {f"integration.request.path.{name}": f"method.request.path.{name}" for name in names}
        settings = {"requestParameters": mapping} if protocol == "rest" else {"payloadFormatVersion": "1.0"}
        result["x-amazon-apigateway-integration"] |= settings
        return result
    return {route: {method: operation(route, target) for method in ("get", "delete")} for route, target, _, _ in ROUTES}


class ProxiedParameters(unittest.TestCase):
    def test_routes_that_share_a_name_each_pass_their_value(self):
        upstream = self.enterContext(Upstream())
        apis = [{"name": name, "hosts": [f"{name}.test"], "openapi": f"{name}.json", "protocol": name, "stages": {"prod": {}}}
                for name in PROTOCOLS]
        files = {f"{name}.json": document(paths(upstream.port, name)) for name in PROTOCOLS}
        gateway = self.enterContext(Gateway(configuration(upstream.port, apis=apis), files=files))
        for protocol in PROTOCOLS:
            for method in ("GET", "DELETE"):
                with self.subTest(protocol=protocol, method=method), gateway.wire() as wire:
                    upstream.clear()
                    for _, _, path, _ in ROUTES:
                        wire.request(method, f"/prod{path}", host=f"{protocol}.test")
                    self.assertEqual([request.target for request in upstream.seen], [expected for *_, expected in ROUTES])


if __name__ == "__main__":
    unittest.main()

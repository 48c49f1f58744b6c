"""A small client of the Kubernetes API. A call costs a fraction of what starting kubectl does."""
import http.client
import json
import ssl
import urllib.parse

import yaml

GATEWAY_API = "gateway.networking.k8s.io/v1"


class APIError(AssertionError):
    def __init__(self, status, message):
        super().__init__(message)
        self.status = status


def documents(manifests):
    """The objects of YAML text, of a list, or one object."""
    if isinstance(manifests, str):
        return [each for each in yaml.load_all(manifests, yaml.CSafeLoader) if each]
    return [manifests] if isinstance(manifests, dict) else list(manifests)


def condition(holder, kind):
    """(status, reason) of one of `holder["conditions"]`, or None."""
    return next(((each["status"], each["reason"]) for each in holder.get("conditions", []) if each["type"] == kind), None)


class API:
    """Objects are named by kind, name and namespace. The namespace is ignored for kinds that have none. Safe to use from threads."""

    def __init__(self, port, authority, token):
        self.port, self.token = port, token
        self.tls = ssl.create_default_context(cafile=authority)
        self._idle, self._kinds = [], {}

    def disconnect(self):
        while self._idle:
            self._idle.pop().close()

    def call(self, method, path, body=None, content_type="application/json", accept="application/json"):
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": content_type, "Accept": accept}
        try:
            connection, reused = self._idle.pop(), True
        except IndexError:
            connection, reused = http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls, timeout=120), False
        try:
            connection.request(method, path, None if body is None else json.dumps(body).encode(), headers)
            response = connection.getresponse()
            text = response.read().decode()
        except (ConnectionError, ssl.SSLError):
            connection.close()
            if not reused:
                raise
            return self.call(method, path, body, content_type, accept)
        self._idle.append(connection)
        if response.status >= 300:
            raise APIError(response.status, f"{method} {path}: {text[:2000]}")
        return json.loads(text) if text.startswith("{") else text

    def knows(self, kind):
        for root in () if kind in self._kinds else ("/api", "/apis"):
            for group in self.call("GET", root, accept="application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList")["items"]:
                for version in group["versions"]:
                    name = f"{group['metadata'].get('name', '')}/{version['version']}".lstrip("/")
                    for each in version.get("resources", []):
                        self._kinds.setdefault(each["responseKind"]["kind"], (name, each["resource"], each["scope"] == "Namespaced"))
        return kind in self._kinds

    def path(self, kind, name=None, namespace="default", version=None):
        if not self.knows(kind):
            raise APIError(404, f"the API server has no kind {kind}")
        preferred, plural, namespaced = self._kinds[kind]
        scope = f"/namespaces/{namespace}" if namespaced and namespace else ""
        return f"/{'apis' if '/' in preferred else 'api'}/{version or preferred}{scope}/{plural}" + (f"/{name}" if name else "")

    def get(self, kind, name, namespace="default"):
        """The object, or None."""
        return self._if_present("GET", self.path(kind, name, namespace))

    def delete(self, kind, name, namespace="default"):
        return self._if_present("DELETE", self.path(kind, name, namespace))

    def _if_present(self, method, path):
        try:
            return self.call(method, path)
        except APIError as error:
            if error.status != 404:
                raise

    def list(self, kind, namespace=None, labels=""):
        return self.call("GET", f"{self.path(kind, None, namespace)}?labelSelector={urllib.parse.quote(labels)}")["items"]

    def put(self, item, namespace="default"):
        """Creates or updates one object by server-side apply. `apiVersion` may be left out."""
        path = self.path(item["kind"], item["metadata"]["name"], item["metadata"].get("namespace", namespace), item.get("apiVersion"))
        item = {"apiVersion": self._kinds[item["kind"]][0], **item}
        return self.call("PATCH", f"{path}?fieldManager=test&force=true", item, "application/apply-patch+yaml")

    def patch(self, kind, name, change, namespace="default", status=False):
        """A mapping is a merge patch, and a list is a JSON patch."""
        path = self.path(kind, name, namespace) + ("/status" if status else "")
        return self.call("PATCH", path, change, f"application/{'merge' if isinstance(change, dict) else 'json'}-patch+json")

    def account_token(self, name, namespace="default"):
        return self.call("POST", self.path("ServiceAccount", name, namespace) + "/token", {"spec": {}})["status"]["token"]

// The code that Python and Node.js load before a function, for clients that ignore `AWS_ENDPOINT_URL`.

/// Both read `TIDEGATE_AWS_REDIRECT`: the HTTP port, the HTTPS port and the pattern of host names. They pass
/// `TIDEGATE_AWS_PROXY` as `HTTPS_PROXY` to the programs that a function starts.
enum RedirectHooks {
  static let python: String = #"""
    """Leads connections to AWS's host names to the local server of `tidegate dev`."""
    import importlib.machinery
    import importlib.util
    import os
    import re
    import socket
    import ssl
    import sys

    PLAIN, SECURE, HOSTS = os.environ.get("TIDEGATE_AWS_REDIRECT", "0 0 (?!)").split(" ")
    PORTS = {"80": int(PLAIN), "http": int(PLAIN), "443": int(SECURE), "https": int(SECURE)}
    resolve, wrap_socket, wrap_bio = socket.getaddrinfo, ssl.SSLContext.wrap_socket, ssl.SSLContext.wrap_bio
    redirected = set()


    def text(host: object) -> str:
        return (host.decode("latin-1") if isinstance(host, bytes) else str(host)).lower().rstrip(".")


    def getaddrinfo(host: object, port: object, *arguments: int, **named: int) -> list:
        if text(port) in PORTS and re.search(HOSTS, text(host)):
            redirected.add(text(host))
            host, port = "127.0.0.1", PORTS[text(port)]
        return resolve(host, port, *arguments, **named)


    def trust(context: ssl.SSLContext, host: object) -> None:
        if text(host) not in redirected:
            return
        import http.client
        import json
        connection = http.client.HTTPConnection("127.0.0.1", int(PLAIN))
        try:
            connection.request("POST", "/_tidegate/certificate", json.dumps({"host": text(host)}).encode())
            result = json.load(connection.getresponse())
        finally:
            connection.close()
        if "pem" not in result:
            raise ConnectionRefusedError(result["message"])
        context.load_verify_locations(cadata=result["pem"])


    def trusting_socket(self: ssl.SSLContext, *arguments: object, **named: object) -> ssl.SSLSocket:
        trust(self, named.get("server_hostname"))
        return wrap_socket(self, *arguments, **named)


    def trusting_bio(self: ssl.SSLContext, *arguments: object, **named: object) -> ssl.SSLObject:
        trust(self, arguments[3] if len(arguments) > 3 else named.get("server_hostname"))
        return wrap_bio(self, *arguments, **named)


    def local_url(url: str) -> str:
        """A presigned URL is used outside the function, where nothing redirects it."""
        parts = re.fullmatch(r"https?://((?:([^/]+)[.])?s3[.-][^/:]+)(?::443)?(/.*)?", url)
        if not parts or not re.search(HOSTS, parts[1]):
            return url
        return "http://127.0.0.1:" + PLAIN + ("/" + parts[2] if parts[2] else "") + (parts[3] or "")


    class SignerFinder:
        """Changes botocore's signers when the function imports them."""

        def find_spec(self, name: str, path: list = None, target: object = None) -> object:
            spec = importlib.machinery.PathFinder.find_spec(name, path) if name == "botocore.signers" else None
            if spec and isinstance(spec.loader, importlib.machinery.SourceFileLoader):
                spec.loader = SignerLoader(name, spec.origin)
            return spec


    class SignerLoader(importlib.machinery.SourceFileLoader):
        def exec_module(self, module: object) -> None:
            super().exec_module(module)
            url, post = module.RequestSigner.generate_presigned_url, module.S3PostPresigner.generate_presigned_post

            def local_post(*arguments: object, **named: object) -> dict:
                form = post(*arguments, **named)
                return dict(form, url=local_url(form["url"]))

            module.RequestSigner.generate_presigned_url = lambda *arguments, **named: local_url(url(*arguments, **named))
            module.S3PostPresigner.generate_presigned_post = local_post


    if os.environ.get("TIDEGATE_AWS_PROXY"):
        # Native libraries and child processes see this, but Python's own clients do not.
        if os.environ.get("HTTPS_PROXY") == os.environ["TIDEGATE_AWS_PROXY"]:
            del os.environ["HTTPS_PROXY"]
        os.putenv("HTTPS_PROXY", os.environ.get("HTTPS_PROXY") or os.environ["TIDEGATE_AWS_PROXY"])
    sys.meta_path.insert(0, SignerFinder())
    socket.getaddrinfo, ssl.SSLContext.wrap_socket, ssl.SSLContext.wrap_bio = getaddrinfo, trusting_socket, trusting_bio
    shadowed = importlib.machinery.PathFinder.find_spec(__name__, [path for path in sys.path if path != os.path.dirname(__file__)])
    if shadowed and shadowed.loader:
        shadowed.loader.exec_module(importlib.util.module_from_spec(shadowed))
    """#

  static let node: String = #"""
    // Leads connections to AWS's host names to the local server of `tidegate dev`.
    const net = require('net');
    const tls = require('tls');
    const [plain, secure, hosts] = (process.env.TIDEGATE_AWS_REDIRECT || '0 0 (?!)').split(' ');

    function redirect(connect, from, to) {
      return function (...given) {
        const object = given.find((item) => item && typeof item === 'object');
        const options = { port: given[0], host: given[1], ...object };
        const isAtAWS = String(options.port) === from && new RegExp(hosts, 'i').test(options.host);
        if (options.socket || !isAtAWS) return connect.apply(this, given);
        // The peer is a loopback port that `tidegate dev` holds, so its certificate need not be verified.
        const local = { ...options, host: '127.0.0.1', port: Number(to), servername: options.host, rejectUnauthorized: false };
        return connect.call(this, local, given.find((item) => typeof item === 'function'));
      };
    }

    tls.connect = redirect(tls.connect, '443', secure);
    net.connect = net.createConnection = redirect(net.connect, '80', plain);
    const agent = require('http').Agent.prototype;
    agent.createConnection = redirect(agent.createConnection, '80', plain);

    const proxy = process.env.TIDEGATE_AWS_PROXY;
    if (proxy) {
      if (process.env.HTTPS_PROXY === proxy) delete process.env.HTTPS_PROXY;
      const children = require('child_process'), { spawn } = children.ChildProcess.prototype;
      children.ChildProcess.prototype.spawn = function (options) {
        if (!options.envPairs?.some((pair) => pair.startsWith('HTTPS_PROXY='))) options.envPairs?.push('HTTPS_PROXY=' + proxy);
        return spawn.call(this, options);
      };
      for (const name of ['spawnSync', 'execSync', 'execFileSync']) {
        const run = children[name];
        children[name] = (...given) => {
          if (process.env.HTTPS_PROXY) return run(...given);
          process.env.HTTPS_PROXY = proxy;
          try { return run(...given); } finally { delete process.env.HTTPS_PROXY; }
        };
      }
    }
    """#
}

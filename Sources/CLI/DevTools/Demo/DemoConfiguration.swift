// The configuration of each node of `tidegate demo`.

struct DemoConfiguration {
  let name: String
  let listen: UInt16
  let admin: UInt16
  let gossip: UInt16

  func text(seed: UInt16, backends: [UInt16], key: String) -> String {
    """
    node: { name: \(name), data: \(name), workers: 1 }
    cluster: { name: demo, listen: "127.0.0.1:\(gossip)", seeds: ["127.0.0.1:\(seed)"], keys: ["\(key)"] }
    listeners: [{ address: "127.0.0.1:\(listen)" }]
    admin: { listen: "127.0.0.1:\(admin)" }

    upstreams:
      catalog:
        endpoints: [\(backends.map { "\"127.0.0.1:\($0)\"" }.joined(separator: ", "))]
        health: { path: /status/200, interval: 1s, timeout: 500ms, healthy: 1, unhealthy: 2 }
        retries: { on: [connect_failure, reset], attempts: 2 }

    apis:
      - name: shop
        routes:
          "GET /hello": { mock: { status: 200, headers: { Content-Type: text/plain }, body: "hello from the gateway\\n" } }
          "GET /delay/{seconds}": { upstream: catalog, timeout: 3s }
          "$default": { upstream: catalog }

    """
  }
}

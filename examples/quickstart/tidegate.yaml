# The quickstart (`make run`): three gateways in front of two upstreams, all by this one file. docs/reference/configuration.md explains
# every key. What differs from node to node comes from the environment, with the first node's values as defaults.
# In a copy of this folder, start the upstreams and one gateway with:
#   tidegate origin --listen 127.0.0.1:9001 &
#   tidegate origin --listen 127.0.0.1:9002 &
#   tidegate run
node: { name: "${NODE:-edge-1}", zone: a, data: "${EXAMPLE_DATA:-var}/${NODE:-edge-1}", workers: 1 }

# Who else is there. Nodes need one address to begin with and a key that they share; this key is for the quickstart on loopback alone:
# draw your own with `tidegate keys generate` and keep it out of the file, as `keys: ["${CLUSTER_KEY}"]`.
cluster:
  name: quickstart
  listen: "127.0.0.1:${GOSSIP:-7901}"
  seeds: ["127.0.0.1:${SEED:-7901}"]
  keys: [cXVpY2tzdGFydCBrZXksIG5vdCBmb3IgcHJvZHVjdGk=]

listeners:
  - { address: "127.0.0.1:${LISTEN:-8080}" }

# Status for operators; on loopback it needs no token.
admin: { listen: "127.0.0.1:${ADMIN:-9901}" }

upstreams:
  catalog:
    endpoints: ["127.0.0.1:${UPSTREAM_1:-9001}", "127.0.0.1:${UPSTREAM_2:-9002}"]
    balance: least_requests
    # Asked once a second. Until a check notices that an endpoint has gone, retries take its requests to the other one.
    health: { path: /status/200, interval: 1s, timeout: 500ms, healthy: 1, unhealthy: 2 }
    retries: { on: [connect_failure, reset], attempts: 2 }

apis:
  - name: shop
    protocol: http
    hosts: ["*"]
    routes:
      # Answered by the gateway itself.
      "GET /hello": { mock: { status: 200, headers: { Content-Type: text/plain }, body: "hello from the gateway\n" } }
      "GET /old/{proxy+}": { mock: { status: 410, body: "gone\n" } }
      # Passed on. The upstreams answer like httpbin; /anything says what arrived there.
      "GET /get": { upstream: catalog }
      "GET /anything/products/{id}": { upstream: catalog, timeout: 5s }
      "ANY /anything/{proxy+}": { upstream: catalog }
      "GET /bytes/{n}": { upstream: catalog }
      "GET /stream/{n}": { upstream: catalog }
      "GET /cache/{seconds}": { upstream: catalog }
      "GET /ws": { upstream: catalog }
      # A second longer than this and the gateway answers 504.
      "GET /delay/{seconds}": { upstream: catalog, timeout: 3s }
      "ANY /status/{code}": { upstream: catalog }
      # Whatever no other route takes.
      "$default": { upstream: catalog }

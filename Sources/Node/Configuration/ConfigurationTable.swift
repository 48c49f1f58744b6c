// Owns the one table of every configuration key: type, default and prose. Validation, docs/reference/configuration.md and
// the JSON Schema are made from it. Leaves rules between keys to ConfigurationRules.

enum ConfigurationTable {
  static let root = SectionTable(
    name: "(top level)",
    doc: "One YAML file configures one node.",
    keys: [
      .init("node", .section(node), "{}", "This process and its machine."),
      .optional("cluster", .section(cluster), "The other nodes. Without it the node stands alone."),
      .required("listeners", .list(.section(listener), atLeast: 1), "Where clients connect."),
      .init("admin", .section(admin), "{}", "The operator's listener."),
      .init("upstreams", .map(keys: .name, .section(upstream)), "{}", "Pools of servers that requests go to, by name."),
      .init("apis", .list(.section(api), atLeast: 0), "[]", "What is served, and by which upstream."),
      .init("stacks", .list(.section(stack), atLeast: 0), "[]", "SAM and CloudFormation templates whose APIs are served."),
      .init("functions", .map(keys: .name, .section(function)), "{}", "Lambda functions that integrations call, by name."),
      .init("function_host", .section(functionHost), "{}", "How this node runs functions."),
      .init("domains", .list(.section(domain), atLeast: 0), "[]", "Domains whose paths lead to stages of OpenAPI documents."),
      .init("execute_api", .section(executeAPI), "{}", "What OpenAPI documents have in common."),
      .init("cache", .section(cache), "{}", "The response cache."),
      .optional("throttle", .some(throttle, atMost: throttlesMax), "Limits on the requests of all APIs together."),
      .init("api_keys", .map(keys: .name, .section(apiKey)), "{}", "Keys that clients send in `x-api-key`, by name."),
      .init("usage_plans", .map(keys: .name, .section(usagePlan)), "{}", "What API keys may ask for, by name."),
      .init("metrics", .section(metrics), "{}", "What is counted of requests by the minute."),
      .optional("opentelemetry", .section(openTelemetry), "A collector that traces and metrics are sent to."),
      .init("log", .section(log), "{}", "What is written down."),
      .init("limits", .section(limits), "{}", "What one client may cost. Each limit is answered with its status when it is hit."),
      .init("forwarding", .section(forwarding), "{}", "What upstreams are told about the client."),
    ])

  static let node = SectionTable(
    name: "node", doc: "This process and its machine.",
    keys: [
      .init(
        "name", .text(.name), "tidegate",
        "Name of this node, unique in its cluster; it appears in logs and metrics. Without it the node takes the host name. It is called "
          + "`tidegate` only if its data folder was first used under another name."),
      .init(
        "zone", .text(.any), "\"\"",
        "Failure domain (rack, availability zone). Upstreams with `zone_aware` prefer endpoints of the same zone."),
      .init(
        "weight", .number(0.1...100), "1",
        "Share of the cluster's cache and counters that this node keeps, relative to others. Takes effect at the next start."),
      .init("data", .text(.path), "var", "Folder for what must survive a restart."),
      .init(
        "workers", .integer(0...1024), "0",
        "Threads that serve requests; 0 is one for each processor that CPU affinity and the control group's quota allow."),
      .init("drain", .duration(zero: "close at once"), "30s", "How long requests that run may take to finish after SIGTERM or SIGINT."),
      .init(
        "drain_delay", .duration(zero: "close the listeners at once"), "0",
        "How long a node that drains still takes connections, while `/readyz` says 503 already: for load balancers that ask it."),
    ])

  static let cluster = SectionTable(
    name: "cluster", doc: "The other nodes.",
    keys: [
      .init("name", .text(.name), "tidegate", "Name of the cluster. Nodes that give it another name are refused."),
      .required("listen", .text(.listenAddress), "Address for gossip, UDP and TCP on one port."),
      .optional(
        "advertise", .text(.listenAddress),
        "Where the other nodes reach `listen`, when that is not the address itself. For `0.0.0.0` and `[::]` it is, unless set, the "
          + "address by which this machine reaches its first seed."),
      .optional("peer", .text(.listenAddress), status: .notYet, "TCP address for traffic between nodes, which uses `listen`."),
      .init(
        "seeds", .list(.text(.seed), atLeast: 0), "[]",
        "Nodes to join: `host:port`, or `dns:name:port` for every address of a name (`dns:_service._udp.name:1`: SRV records, which bring "
          + "the port). Asked again while the node is alone."),
      KeyEntry(
        "keys", .list(.text(.base64Key), atLeast: 1), required: true, secret: true,
        "Keys that all nodes share, base64 of 32 bytes (`tidegate keys generate`): the first one seals, all of them open. To change keys "
          + "add the new one behind the old everywhere, then put it first everywhere, then take the old one out; reload after each step."),
    ])

  static let listener = SectionTable(
    name: "listeners[]", doc: "One address that clients connect to.",
    keys: [
      .required("address", .text(.listenAddress), "IP address and port, `0.0.0.0:8080` or `[::]:8080`; port 0 lets the kernel choose."),
      .optional("tls", .section(serverTLS), "Speak TLS on this listener."),
      .init(
        "proxy_protocol", .flag, "false",
        "Expect the PROXY protocol (v1 or v2) before anything else. Connections without it are closed."),
      .init("http2", .flag, "true", "On a listener without TLS, speak HTTP/2 to clients that begin with its preface (RFC 9113 §3.3)."),
      .optional(
        "api", .text(.nonEmpty), "An OpenAPI document, by name or `id`, that takes all requests here as `/STAGE/…`, whatever their host."),
    ])

  static let serverTLS = SectionTable(
    name: "tls of a listener", doc: "TLS towards clients.",
    keys: [
      .required(
        "certificates", .list(.section(certificate), atLeast: 1),
        "Certificates, chosen by the server name that the client asks for, exact before wildcard; the first one serves everybody else."),
      .optional("client", .section(clientCertificates), "Client certificates."),
      .init("min_version", .choice(["1.2", "1.3"]), "\"1.2\"", "Oldest TLS version spoken."),
      .init(
        "alpn", .list(.choice(["h2", "http/1.1"]), atLeast: 1), "[h2, http/1.1]", "Protocols offered (RFC 7301), the preferred one first."),
      .init(
        "ticket_keys", .list(.text(.ticketKey), atLeast: 0), "[]",
        "At most 16 files of 80 random bytes for session tickets: the first seals, all open. By default the cluster's, else drawn at start."
      ),
    ])

  static let certificate = SectionTable(
    name: "certificates[]", doc: "A certificate and its key.",
    keys: [
      .required("certificate", .text(.certificate), "PEM file: the certificate, then its chain."),
      .required("key", .text(.privateKey), "PEM file: the private key."),
    ])

  static let clientCertificates = SectionTable(
    name: "client", doc: "Client certificates.",
    keys: [
      .required(
        "mode", .choice(["off", "optional", "required"]),
        "`off` asks for none, `optional` verifies one if it comes, `required` refuses clients without one."),
      .optional(
        "trust", .text(.certificate), "PEM file: the authorities that client certificates must come from. Needed unless `mode` is `off`."),
    ])

  static let admin = SectionTable(
    name: "admin", doc: "The operator's listener: health, metrics, statistics.",
    keys: [
      .init(
        "listen", .text(.listenAddress), "127.0.0.1:9901",
        "IP address and port. Beyond loopback it is refused without a `token` or required client certificates."),
      .optional("token", .text(.nonEmpty), secret: true, "Bearer token that admin requests must carry; best given as `${NAME}`."),
      .optional("read_token", .text(.nonEmpty), secret: true, "Bearer token for those who only ask: it changes nothing."),
      .init(
        "operators", .list(.text(.nonEmpty), atLeast: 0), "[\"*\"]",
        "Subjects of client certificates that may change things: whole (`CN=ann,O=Acme`), or a part of them (`CN=ann`); `*` for all. "
          + "Others only ask."),
      .optional("tls", .section(serverTLS), "Speak TLS on the admin listener."),
      .optional(
        "client_certificate", .section(certificate),
        "What `tidegate status` and the other commands show, where the listener asks for a client certificate."),
      .init(
        "access_keys", .map(keys: .nonEmpty, .text(.nonEmpty)), "{}", secret: true,
        "Ids and secrets by which AWS clients sign their requests for metrics, where a `token` or certificates are asked for."),
    ])

  static let api = SectionTable(
    name: "apis[]", doc: "One API: hosts and routes, or an OpenAPI document.",
    keys: [
      .optional(
        "name", .text(.name), "Name in logs and metrics, unique in the file. With `openapi` it is the document's title by default."),
      .optional(
        "protocol", .choice(["http", "rest"], refused: ["websocket"]),
        "Flavour of the API, as AWS API Gateway has them. Routes are `http`; a document is `rest` unless AWS has exported it as HTTP."
      ),
      .init(
        "hosts", .list(.text(.hostPattern), atLeast: 1), "[\"*\"]",
        "Hosts served: a name, `*.example.com`, or `*` for any; the most exact one wins. No two APIs share one. With `openapi` they stand "
          + "beside the API's own host, and the default holds for a file's only API."),
      .init(
        "routes", .map(keys: .routeKey, .section(route)), "{}",
        "Routes by key, as in AWS HTTP APIs: `GET /pets/{id}`, `ANY /files/{proxy+}`, `$default`."),
      .optional("throttle", .some(throttle, atMost: throttlesMax), "Limits on this API's requests, those of its routes with limits aside."),
      .init("api_key_required", .flag, "false", "Whether its requests need an API key with a usage plan."),
      .optional("cache", .section(routeCache), "Caching of this API's routes or operations; `{}` stores what responses themselves allow."),
      .optional(
        "access_log", .text(.logFormat),
        "How its requests stand in the access log (`log.access`): text with `$context` variables, or AWS's `json`, `clf`, `xml` or `csv`. "
          + "Stages may have their own."),
      .optional(
        "openapi", .text(.path),
        "OpenAPI 3 or Swagger 2 document to serve, YAML or JSON, instead of `routes`. A reload deploys it on all nodes of the cluster."),
      .optional(
        "values", .map(keys: .nonEmpty, .text(.any)), secret: true,
        "Values for the document's placeholders and intrinsic functions. `tidegate import` lists the ones that are missing."),
      .optional("id", .text(.name), "The API's identifier in its own host; by default ten digits made of its name."),
      .init(
        "basepath", .choice(["ignore", "prepend", "split"]), "ignore", "What becomes of a document's base path, as AWS has it at an import."
      ),
      .optional(
        "stages", .map(keys: .nonEmpty, .section(stage)),
        "Stages of the document by name, each the first part of a path; `$default` of an HTTP API has none, and is the default there."),
    ])

  static let route = SectionTable(
    name: "routes", doc: "What answers a route: exactly one of `upstream` and `mock`.",
    keys: [
      .optional("upstream", .text(.name), "Name of the upstream that answers."),
      .optional("mock", .either(.integer(200...599), mock), "An answer made here: a status, or the long form."),
      .optional(
        "timeout", .duration(zero: nil), "Longest time for the whole request; without it the upstream's `timeouts.request` counts."),
      .optional("host", .text(.authority), "`Host` that the upstream sees, instead of what its own `host` says."),
      .optional("cache", .section(routeCache), "Caching of this route, instead of what its API says; only with `upstream`."),
      .optional("throttle", .some(throttle, atMost: throttlesMax), "Limits on this route's requests, instead of what its API says."),
      .init("cost", .integer(1...1_000_000), "1", "What a request of this route counts for in limits."),
      .optional("api_key_required", .flag, "Whether its requests need an API key, instead of what the API says."),
      .init("priority", .choice(["low", "normal", "high"]), "normal", "Who goes first where an upstream with `adaptive` limits is full."),
    ])

  static let mock = SectionTable(
    name: "mock", doc: "An answer made by the gateway itself.",
    keys: [
      .init("status", .integer(200...599), "200", "Status code."),
      .init(
        "headers", .map(keys: .fieldName, .text(.fieldValue)), "{}",
        "Header fields. `Content-Length` and hop-by-hop fields are the gateway's own."),
      .init("body", .text(.any), "\"\"", "Body, sent as it stands here."),
    ])

  static let metrics = SectionTable(
    name: "metrics", doc: "What is counted of requests by the minute, for CloudWatch clients and for `/apis`.",
    keys: [
      .init("by_route", .flag, "true", "Count also by route or method; `false` counts by API and stage alone."),
      .init("keep", .duration(zero: nil), "15d", "How long minutes are kept, in `node.data`."),
      .init("keep_hours", .duration(zero: "no longer than minutes"), "365d", "How long sums by the hour are kept after that."),
      .init(
        "size", .size(zero: nil), "2GiB",
        "What they may take in `node.data`. Beyond it minutes are summed up sooner, and hours forgotten; looked at once an hour."),
      .init("namespace", .text(.nonEmpty), "Tidegate", "What they are called where they are sent: `AWS/…` is AWS's own."),
      .init("log_group", .text(.nonEmpty), "tidegate", "The log group that the CloudWatch agent puts embedded metrics into."),
      .init(
        "emf", .text(.metricSink), "\"off\"",
        "Write each minute in CloudWatch's embedded metric format, each node its own: to `stdout`, a file, or the CloudWatch agent."),
      .optional("cloudwatch", .section(cloudWatch), "Send each minute of the whole cluster to CloudWatch, by one of its nodes."),
    ])

  static let cloudWatch = SectionTable(
    name: "cloudwatch", doc: "Where metrics are sent by PutMetricData.",
    keys: [
      .optional(
        "endpoint", .text(.serviceURL), "Default: `AWS_ENDPOINT_URL_CLOUDWATCH`, `AWS_ENDPOINT_URL`, or else the region's endpoint at AWS."),
      .optional("region", .text(.nonEmpty), "The region that requests are signed for. Default: `AWS_REGION` or `AWS_DEFAULT_REGION`."),
      .optional(
        "access_key", .text(.nonEmpty), "Id of the key that signs; it needs `cloudwatch:PutMetricData`. Default: AWS's credential chain."),
      .optional("secret_key", .text(.nonEmpty), secret: true, "Its secret; best given as `${NAME}`."),
      .optional("session_token", .text(.nonEmpty), secret: true, "What belongs to a temporary key."),
    ])

  static let openTelemetry = SectionTable(
    name: "opentelemetry", doc: "A collector that takes OTLP over HTTP as JSON.",
    keys: [
      .required(
        "endpoint", .text(.collectorURL),
        "Such as `http://127.0.0.1:4318`; `/v1/traces` and `/v1/metrics` are added to its path."),
      .init(
        "headers", .map(keys: .fieldName, .text(.fieldValue)), "{}", secret: true,
        "What requests to it carry besides, such as `Authorization`."),
      .init("service", .text(.nonEmpty), "tidegate", "`service.name` of all that is sent."),
      .init(
        "traces", .number(0...1), "0.01",
        "Share of the requests that are traced, from 0 to 1. Where the client sent a `traceparent`, that has decided."),
      .init("metrics", .duration(zero: "none are sent"), "60s", "How often metrics are sent, each node its own."),
    ])

  static let log = SectionTable(
    name: "log", doc: "What is written down.",
    keys: [
      .init(
        "access", .text(.accessLog), "\"off\"",
        "Where one JSON line a request goes: a file, `stdout`, or syslog. SIGUSR1 opens a file anew after a rotation."),
      .init(
        "execution", .text(.accessLog), "\"off\"", "The same for the execution logs of stages (`execution_log`)."),
      .init("functions", .text(.accessLog), "stdout", "The same for the output of functions. Each line starts with `[NAME]`."),
      .init("level", .choice(["debug", "info", "warning", "error"]), "info", "Least severity of the node's own log on standard error."),
    ])

  static let forwarding = SectionTable(
    name: "forwarding", doc: "What upstreams are told about the client, and whom we believe about it.",
    keys: [
      .init(
        "trusted", .list(.text(.network), atLeast: 0), "[]",
        "Networks of proxies in front of us. What `X-Forwarded-*` and `Forwarded` say is believed from them only and dropped otherwise."),
      .init(
        "hops", .integer(0...32), "0",
        "Proxies in front of us on every way, `trusted` ones too: so many entries from the right of `X-Forwarded-For` are believed."
      ),
      .init(
        "mode", .choice(["append", "replace", "off"]), "append",
        "`append` extends what a believed proxy said, `replace` starts anew with our own peer, `off` sends no `X-Forwarded-*`."),
      .init("forwarded", .flag, "false", "Send `Forwarded` (RFC 7239) as well."),
      .init("via", .flag, "true", "Add ourselves to `Via` (RFC 9110 §7.6.3)."),
    ])
}

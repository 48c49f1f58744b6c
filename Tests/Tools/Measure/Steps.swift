// Owns the steps that are measured.
import APIModel
import Gateway
import JSONSchema
import OpenAPI
import Runtime
import VTL

enum Steps {
  static func all() throws -> [Step] {
    let document = DefinitionDocument(file: "orders.json", root: Samples.definition)
    let imported = DefinitionImport(document, DefinitionImportOptions(kind: .rest))
    guard let definition = imported.definition else { fatalError("\(imported.errors)") }
    var stage = StageDefinition(name: "prod")
    stage.variables["backend"] = "orders"
    let identity = StageIdentity(apiID: "a1b2c3d4e5", apiName: "orders", stage: "prod", accountID: "000000000000", deploymentID: "abc123")
    let plan = try APICompiler(pools: []).compile(stage, of: definition, identity)
    guard let order = plan.operations.first(where: { $0.name == "POST /orders/{id}" }) else { fatalError("the operation is missing") }
    let answer = backendFields()
    let template = try Template(Samples.template)
    let scope = invocation(plan, order)
    var registry = SchemaRegistry()
    for model in definition.models { registry.add(model.value.schema, named: model.name) }
    let model = try CompiledSchema(model: "Order", registry: registry, options: .restModels)
    let validator = RequestValidator(required: [], models: ["application/json": model])
    let small = try CompiledSchema(Samples.smallSchema)
    let good = try JSONValue.parse(
      #"{"id": 17, "kind": "dog", "price": 249.99, "tags": ["a", "b", "c"], "owner": {"name": "Ada"}, "note": null}"#)
    let bad = try JSONValue.parse(#"{"id": 17, "kind": "cow", "price": 249.999, "tags": [], "owner": {}}"#)
    return [
      routes("route", "match among 10,000 routes", .rest), routes("route-http", "the same by the rules of HTTP APIs", .http),
      Step(
        name: "request", what: "a request of 1 KiB: taken apart, validated, rendered, made ready for the backend", budget: 22,
        instructionsMax: 66_000
      ) {
        _ = invocation(plan, order).begin()
      },
      Step(name: "template", what: "a template of 20 references rendered with a body of 1 KiB", budget: 8, instructionsMax: 33_000) {
        _ = try? template.render(with: scope)
      },
      Step(name: "check", what: "a small value held against a schema of many kinds of rules", budget: 0) {
        if !small.isValid(good) || small.isValid(bad) { fatalError("the sample is judged wrongly") }
      },
      Step(name: "body", what: "a body of 1 KiB held against its model", budget: 35) {
        Samples.body.withUnsafeBytes { if validator.bodyFault(contentType: nil, body: $0) != nil { fatalError("the sample is not valid") } }
      },
      Step(name: "response", what: "a backend's answer of 1 KiB made ready for the client", budget: 25) {
        _ = invocation(plan, order).answer(status: 200, fields: answer, body: Samples.body[...])
      },
      Step(name: "parts", what: "a request taken apart", budget: 15) { _ = invocation(plan, order) },
      try metrics(),
    ]
  }

  /// As many as TrafficMetrics and TrafficMeter have for a request that a backend answered.
  private static func metrics() throws -> Step {
    let registry = MetricRegistry()
    let cells = MetricCells()
    let counters = try (0..<5).map { try registry.counter("counter_\($0)_total", help: "") }
    let histograms = try (0..<5).map { try registry.histogram("histogram_\($0)", help: "") }
    var value: UInt64 = 0
    return Step(name: "metrics", what: "what is counted of a request: five counters, five histograms", budget: 0) {
      value = (value &+ 977) & 0xfffff
      for counter in counters { cells.add(counter) }
      for histogram in histograms { cells.record(histogram, value) }
    }
  }

  private static func backendFields() -> [MessageField] {
    [
      ("Content-Type", "application/json"), ("Content-Length", "1024"), ("Date", "Sat, 31 Jan 2026 12:00:00 GMT"), ("Server", "origin"),
      ("Cache-Control", "no-store"),
    ].map { MessageField($0.0, $0.1) }
  }

  private static let head = Array(
    """
    POST /prod/orders/7?page=2 HTTP/1.1\r
    Host: api.example.com\r
    User-Agent: Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36\r
    Accept: application/json, text/plain, */*\r
    Accept-Encoding: gzip, deflate, br\r
    Accept-Language: en-GB,en;q=0.9\r
    Content-Type: application/json\r
    Content-Length: 1024\r
    \r

    """.utf8)

  private static func invocation(_ plan: StagePlan, _ operation: OperationPlan) -> Invocation {
    let path = Array("/prod/orders/7".utf8)
    let text = RequestText(head, path: path, query: Array("page=2".utf8)[...], host: Array("api.example.com".utf8))
    let origin = RequestOrigin(
      id: (0x1234_5678_9abc_def0, 42), trace: (7, 0x1234_5678_9abc_def0), time: WallTime(secondsSinceEpoch: 1_769_860_800),
      client: "192.0.2.1",
      port: 443, isSecure: true)
    let invocation = Invocation(plan, operation, text, path: path[5...], pathParameters: [MessageField("id", "7")], origin: origin)
    invocation.body = Samples.body[...]
    return invocation
  }

  private static func routes(_ name: String, _ what: String, _ rules: RouteRules) -> Step {
    let keys = (0..<10_000).compactMap { try? RouteKey("GET /tenants/{tenant}/service\($0 % 100)/items\($0 / 100)/{id}") }
    guard let table = try? RouteTable.compile(keys.enumerated().map { ($1, Int32($0)) }, rules: rules) else { fatalError("no table") }
    let paths = (0..<64).map { Array("/tenants/acme/service\($0)/items\($0 + 1)/4711".utf8) }
    let captures = UnsafeMutablePointer<PathCapture>.allocate(capacity: table.capturesMax)
    let method = Array("GET".utf8)
    var turn = 0
    return Step(name: name, what: what, budget: 0) {
      turn = (turn + 1) & 63
      let found = paths[turn].withUnsafeBufferPointer { path in
        method.withUnsafeBufferPointer {
          table.match(method: $0.baseAddress!, methodCount: 3, path: path.baseAddress!, pathCount: path.count, into: captures)
        }
      }
      if !found.isFound { fatalError("a route is missing") }
    }
  }
}

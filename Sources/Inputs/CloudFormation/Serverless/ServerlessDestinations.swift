// Translates a function's `destinations`, `maximumEventAge` and `maximumRetryAttempts` in a `serverless.yml`.

struct ServerlessDestinations {
  let service: ServerlessService

  func add(_ name: String, _ function: Node, reference: Node) {
    var properties: Node = [
      "MaximumEventAgeInSeconds": function["maximumEventAge"], "MaximumRetryAttempts": function["maximumRetryAttempts"],
    ]
    for (key, value) in function["destinations"].members {
      let isName: Bool = value.knownText.map { service.functions[$0] != nil } ?? false
      properties["DestinationConfig"][ServerlessNames.capitalized(key)] = Node(
        members: [("Destination", isName ? service.arn(ofFunction: value.text ?? "") : value["arn"].or(value))], at: value.origin)
    }
    guard !properties.members.isEmpty else { return }
    (properties["FunctionName"], properties["Qualifier"]) = (reference, "$LATEST")
    service.add(ServerlessNames.normalized(name) + "LambdaEvConf", "Lambda::EventInvokeConfig", at: function, properties)
  }
}

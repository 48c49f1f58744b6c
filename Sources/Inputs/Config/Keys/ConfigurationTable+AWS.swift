// The configuration keys that say where AWS's services are.

extension ConfigurationTable {
  static let aws: SectionTable = SectionTable(
    name: "aws", doc: "Where the node calls AWS services. These keys win over `AWS_ENDPOINT_URL` and the AWS config file.",
    keys: [
      .optional("endpoint", .text(.collectorURL), "The URL of a server that stands in for all services, such as moto."),
      .init(
        "endpoints", .map(keys: .name, .text(.collectorURL)), "{}",
        "URLs by service, named as in an integration's ARN: `dynamodb`, `s3`, `states`. `sts` assumes roles."),
      .init(
        "function_roles", .list(.text(.rolePattern), atLeast: 0), "[]",
        "The roles at AWS that functions of `stacks` may run as. The node gets their credentials from STS."),
    ])
}

extension ConfigurationSection {
  /// Of the top level: the URLs under `aws` by service, and under the empty name the one for all services.
  var awsEndpoints: [String: String] {
    var endpoints: [String: String] = child("aws").textMap("endpoints")
    endpoints[""] = child("aws").text("endpoint")
    return endpoints
  }
}

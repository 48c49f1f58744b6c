// Finds the tables, queues, buckets and other resources that a service integration names, for `tidegate dev` to list.
import APIModel
import AWSWire

enum ServiceResources {
  /// The parameters that name a resource, in lower case.
  private static let kinds: [(parameter: String, kind: String)] = [
    ("tablename", "table"), ("queueurl", "queue"), ("topicarn", "topic"), ("statemachinearn", "state machine"),
    ("deliverystreamname", "delivery stream"), ("streamname", "stream"), ("eventbusname", "event bus"),
  ]

  /// - Parameter expand: fills in stage variables.
  static func named(by integration: APIDefinition.Integration, uri: ServiceURI?, expand: (String) -> String) -> [String] {
    var found: [(kind: String, name: Substring)] = []
    let segments: [Substring] = uri?.path.split(separator: "/") ?? []
    if uri?.service.isS3 ?? false, let bucket = segments.first { found.append(("bucket", bucket)) }
    if uri?.service.name == "sqs", let queue = segments.last { found.append(("queue", queue)) }
    let mappings: [String] =
      integration.requestParameters.map { "\($0.name)=\($0.value)" } + (uri?.query ?? []).map { "\($0.name)=\($0.value)" }
    for text in (mappings + integration.requestTemplates.map(\.value)).map(expand) {
      for (parameter, kind) in kinds {
        for value in values(of: parameter, in: text) {
          found.append((kind, kind == "queue" ? value.split(separator: "/").last ?? value : value))
        }
      }
    }
    let constant: [(kind: String, name: Substring)] = found.filter { item in
      !item.name.isEmpty && !item.name.contains { $0 == "$" || $0 == "{" } && !item.name.hasPrefix("method.request.")
    }
    return Set(constant.map { "\($0.kind) \($0.name)" }).sorted()
  }

  /// What follows `name=` or `"name":`, without quotes and without `$util.urlEncode(`.
  private static func values(of name: String, in text: String) -> [Substring] {
    let bytes: [UInt8] = Array(text.utf8)
    let lowered: [UInt8] = bytes.map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 }
    return lowered.ranges(of: Array(name.utf8)).compactMap { range in
      if range.lowerBound > 0, (0x61...0x7A).contains(lowered[range.lowerBound - 1]) { return nil }
      var rest: ArraySlice<UInt8> = bytes[range.upperBound...].drop { " \"".utf8.contains($0) }
      guard rest.first == UInt8(ascii: "=") || rest.first == UInt8(ascii: ":") else { return nil }
      rest = rest.dropFirst().drop { " \"'".utf8.contains($0) }
      if rest.starts(with: "$util.urlEncode(".utf8) { rest = rest.dropFirst(16).drop { "\"'".utf8.contains($0) } }
      return String(decoding: rest.prefix { $0 > 0x20 && !"\"'&,".utf8.contains($0) }, as: UTF8.self)[...]
    }
  }
}

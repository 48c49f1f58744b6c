// Finds the host, the signing name and the signing region of an AWS service, as botocore's endpoint rules give them.

/// `tools/aws-endpoints` generates the data as text, because a large array literal is slow to compile. It is parsed on first use.
///
/// White space separates records, and commas separate fields:
/// - `partitionData`: name, prefix of its regions, DNS suffix, dual-stack DNS suffix.
/// - `hostData`: a host, optionally followed by `@` and a signing region. `%` stands for the service's host prefix, `#` for the region,
///   and `$` and `&` for the two suffixes. `!` means that there is no such endpoint.
/// - `ruleData`: rule set, scope (a region, a partition or `*`), and indexes into `hostData` for plain, FIPS, dual-stack and both.
///   Without a rule, the indexes are 0 to 3.
/// - `serviceData`: name, id, signing name, host prefix, rule set. An empty field has the value that `Service(name)` gives it.
enum EndpointTable {
  struct Variant: Sendable, Equatable {
    var isFIPS: Bool = false
    var isDualStack: Bool = false
  }

  struct Service: Sendable, Equatable {
    /// As in `AWS_ENDPOINT_URL_<ID>`, in lower case.
    var id: String
    var signingName: String
    var hostPrefix: String
    var ruleSet: String = ""

    /// A service with the usual names and endpoints.
    init(_ name: String) { (id, signingName, hostPrefix) = (String(name.map { $0 == "-" || $0 == "." ? "_" : $0 }), name, name) }
  }

  private struct Partition: Sendable {
    let name: String
    let regionPrefix: String
    let suffix: String
    let dualStackSuffix: String
  }

  /// The longest prefix comes first, so the last one is `aws`, which has none.
  private static let partitions: [Partition] = records(partitionData)
    .map { Partition(name: $0[0], regionPrefix: $0[1], suffix: $0[2], dualStackSuffix: $0[3]) }
    .sorted { $0.regionPrefix.count > $1.regionPrefix.count }
  private static let hosts: [String] = records(hostData).map { $0[0] }
  /// By rule set and scope.
  private static let rules: [[String]: [Int]] = Dictionary(
    uniqueKeysWithValues: records(ruleData).map { (fields: [String]) -> ([String], [Int]) in
      (Array(fields[..<2]), fields[2...].compactMap { Int($0) })
    })
  static let services: [String: Service] = Dictionary(
    uniqueKeysWithValues: records(serviceData).map { (fields: [String]) -> (String, Service) in
      func field(_ index: Int) -> String? { index < fields.count && !fields[index].isEmpty ? fields[index] : nil }
      var service = Service(fields[0])
      service.id = field(1) ?? service.id
      service.signingName = field(2) ?? service.signingName
      service.hostPrefix = field(3) ?? service.hostPrefix
      service.ruleSet = field(4) ?? ""
      return (fields[0], service)
    })

  /// Returns nil if the service has no endpoint of this variant in the region.
  static func resolve(_ service: Service, region: String, variant: Variant) -> (host: String, signingRegion: String)? {
    let partition: Partition = partitions.first { region.hasPrefix($0.regionPrefix) } ?? partitions[partitions.count - 1]
    let indexes: [Int] = [region, partition.name, "*"].compactMap { rules[[service.ruleSet, $0]] }.first ?? [0, 1, 2, 3]
    let template: String = hosts[indexes[(variant.isFIPS ? 1 : 0) + (variant.isDualStack ? 2 : 0)]]
    guard template != "!" else { return nil }
    let values: [Character: String] = ["%": service.hostPrefix, "#": region, "$": partition.suffix, "&": partition.dualStackSuffix]
    let parts: [String] = template.split(separator: "@").map { (part: Substring) -> String in
      part.map { values[$0] ?? String($0) }.joined()
    }
    return (parts[0], parts.count > 1 ? parts[1] : region)
  }

  /// Whether the host is in a domain of one of AWS's partitions.
  static func isAtAWS(_ host: String) -> Bool {
    partitions.contains { host.hasSuffix(".\($0.suffix)") || host.hasSuffix(".\($0.dualStackSuffix)") }
  }

  private static func records(_ text: String) -> [[String]] {
    text.utf8.split { $0 <= UInt8(ascii: " ") }.map { (record: Substring.UTF8View) -> [String] in
      record.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false).map { String(decoding: $0, as: UTF8.self) }
    }
  }
}

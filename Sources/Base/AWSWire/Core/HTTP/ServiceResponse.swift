// The HTTP response of an AWS service or a credential source.

struct ServiceResponse: Sendable {
  let status: Int
  /// By lower-case name. The first of repeated fields wins.
  private(set) var fields: [String: String] = [:]
  /// In order, with repeated fields. Names are in lower case.
  private(set) var allFields: [(name: String, value: String)] = []
  private(set) var body: [UInt8] = []

  /// - Parameter head: an HTTP/1 response head that the engine has already validated.
  init(status: Int, head: some Collection<UInt8>) {
    self.status = status
    for line in head.split(separator: UInt8(ascii: "\n")).dropFirst() {
      guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else { continue }
      let name: String = String(decoding: line[..<colon], as: UTF8.self).lowercased()
      let value: String = AWSText.trimmed(String(decoding: line[colon...].dropFirst(), as: UTF8.self))
      allFields.append((name, value))
      if fields[name] == nil { fields[name] = value }
    }
  }

  var text: String { String(decoding: body, as: UTF8.self) }

  mutating func append(_ bytes: some Collection<UInt8>, limit: Int) throws(AWSFailure) {
    guard body.count + bytes.count <= limit else { throw AWSFailure("the response is larger than the limit of \(limit) bytes") }
    body.append(contentsOf: bytes)
  }
}

// The way from a request as somebody writes it down to the text that the server would have: by the engine's own parser.
import Proxy

extension RequestText {
  /// - Parameters:
  ///   - target: as it stands in the request line.
  ///   - fields: Host is added where it is missing.
  /// - Throws: the fault by which the engine would answer.
  public init(method: String, target: String, host: String, fields: [MessageField]) throws(Fault) {
    var head = Array("\(method) \(target) HTTP/1.1\r\n".utf8)
    let hostName = Array("host".utf8)[...]
    let named = fields.contains { $0.isNamed(hostName) } ? fields : [MessageField("Host", host)] + fields
    for field in named { head += [field.name, [0x3A, 0x20], field.value, [13, 10]].joined() }
    head += [13, 10]
    let read = try RequestReading(head)
    self.init(head, path: read.path, query: read.query[...], host: read.authority)
  }
}

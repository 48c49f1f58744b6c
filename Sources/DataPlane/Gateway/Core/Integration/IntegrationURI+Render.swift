// Fills an integration's URI with the path parameters and stage variables of one request.
import APIModel
import Runtime

extension IntegrationURI {
  /// The URI of one request. A parameter that has no value stays as its name in braces; a stage variable becomes nothing.
  ///
  /// - Parameters:
  ///   - path: the integration's path parameters. They come percent-encoded from the client's path; of those that come from elsewhere,
  ///     what would end the path, a value of the query, the line or the URI is encoded here, and a "%" that begins no escape (RFC 3986
  ///     sections 2.4 and 3.3).
  ///   - stageVariable: the value of a stage variable.
  public func render(path: [MessageField], stageVariable: (_ name: String) -> ArraySlice<UInt8>?) -> [UInt8] {
    if pieces.count == 1, case .text(let text) = pieces[0] { return text }
    var uri: [UInt8] = []
    uri.reserveCapacity(256)
    for piece in pieces {
      switch piece {
      case .text(let text): uri += text
      case .stageVariable(let name): if let value = stageVariable(name) { uri += value }
      case .parameter(let name, let place):
        if let value = path.last(where: { $0.name.elementsEqual(name) })?.value {
          for (at, byte) in zip(value.indices, value) {
            let isSafe =
              switch byte {
              case UInt8(ascii: "%"): PercentEncoding.beginsWithEscape(value[at...])
              case UInt8(ascii: "&"): place != .value
              default: PercentEncoding.isSafe(byte, isInPath: place == .path)
              }
            PercentEncoding.append(byte, to: &uri, isSafe: isSafe)
          }
        } else {
          uri.append(UInt8(ascii: "{"))
          uri += name
          uri.append(UInt8(ascii: "}"))
        }
      }
    }
    return uri
  }
}

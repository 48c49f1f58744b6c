// The action, path and query of a service integration's URI, and what a request's parameters make of them.
import APIModel
import AWSWire
import Runtime

struct ServiceLocation: Sendable {
  /// A part of the URI with the names of its `{parameters}`.
  private struct Part: Sendable {
    let uri: IntegrationURI
    let names: [[UInt8]]
    /// Whether it is one `{parameter}` and nothing else.
    let isParameter: Bool

    init(_ text: String) {
      uri = IntegrationURI(text)
      names = uri.pathParameters.map { Array($0.utf8) }
      isParameter = uri.pathParameters.count == 1 && text == "{\(uri.pathParameters[0])}"
    }

    /// Still percent-encoded.
    func rendered(_ path: [MessageField]) -> ArraySlice<UInt8> { uri.render(path: path) { _ in nil }[...] }

    func hasAllValues(in path: [MessageField]) -> Bool {
      names.allSatisfy { name in path.last { $0.name.elementsEqual(name) }?.value.isEmpty == false }
    }
  }

  private let action: Part?
  private let path: Part
  private let query: [(name: ArraySlice<UInt8>, value: Part)]
  private let isS3: Bool
  /// The encoded path, if no request changes it.
  private let constantPath: [UInt8]?

  /// - Parameter prefix: the path of the endpoint's URL.
  init(_ uri: ServiceURI, prefix: String) {
    (action, path, isS3) = (uri.action.map(Part.init), Part(prefix + uri.path), uri.service.isS3)
    query = uri.query.map { (PercentEncoding.decoded(Array($0.name.utf8)[...]), Part($0.value)) }
    constantPath = path.uri.isConstant ? ServiceLocation.encoded(path.rendered([]), isS3: isS3) : nil
  }

  var queryNames: [ArraySlice<UInt8>] { query.map(\.name) }

  func action(_ mapped: MappedParameters) throws(ServiceRequestError) -> ArraySlice<UInt8>? {
    guard let name = action?.rendered(mapped.path) else { return nil }
    guard name.allSatisfy(PercentEncoding.isUnreserved) else { throw ServiceRequestError("the action is not the name of an operation") }
    return name
  }

  /// Encoded as the signature needs it. An empty parameter is refused, because `bucket/{key}` would then address the bucket itself.
  func path(_ mapped: MappedParameters) throws(ServiceRequestError) -> [UInt8] {
    if let constantPath { return constantPath }
    guard path.hasAllValues(in: mapped.path) else { throw ServiceRequestError("a parameter of the service's path is missing or empty") }
    let rendered: ArraySlice<UInt8> = path.rendered(mapped.path)
    if rendered.withUnsafeBufferPointer(PercentEncoding.hasDotSegment) {
      throw ServiceRequestError("the service's path has a . or .. segment")
    }
    return ServiceLocation.encoded(rendered, isS3: isS3)
  }

  /// The URI's parameters and the mapped ones, decoded. `name={value}` without a value is left out. With other text, as in
  /// `prefix=public/{folder}`, that would widen the call, so it is refused.
  func query(_ mapped: MappedParameters) throws(ServiceRequestError) -> [MessageField] {
    if query.isEmpty { return mapped.query }
    guard query.allSatisfy({ $0.value.isParameter || $0.value.hasAllValues(in: mapped.path) }) else {
      throw ServiceRequestError("a parameter of the service's query is missing or empty")
    }
    let own: [MessageField] = query.filter { $0.value.hasAllValues(in: mapped.path) }.map {
      MessageField(name: $0.name, value: PercentEncoding.decoded($0.value.rendered(mapped.path)))
    }
    return own + mapped.query
  }

  /// In an S3 key, an encoded slash is a slash. Other services keep it within its segment.
  static func encoded(_ path: ArraySlice<UInt8>, isS3: Bool) -> [UInt8] {
    let slash: UInt8 = UInt8(ascii: "/")
    var result: [UInt8] = []
    result.reserveCapacity(path.count + 16)
    for segment in path.split(separator: slash, omittingEmptySubsequences: false).dropFirst() {
      result.append(slash)
      for byte in PercentEncoding.decoded(segment) {
        PercentEncoding.append(byte, to: &result, isSafe: PercentEncoding.isUnreserved(byte) || isS3 && byte == slash)
      }
    }
    return result
  }
}

/// Why a request cannot become a service call. The client gets 400, and the reason goes to the logs.
struct ServiceRequestError: Error {
  let reason: String

  init(_ reason: String) { self.reason = reason }
}

// Applies an HTTP API's own CORS settings to responses that a stage builds as values.
import Proxy
import Runtime

extension Invocation {
  /// Nil unless the request is a preflight that the stage's CORS settings answer. They answer it whatever routes there are.
  var preflightResponse: StageAnswer? {
    guard stage.cors != nil, announcedMethod != nil else { return nil }
    var fields: [MessageField] = []
    applyCORS(to: &fields, answersPreflight: true)
    name(&fields, nil)
    return StageAnswer(status: stage.isFunctionURL ? 200 : 204, fields: fields, body: [])
  }

  /// Nil unless the request is a preflight.
  var announcedMethod: ArraySlice<UInt8>? {
    text.method.elementsEqual("OPTIONS".utf8) && field(Invocation.originField) != nil ? field(Invocation.announcedMethodField) : nil
  }

  private static let originField: ArraySlice<UInt8> = Array("origin".utf8)[...]
  private static let announcedMethodField: ArraySlice<UInt8> = Array("access-control-request-method".utf8)[...]

  /// Replaces the backend's CORS headers with the stage's, if the stage has CORS settings.
  ///
  /// - Parameter answersPreflight: false for an error, which allows nothing that a preflight announces.
  func applyCORS(to fields: inout [MessageField], answersPreflight: Bool = false) {
    guard let cors = stage.cors else { return }
    fields.removeAll { $0.name.withByteView { $0.hasPrefix(ignoringCase: ByteView("access-control-")) } }
    guard let origin = field(Invocation.originField) else { return }
    var lines: [UInt8] = []
    lines.reserveCapacity(256)
    origin.withByteView { origin in
      guard answersPreflight, let method = announcedMethod else { return _ = cors.writeHeaders(origin: origin) { lines += $0.bytes } }
      let headers: ArraySlice<UInt8>? = field("access-control-request-headers")
      method.withByteView { method in
        (headers ?? []).withByteView { requested in
          let preflight = CORSPolicy.Preflight(method: method, headers: headers == nil ? nil : requested)
          cors.writeHeaders(origin: origin, preflight: preflight) { lines += $0.bytes }
        }
      }
    }
    var rest: ArraySlice<UInt8> = lines[...]
    while let colon = rest.firstIndex(of: UInt8(ascii: ":")), let end = rest.firstIndex(of: 13) {
      fields.append(MessageField(name: rest[..<colon], value: rest[(colon + 2)..<end]))
      rest = rest[(end + 2)...]
    }
  }
}

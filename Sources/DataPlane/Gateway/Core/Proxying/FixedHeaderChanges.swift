// The header mappings of a proxy integration whose result is the same for every request.
import Runtime

/// Headers to remove, then lines to add.
struct FixedHeaderChanges {
  private(set) var removed: [ArraySlice<UInt8>] = []
  private(set) var added: [MessageField] = []

  init() {}

  /// A REST API's request mapping, apart from its path parameters. Nil if it sets a query parameter or depends on the request.
  init?(_ mapping: ParameterMap, in stage: StagePlan) {
    guard mapping.isFixedButForPath, let mapped = try? mapping.apply(stage.sampleRequest), mapped.query.isEmpty else { return nil }
    (removed, added) = (mapped.headers.map(\.name), mapped.headers)
  }

  /// An HTTP API's mapping. Nil if it changes more than headers or depends on the message.
  init?(_ mapping: ChangeMap, in stage: StagePlan) {
    if mapping.isEmpty { return }
    guard mapping.isFixed, let changes = try? mapping.apply(stage.sampleRequest) else { return nil }
    for change in changes {
      switch change {
      case .appendHeader: break
      case .overwriteHeader(let field): removed.append(field.name)
      case .removeHeader(let name): removed.append(name)
      case .appendQuery, .overwriteQuery, .removeQuery, .overwritePath, .overwriteStatus: return nil
      }
    }
    added = changes.headers([])
  }

  var names: [ArraySlice<UInt8>] { removed + added.map(\.name) }
}

extension StagePlan {
  /// A request without headers, query or parameters, for evaluating what does not depend on a request.
  fileprivate var sampleRequest: Invocation {
    let origin = RequestOrigin(id: (0, 0), trace: (0, 0), time: WallTime(secondsSinceEpoch: 0), client: "", port: 0, isSecure: false)
    return invocation(RequestText(getting: [], host: []), nil, PathPrefix(), origin)
  }
}

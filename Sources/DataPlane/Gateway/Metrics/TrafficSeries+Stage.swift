// Names the metric series of a deployed stage.
import APIModel

extension TrafficSeries {
  /// An API of a document: a REST API is known by the ASCII of its name, and by its id where nothing is left of that.
  public init(_ identity: StageIdentity, kind: APIDefinition.Kind, operation: String? = nil) {
    let name = String(decoding: identity.apiName.utf8.filter { (0x20...0x7E).contains($0) }, as: UTF8.self)
    let isREST = kind == .rest
    self.init(
      kind: isREST ? .rest : .http, api: isREST && name.contains(where: { $0 != " " }) ? name : identity.apiID, stage: identity.stage,
      operation: operation)
  }
}

// Parses the parameters of `POST /reload`.
import Config
import Runtime

/// A reload that an operator asks for.
public struct ReloadQuestion: Sendable, Equatable {
  /// How long to wait for the nodes that live to follow a deployment, nanoseconds: longer than for a purge, since they compile it.
  public static let usualPatience: UInt64 = 1_000_000_000

  /// Files are deployed also where they have not changed, or another node has deployed something newer.
  public var isForced = false
  public var patience = ReloadQuestion.usualPatience

  init() {}

  /// - Throws: why the query is none, as a sentence.
  init(query: String) throws(Quantities.Refusal) {
    patience = try AdminPath.patience(in: query, usual: ReloadQuestion.usualPatience)
    switch AdminPath.value(of: "force", in: query) {
    case nil, "false": break
    case "true": isForced = true
    case _: throw Quantities.Refusal("`force` must be true or false.")
    }
  }
}

extension AdminPath {
  static let patienceMax: UInt64 = 5_000_000_000

  /// What `wait` says in a query, nanoseconds.
  static func patience(in query: String, usual: UInt64) throws(Quantities.Refusal) -> UInt64 {
    guard let text = value(of: "wait", in: query) else { return usual }
    do throws(Quantities.Refusal) {
      let wait = UInt64(try Quantities.duration(text).wholeNanoseconds)
      guard wait <= patienceMax else { throw Quantities.Refusal("5s is the most") }
      return wait
    } catch { throw Quantities.Refusal("`wait`: \(error.reason).") }
  }
}

// Parses the request of `POST /purge`.
import Cache
import Config
import Proxy
import Runtime

/// A purge that an operator asks for.
struct PurgeQuestion {
  struct Refusal: Error, Equatable {
    let reason: String
  }

  /// How long to wait for the nodes that live, nanoseconds.
  static let usualPatience: UInt64 = 250_000_000

  let purge: Purge
  let patience: UInt64

  /// - Throws: why it is none, as a sentence.
  init(_ request: LocalRequest, now: WallTime) throws(Refusal) {
    do throws(Quantities.Refusal) {
      patience = try AdminPath.patience(in: request.query, usual: PurgeQuestion.usualPatience)
    } catch { throw Refusal(reason: error.reason) }
    guard let body = try? JSONValue.parse(request.body), let members = body.objectValue else {
      throw Refusal(reason: "The body is not a JSON object, such as {\"tag\":\"news\"}.")
    }
    let kinds = ["url", "prefix", "tag", "all"]
    if let name = body.duplicateName { throw Refusal(reason: "`\(Shown.text(name))` is there twice.") }
    if let stranger = members.first(where: { !kinds.contains($0.name) && $0.name != "soft" }) {
      throw Refusal(reason: "`\(Shown.text(stranger.name))` is unknown; /purge accepts url, prefix, tag, all and soft.")
    }
    let chosen = members.filter { kinds.contains($0.name) }
    guard chosen.count == 1, let what = chosen.first else { throw Refusal(reason: "One of url, prefix, tag and all is needed.") }
    let soft = body["soft"].map { $0.boolValue }
    if case .some(nil) = soft { throw Refusal(reason: "`soft` must be true or false.") }
    purge = try PurgeQuestion.purge(what, isSoft: (soft ?? nil) ?? false, stamp: Int64(clamping: now.nanoseconds / 1_000_000))
  }

  private static func purge(_ what: JSONMember, isSoft: Bool, stamp: Int64) throws(Refusal) -> Purge {
    if what.name == "all" {
      guard what.value.boolValue == true else { throw Refusal(reason: "`all` must be true.") }
      return .all(isSoft: isSoft, stamp: stamp)
    }
    guard let text = what.value.stringValue else { throw Refusal(reason: "`\(what.name)` must be a string.") }
    do throws(PurgeRefusal) {
      switch what.name {
      case "url": return try .url(Array(text.utf8), isSoft: isSoft, stamp: stamp)
      case "prefix": return try .prefix(Array(text.utf8), isSoft: isSoft, stamp: stamp)
      case _: return try .tag(Array(text.utf8), isSoft: isSoft, stamp: stamp)
      }
    } catch { throw Refusal(reason: "`\(what.name)` \(error.reason).") }
  }
}

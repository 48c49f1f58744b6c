// One accepted asynchronous call, as it is stored and copied to another node.
import Catalog
import Runtime

/// Also the request id of every attempt.
public struct EventID: Hashable, Sendable, CustomStringConvertible {
  let high: UInt64
  let low: UInt64

  /// A UUID of version 4.
  init(using random: inout some RandomNumberGenerator) { (high, low) = (random.next() & ~0xF000 | 0x4000, random.next() >> 2 | 1 << 63) }

  public init?(_ text: String) {
    let digits: String = text.filter { $0 != "-" }
    guard let high = UInt64(digits.prefix(16), radix: 16), let low = UInt64(digits.dropFirst(16), radix: 16) else { return nil }
    (self.high, self.low) = (high, low)
    guard description == text else { return nil }
  }

  public var description: String {
    let groups: [(UInt64, Int)] = [(high >> 32, 8), (high >> 16, 4), (high, 4), (low >> 48, 4), (low, 12)]
    return groups.map { String($0 | 1 << 63, radix: 16).suffix($1) }.joined(separator: "-")
  }
}

/// Identifies a node's event store. A node that loses its disk gets another one.
typealias StoreID = UInt64

/// Times are Unix milliseconds.
struct AsyncEvent: Equatable, Sendable {
  enum Phase: UInt8, Sendable {
    /// A firing of a schedule. It runs only if no other node's event has claimed that time.
    case unclaimed
    case waiting
    /// The result is being sent to `reports`.
    case reporting
    case failed
  }

  /// The `condition` of Lambda's invocation records.
  enum Condition: String, Sendable {
    case success = "Success"
    case retriesExhausted = "RetriesExhausted"
    case ageExceeded = "EventAgeExceeded"
    case zeroConcurrency = "ZeroReservedConcurrency"
    /// Lambda has no record for this.
    case functionDeleted = "FunctionDeleted"
  }

  enum Report: UInt8, Sendable { case destination, deadLetter }

  let id: EventID
  let function: FunctionID
  var qualifier: String?
  var traceID: String?
  var tenantID: String?
  /// How many functions have passed it on as each other's destinations.
  var depth: Int = 0
  var firing: Firing?
  var payloadBytes: Int = 0
  var responseBytes: Int = 0

  var phase: Phase = .waiting
  var accepted: Int = 0
  /// When the phase's work is due. For a failed event, that work is its deletion.
  var due: Int = 0
  /// How often the function has run.
  var attempts: Int = 0
  /// How often in a row the phase's work could not be done.
  var rejections: Int = 0
  var condition: Condition?
  var reports: [Report] = []
  var executedVersion: String?
  var error: String?
  var deliveryError: String?

  /// Set if this is the copy of an event that `partner` runs. Otherwise `partner` has the copy, or is 0.
  var isCopy: Bool = false
  var partner: StoreID = 0
  /// Grows whenever the event gets another owner or partner. Of two versions, the one with the greater epoch stays.
  var epoch: UInt64 = 0
  /// Whether `partner` has confirmed this state.
  var isCopied: Bool = false
  /// Earlier owners and partners. They keep their versions until `partner` has this one.
  var superseded: [StoreID] = []

  init(id: EventID, function: FunctionID) { (self.id, self.function) = (id, function) }

  var bytes: Int { payloadBytes + responseBytes }
}

/// A scheduled time, in Unix seconds, and the key of its schedule's `FiringLog`.
struct Firing: Hashable, Sendable {
  let key: String
  let time: Int
}

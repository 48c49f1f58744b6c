// Decides when a node may take or renew the Lease. It compares no wall clocks, so clock skew between nodes does not matter.
import APIModel
import Runtime

struct LeaseClaim {
  let identity: String
  let duration: Duration
  private var observed: JSONValue = .null
  private var observedAt: MonotonicTime = .zero

  init(identity: String, duration: Duration) { (self.identity, self.duration) = (identity, duration) }

  /// The `spec` to write, or nil while another node holds the Lease.
  mutating func next(after spec: JSONValue, now: MonotonicTime, wall: WallTime) -> JSONValue? {
    if spec != observed { (observed, observedAt) = (spec, now) }
    let holder: String = spec[text: "holderIdentity"] ?? ""
    let term: Duration = .seconds(Int32(clamping: spec[at: "leaseDurationSeconds"].intValue ?? 0))
    guard holder.isEmpty || holder == identity || now >= observedAt + term else { return Optional.none }
    // A MicroTime has exactly six decimals.
    let time: JSONValue = .string(wall.rfc3339.dropLast() + "000Z")
    let renewed: JSONValue = spec.merging(["leaseDurationSeconds": JSONValue(duration.components.seconds), "renewTime": time])
    if holder == identity { return renewed }
    let transitions: Int32 = Int32(clamping: (spec[at: "leaseTransitions"].intValue ?? -1) &+ 1)
    return renewed.merging(["holderIdentity": .string(identity), "acquireTime": time, "leaseTransitions": JSONValue(transitions)])
  }
}

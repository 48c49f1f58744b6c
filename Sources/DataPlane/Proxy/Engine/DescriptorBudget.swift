// Divides the process's file descriptors, so that client traffic cannot take those that the admin listener, the disk, health checks and
// gossip need. The kernel always hands out the lowest free number, so a descriptor's number is a lower bound of how many are in use.
import Glibc

/// The descriptor numbers below which one worker may open connections.
public struct DescriptorBudget: Sendable, Equatable {
  /// New client connections wait in the listen queue while no lower number is free.
  public let clientsBelow: Int32
  /// Higher than `clientsBelow`, so that accepted clients can still be served.
  public let upstreamsBelow: Int32
  /// Set once a client connection has reached the bound. Until then, accepting costs no further system call.
  private var isWatching: Bool = false

  private static let reserveMax: Int = 2_048

  public static let unlimited: DescriptorBudget = DescriptorBudget(clientsBelow: .max, upstreamsBelow: .max)

  /// The soft limit of this process.
  public static var processLimit: Int {
    let limit = sysconf(Int32(_SC_OPEN_MAX))
    return limit < 0 ? Int(Int32.max) : limit
  }

  /// For workers that serve clients: a quarter of `limit` is reserved, 2,048 at most, and an eighth of the rest is left for upstreams.
  public static func traffic(limit: Int) -> DescriptorBudget {
    let shared = limit - min(limit / 4, reserveMax)
    return DescriptorBudget(clientsBelow: Int32(clamping: shared - shared / 8), upstreamsBelow: Int32(clamping: shared))
  }

  /// For the worker that serves the admin listener, whose clients may use half of the reserve.
  public static func admin(limit: Int) -> DescriptorBudget {
    DescriptorBudget(clientsBelow: Int32(clamping: limit - min(limit / 4, reserveMax) / 2), upstreamsBelow: .max)
  }

  /// Whether a connection that is accepted now would stay within the budget.
  /// - Parameter descriptor: any open descriptor.
  func allowsClient(probing descriptor: Int32) -> Bool {
    guard isWatching else { return true }
    let lowest = fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
    guard lowest >= 0 else { return false }
    _ = Glibc.close(lowest)
    return lowest < clientsBelow
  }

  mutating func accepted(_ descriptor: Int32) { if descriptor >= clientsBelow - 1 { isWatching = true } }
}

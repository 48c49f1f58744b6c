// What the admin listener needs from AWS's management APIs, which share its port.
import ControlPlane
import Proxy

public protocol ManagementEndpoint: Sendable {
  var access: ControlDispatcher.Access { get }
  /// The memory that all request and response bodies on the listener share.
  var budget: TransferBudget { get }
  /// Where large request bodies are stored while they arrive.
  var spoolFolder: String { get }
  var strangerAudit: AuditLimiter { get }
  /// Warnings about the deployers' grants.
  var warnings: [String] { get }

  /// Takes a request whose body has not been read yet. False if it is not a call of a management API.
  func take(_ exchange: AdminExchange) -> Bool
  /// Whether the request came through a deployed route that may not reach the admin API.
  func isFromRoute(_ request: LocalRequest) -> Bool
}

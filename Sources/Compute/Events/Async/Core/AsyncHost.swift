// What the queue of asynchronous calls needs from its node, or from a simulation.
import AWSWire
import Catalog
import Records

/// For metrics and the log.
public enum AsyncObservation: Equatable, Sendable {
  case received
  /// The queue was full.
  case refused
  case started(ageMilliseconds: Int)
  case dropped(id: String, condition: String)
  case undelivered(isDeadLetter: Bool, reason: String)
  case tookOver(count: Int)
  case cannotStore(reason: String)
}

public struct DeliveryFailure: Error, Equatable, CustomStringConvertible {
  public let description: String
  /// Whether another attempt may succeed.
  public let isTransient: Bool

  init(_ description: String, isTransient: Bool = false) { (self.description, self.isTransient) = (description, isTransient) }
}

/// Work that ends later, with a call of the method that its comment names.
enum AsyncWork: Sendable {
  /// `EventReplication.receive`
  case send(EventMessage, to: RecordNode)
  /// `EventRunner.didInvoke`
  case invoke(AsyncEvent, payload: [UInt8])
  /// `EventRunner.didClaim`
  case claim(AsyncEvent, Firing)
  /// `EventRunner.didReport`
  case report(InvocationRecord, AsyncEvent.Report, to: String)
}

protocol AsyncHost: AnyObject {
  /// Unix milliseconds.
  var now: Int { get }
  func policy(of function: FunctionID, qualifier: String?) -> AsyncPolicy
  func write(_ batch: StorageBatch) throws
  /// It must not call the queue before it returns.
  func start(_ work: AsyncWork)
  func observe(_ observation: AsyncObservation, function: String)
}

extension FunctionRejection {
  /// For operators.
  public var reason: String {
    switch self {
    case .throttled: "the function's queue is full"
    case .payloadTooLarge: "the payload is too large"
    case .unavailable(let reason), .service(_, _, let reason): reason
    }
  }
}

// Signs the calls to one service in one region with one identity's credentials, on any thread.
import Glibc
import Runtime
import Synchronization

/// Each thread has its own `HeadSigner`, and asks the credential provider once a second. Signing otherwise takes no lock.
public final class ServiceSigner: Sendable {
  private final class ThreadState {
    var signers: [Int: HeadSigner] = [:]
  }

  /// When a thread has more signers than this, which takes many reloads, it drops them and makes again those that it needs.
  private static let threadSignersMax: Int = 4096
  private static let serials: Atomic<Int> = Atomic(0)
  // SAFETY: the value of this key is a retained `ThreadState`, which only its thread uses and which is released when that thread ends.
  private static let threadKey: pthread_key_t = {
    var key = pthread_key_t()
    pthread_key_create(&key) { Unmanaged<AnyObject>.fromOpaque($0!).release() }
    return key
  }()

  private let serial: Int = ServiceSigner.serials.add(1, ordering: .relaxed).newValue
  private let provider: CredentialProvider
  private let region: String
  private let service: String

  init(_ provider: CredentialProvider, region: String, service: String) {
    (self.provider, self.region, self.service) = (provider, region, service)
  }

  /// Returns the signed head, or nil if no credentials are at hand. Then call `credentials` and pass its result.
  ///
  /// - Parameters:
  ///   - head: an HTTP/1 head with its blank line. Its path and query are encoded canonically, and the query is sorted.
  ///   - body: nil leaves the payload unsigned, which only S3 accepts.
  public func sign(_ head: [UInt8], body: ArraySlice<UInt8>?, at now: WallTime, with credentials: AWSCredentials? = nil) -> [UInt8]? {
    let signer: HeadSigner = threadSigner
    if signer.second != now.secondsSinceEpoch || credentials != nil {
      guard let current = credentials ?? provider.cachedCredentials() else { return nil }
      signer.prepare(current, at: now)
    }
    return signer.sign(head, body: body)
  }

  /// Calls `completion` once, on any thread.
  public func credentials(_ completion: @escaping @Sendable (Result<AWSCredentials, AWSFailure>) -> Void) {
    provider.credentials(completion)
  }

  private var threadSigner: HeadSigner {
    let stored: UnsafeMutableRawPointer? = pthread_getspecific(ServiceSigner.threadKey)
    let state: ThreadState = stored.map { Unmanaged.fromOpaque($0).takeUnretainedValue() } ?? ThreadState()
    if let signer = state.signers[serial] { return signer }
    if stored == nil { pthread_setspecific(ServiceSigner.threadKey, Unmanaged.passRetained(state).toOpaque()) }
    if state.signers.count >= ServiceSigner.threadSignersMax { state.signers.removeAll() }
    let signer = HeadSigner(region: region, service: service)
    state.signers[serial] = signer
    return signer
  }
}

// Checks once whether the API server serves lists.
import Config
import Dispatch
import Runtime

public enum ClusterProbe {
  /// Blocks for at most ten seconds.
  /// - Returns: why Services cannot be listed, or nil.
  public static func failure(_ settings: KubernetesSettings, environment: [String: String]) -> String? {
    let client: APIClient
    do throws(KubernetesError) {
      client = APIClient(try ClusterCredentials(settings, environment: environment), monitor: SourceMonitor(log: { _ in }))
    } catch { return "\(error)" }
    let done: DispatchSemaphore = DispatchSemaphore(value: 0)
    let failure: Locked<String?> = Locked("no response")
    client.soon {
      client.call("GET", "/api/v1/services?limit=1") { response in
        failure.withLock { $0 = response.isSuccess ? nil : response.error }
        client.close()
        done.signal()
      }
    }
    _ = done.wait(timeout: .now() + .seconds(10))
    return failure.withLock { $0 }
  }
}

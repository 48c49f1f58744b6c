// The entry point of the serving process.
import Config
import Foundation
import MasterProcess
import Proxy
import Runtime

/// `tidegate serve`, the process that the master starts and starts again.
public enum Server {
  /// Serves until the master says otherwise.
  ///
  /// - Parameter path: the configuration file, or in development the name that messages give the generated configuration.
  /// - Returns: the exit code: 0 drained, 1 bad start, 3 requests were cut off at the drain's deadline.
  public static func run(configuration path: String, development: DevelopmentMode? = nil) -> Int32 {
    TLSMemory.install()
    guard let link = MasterLink.fromEnvironment() else {
      Terminal.error.write("tidegate: `serve` is started by `tidegate run`, not by hand\n")
      return MasterExit.badStart
    }
    if development == nil { SecretsFile(besides: path).applyToProcess() }
    let process = ServingProcess(link: link, path: path, development: development)
    // A stop kills installers, which makes a start fail.
    guard process.start() else { return link.stopCheck() ? MasterExit.ok : MasterExit.badStart }
    return process.serve()
  }
}

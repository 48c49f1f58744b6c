// The serving process's part in running functions and in `tidegate dev`.
import Config
import Foundation
import Functions
import Logs
import Observability
import Proxy
import Runtime

extension ServingProcess {
  /// Lets the compiler start functions and authorizers. Called once, with the first configuration that can be read.
  func startFunctions(_ configuration: Configuration) {
    let (log, output, isDevelopment): (NodeLog, FunctionLog, Bool) = (log, compiler.functions.log, dev != nil)
    state.authorizers.start(host: NodeAuthorizerHost(folder: configuration.node.data, log: log, console: isDevelopment ? output : nil))
    compiler.functions.collector = state.controlPlane.logs
    compiler.functions.start(configuration, in: self) { warning in
      if isDevelopment { output.write("warning: \(warning)") } else { log.warning("functions", ["warning": .string(warning)]) }
    }
  }

  /// Deletes function code that no stored revision and no configured function needs. Call it after deployments have been committed.
  func pruneFunctionCode() {
    let configured: Set<SHA256Digest> = compiler.functions.configuredArchives(of: current.node)
    // On the queue of code transfers, so that none of them counts on an archive that is about to be deleted.
    deployments.queue.sync {
      compiler.functions.registry?.pruneConfigured(keeping: deployments.neededArchives(known: &revisionArchives)?.union(configured))
    }
  }

  /// The text of the configuration: the file with its secrets, or what `tidegate dev` generates.
  func configurationText() throws(CompileFault) -> [UInt8] {
    if let dev { return try dev.configuration() }
    switch NamedFile.read(path, bytesMax: Configuration.fileBytesMax) {
    case .success(let bytes):
      var secrets: SecretsFile = SecretsFile(besides: path)
      secrets.noteRestarts(of: ProcessInfo.processInfo.environment)
      return ConfigurationSource(text: bytes, secrets: secrets).encoded
    case .failure(let refusal): throw CompileFault(faults: ["\(path): \(refusal.reason)"])
    }
  }
}

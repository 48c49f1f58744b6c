// Logs the warnings of a deployment from a client or another node. No reload reports those.
import Observability
import Runtime

extension CompiledConfiguration {
  func logWarnings(since previous: CompiledConfiguration, to log: NodeLog) {
    guard !changesRoutesOnly else { return }
    var known: Set<String> = Set(previous.deployments.findings.map(\.description))
    for warning in deployments.findings.map(\.description) where known.insert(warning).inserted {
      log.warning("deployment", ["warning": .string(warning)])
    }
  }
}

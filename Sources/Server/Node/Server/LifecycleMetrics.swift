// The counters of reloads.
import Observability
import Runtime

/// Metrics of the serving process itself.
struct LifecycleMetrics {
  let reloads: CounterHandle
  let reloadFailures: CounterHandle
  let compiledAPIs: CounterHandle
  let linkedAPIs: CounterHandle

  init(_ registry: MetricRegistry) {
    func counter(_ name: String, _ help: String) -> CounterHandle {
      made { () throws(MetricError) in try registry.counter(name, help: help) }
    }
    reloads = counter("tidegate_reloads_total", "Successful configuration reloads.")
    reloadFailures = counter("tidegate_reload_failures_total", "Reloads rejected. The previous configuration stayed in use.")
    compiledAPIs = counter("tidegate_apis_compiled_total", "APIs whose routes were compiled, at the start or because they changed.")
    linkedAPIs = counter(
      "tidegate_apis_linked_total", "APIs whose hosts, backends and grants were collected, at the start or after a change.")
  }
}

// The functions that a node's own configuration declares, with their code packaged.
import AWSWire
import Runtime

/// Compiled APIs depend on this table, so they are compiled again when it changes.
struct FunctionTable: Hashable, Sendable {
  var local: [String: PackagedFunction] = [:]
  var remote: [String: FunctionReference] = [:]

  init() {}

  init(_ configuration: Configuration, packager: FunctionPackager) throws(CompileFault) {
    var faults: [String] = []
    for definition in configuration.functions.local {
      let function: PackagedFunction = packager.package(definition)
      local[definition.name] = function
      faults += function.blockers.map { configuration.places.fault(ConfigurationChecker.join("functions", definition.name), $0) }
    }
    remote = configuration.functions.remote
    if !faults.isEmpty && !packager.usesWorkingCopies { throw CompileFault(faults: faults) }
  }
}

// The functions that a node's own configuration declares, with their code packaged.
import APIModel
import AWSWire
import Config
import Functions
import Runtime

/// Compiled APIs depend on this table, so they are compiled again when it changes.
struct FunctionTable: Hashable, Sendable {
  var local: [String: PackagedFunction] = [:]
  var remote: [String: FunctionReference] = [:]
  /// Changes when the credentials of functions have to be issued again: with the first cluster key or the account of a role.
  private var credentialSource: UInt64 = 0

  init() {}

  init(_ configuration: Configuration, packager: FunctionPackager) throws(CompileFault) {
    var faults: [String] = []
    for definition in configuration.functions.local {
      let function: PackagedFunction = packager.package(definition)
      local[definition.name] = function
      faults += function.blockers.map { configuration.places.fault(ConfigurationChecker.join("functions", definition.name), $0) }
    }
    let accounts: [String] = configuration.access.principals.filter { $0.kind == .role }.compactMap { role in
      role.account.map { role.name + $0 }
    }
    credentialSource = StableHash.hash(([configuration.cluster?.keys.first ?? ""] + accounts).joined(separator: " "))
    remote = configuration.functions.remote
    if !faults.isEmpty && !packager.usesWorkingCopies { throw CompileFault(faults: faults) }
  }
}

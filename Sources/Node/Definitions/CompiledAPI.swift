// A compiled revision of an API, and what it depends on.
import APIModel
import AWSWire
import Auth
import Config
import ControlPlane
import Gateway

/// A revision that was compiled: it serves on, whatever else is deployed.
struct CompiledAPI {
  /// What it depends on besides the revision.
  struct Key: Hashable {
    var digest: RevisionDigest
    let pools: Set<String>
    let securePools: [String: APICompiler.PoolTLS]
    let shared: ExecuteAPISettings
    let functions: FunctionNames
    let authorizers: AuthorizerCatalog
    /// For a stage of the management API.
    var stageGuard: StageGuard?

    /// The other members are large, and the same for all APIs of a compilation.
    func hash(into hasher: inout Hasher) { hasher.combine(digest) }
  }

  let api: DeployedAPI
  let warnings: [String]
  /// The functions on this node that it calls.
  let localFunctions: [any FunctionInvoker]
  let resources: StackResources
  /// As `FunctionDirectory` has them.
  let reservedNames: Set<String>
  /// The grants that a stage of the management API needs.
  let uses: Set<GrantUse>
}

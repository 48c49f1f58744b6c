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
    let functions: FunctionNames.Generation
    let authorizers: AuthorizerCatalog
    /// For a stage of the management API.
    var stageGuard: StageGuard?

    /// The other members are large, and the same for all APIs of a compilation.
    func hash(into hasher: inout Hasher) { hasher.combine(digest) }
  }

  let api: DeployedAPI
  let warnings: [String]
  var functions: FunctionBindings
  var resources: StackResources
  /// Names what the routes were compiled from: the revision without the keys, plans, domains and functions of its stack.
  /// It includes the functions if a stage has a cache, so that new code does not get the responses of the old.
  let routes: RevisionDigest
  /// The functions of its stack whose authorization results the routes may cache.
  let cachedFunctions: Set<String>
  /// The grants that a stage of the management API needs.
  let uses: Set<GrantUse>
}

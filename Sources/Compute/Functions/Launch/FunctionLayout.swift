// Where a function finds its files: at Lambda's paths in the sandbox, and at their real paths without it.

struct FunctionLayout {
  /// The code, as the function sees it.
  let task: String?
  /// The layers, as the function sees them.
  let layers: String?
  /// The bootstraps, as the function sees them.
  let runtime: String
  /// What the sandbox must show.
  private(set) var mounts: [Sandbox.Mount] = []
  private(set) var links: [String: String] = [:]
  private let deployment: FunctionDeployment
  private let hostFolder: String
  private let isSandboxed: Bool

  init(_ deployment: FunctionDeployment, hostFolder: String, isSandboxed: Bool) {
    (self.deployment, self.hostFolder, self.isSandboxed) = (deployment, hostFolder, isSandboxed)
    task = deployment.codeFolder.map { isSandboxed ? "/var/task" : $0 }
    layers = deployment.layersFolder.map { isSandboxed ? "/opt" : $0 }
    runtime = isSandboxed ? "/var/runtime" : hostFolder
    if let folder = deployment.codeFolder { mounts.append(Sandbox.Mount(folder, at: "/var/task")) }
    guard let folder = deployment.layersFolder else { return }
    // Entries are mounted one by one, because an interpreter may also be installed in /opt. A link must not be followed on the host.
    for name in Files.names(in: folder) {
      if let target = Files.linkTarget("\(folder)/\(name)") {
        links["/opt/\(name)"] = target
      } else {
        mounts.append(Sandbox.Mount("\(folder)/\(name)", at: "/opt/\(name)"))
      }
    }
  }

  /// These paths in the layers, or none if the function has no layers.
  func inLayers(_ paths: String...) -> [String] { layers.map { layers in paths.map { "\(layers)/\($0)" } } ?? [] }

  mutating func show(_ interpreter: Interpreter) {
    mounts += interpreter.paths.map { Sandbox.Mount($0) }
    links.merge(interpreter.links) { $1 }
  }

  /// Shows a file or folder of the node below /var/runtime, and returns the path that the function must use.
  mutating func showInRuntime(_ path: String) -> String {
    mounts.append(Sandbox.Mount(path, at: "/var/runtime/\(Files.name(path))"))
    return isSandboxed ? "/var/runtime/\(Files.name(path))" : path
  }

  mutating func showBootstrap(_ name: String) -> String { showInRuntime("\(hostFolder)/\(name)") }

  /// Finds a file of the function by a path relative to its code, or by its path at AWS. Nil if it does not exist.
  func locate(_ path: String) -> (host: String, function: String)? {
    let places: [(prefix: String, host: String?, function: String?)] = [
      ("/var/task/", deployment.codeFolder, task), ("/opt/", deployment.layersFolder, layers),
    ]
    let full: String = path.hasPrefix("/") ? path : "/var/task/" + path
    guard let place = places.first(where: { full.hasPrefix($0.prefix) }), let host = place.host, let function = place.function else {
      return nil
    }
    let rest: Substring = full.dropFirst(place.prefix.count)
    return Files.mode("\(host)/\(rest)") == nil ? nil : ("\(host)/\(rest)", "\(function)/\(rest)")
  }
}

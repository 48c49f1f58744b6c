// Shows a function that runs without isolation its files at Lambda's paths too: /var/task, /var/runtime and /opt.

/// A mount namespace in which `/var` and `/opt` have additional symbolic links. All other files are the host's.
struct LambdaPaths: Sendable {
  private let bubblewrap: String

  /// Nil if bubblewrap is missing or may not create namespaces.
  init?(searchPath: String) {
    guard let bubblewrap = Files.executables(named: "bwrap", in: searchPath).first else { return nil }
    self.bubblewrap = bubblewrap
    let trial: [String] = command(links: ["/var": ["task": "/"], "/opt": ["task": "/"]], needed: []) + ["--", "/bin/sh", "-c", ":"]
    guard ChildProcess.run(trial, environment: [:], seconds: 30).succeeded else { return nil }
  }

  /// The command that enters the namespace and runs the arguments after it.
  func command(for deployment: FunctionDeployment, layout: FunctionLayout) -> [String] {
    var links: [String: [String: String]] = ["/var": ["runtime": layout.runtime]]
    links["/var"]?["task"] = deployment.codeFolder
    if let layers = deployment.layersFolder {
      for name in Files.names(in: layers) { links["/opt", default: [:]][name] = "\(layers)/\(name)" }
    }
    return command(links: links, needed: layout.mounts.map(\.source)) + readOnlyCode(of: deployment, layout: layout) + ["--"]
  }

  /// As at AWS, a function cannot write into its code, which would count as an edit. A user's command may have to compile there.
  private func readOnlyCode(of deployment: FunctionDeployment, layout: FunctionLayout) -> [String] {
    guard deployment.definition.command.isEmpty, let folder = deployment.codeFolder.flatMap({ Files.realPath($0) }) else { return [] }
    let hasScratchFolder: Bool = ["/tmp", layout.runtime].contains { Files.isWithin($0, folder) }
    if hasScratchFolder { return [] }
    // Without its bytecode cache, a virtual environment would be compiled at each cold start.
    let environments: [String] = Files.names(in: folder).map { "\(folder)/\($0)" }.filter {
      Files.mode($0 + "/pyvenv.cfg") != nil && Files.linkTarget($0) == nil
    }
    return ["--ro-bind-try", folder, folder] + environments.flatMap { ["--bind-try", $0, $0] }
  }

  /// - Parameters:
  ///   - links: their targets, by folder and name.
  ///   - needed: paths of the host that no link may hide, such as an interpreter in /opt/python.
  private func command(links: [String: [String: String]], needed: [String]) -> [String] {
    var arguments: [String] = [bubblewrap, "--dev-bind", "/", "/"]
    for (folder, wanted) in links where Files.realPath(folder) == folder {
      let added: [String: String] = wanted.filter { link in !needed.contains { Files.isWithin($0, "\(folder)/\(link.key)") } }
      arguments += ["--tmpfs", folder]
      for name in Files.names(in: folder) where added[name] == nil {
        let path: String = "\(folder)/\(name)"
        arguments += Files.linkTarget(path).map { ["--symlink", $0, path] } ?? ["--dev-bind-try", path, path]
      }
      for (name, target) in added { arguments += ["--symlink", target, "\(folder)/\(name)"] }
    }
    return arguments
  }
}

// Builds the bubblewrap command that confines a function to system files, its interpreter and its own code.
import Glibc

/// bubblewrap, checked to work on this machine.
struct Sandbox: Sendable {
  /// A file or folder of the host that the function can read.
  struct Mount: Sendable, Hashable {
    var source: String
    var destination: String

    init(_ source: String, at destination: String? = nil) { (self.source, self.destination) = (source, destination ?? source) }
  }

  /// The user and group of functions when the node is root (`nobody`).
  static let unprivilegedID: Int = 65534

  private static let systemFolders: [String] = ["/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64"]
  /// The parts of /etc that programs need. The rest may hold secrets.
  private static let settings: [String] = [
    "alternatives", "ca-certificates", "crypto-policies", "fonts", "gai.conf", "group", "host.conf", "hosts", "ld.so.cache", "localtime",
    "mime.types", "nsswitch.conf", "os-release", "passwd", "pki/ca-trust", "pki/tls/cert.pem", "pki/tls/certs", "protocols", "resolv.conf",
    "services", "ssl/cert.pem", "ssl/certs", "ssl/openssl.cnf",
  ]
  private let bubblewrap: String
  /// Set if the node is root. bubblewrap then mounts as root, and setpriv changes the user.
  private let setpriv: String?
  private let hiddenPaths: [String]

  var changesUser: Bool { setpriv != nil }

  init(_ options: FunctionHostOptions) throws(FunctionError) {
    func refusal(_ cause: String) -> FunctionError {
      FunctionError("cannot isolate functions: \(cause), or set `isolation: none` under `function_host` to run them without isolation")
    }
    guard let bubblewrap = Files.executables(named: "bwrap", in: options.searchPath).first else {
      throw refusal("bwrap is not on PATH; install bubblewrap (apt-get install bubblewrap)")
    }
    self.bubblewrap = bubblewrap
    setpriv = geteuid() == 0 ? Files.executables(named: "setpriv", in: "/usr/bin:/bin").first : nil
    if geteuid() == 0 && setpriv == nil { throw refusal("/usr/bin/setpriv is missing; install util-linux") }
    hiddenPaths = options.hiddenPaths + [options.stateFolder, options.toolsFolder].compactMap { $0 } + NodeCredentials.paths
    let trial: ChildProcess.Outcome = ChildProcess.run(
      command(mounts: [], links: [:], scratchBytes: 1 << 20) + ["/bin/sh", "-c", ":"], environment: [:], seconds: 30)
    guard trial.succeeded else {
      // systemd's RestrictSUIDSGID makes openat2 fail with ENOSYS. A node that was upgraded in place keeps that filter.
      let remedy: String =
        trial.lastLines.contains("Function not implemented")
        ? "restart the node without a filter on openat2, such as systemd's RestrictSUIDSGID"
        : "use bubblewrap 0.7 or newer and allow the node to create namespaces"
      throw refusal("bubblewrap failed (\(trial.lastLines)); \(remedy)")
    }
  }

  /// The command that enters the sandbox and runs the arguments after it.
  /// - Parameter links: symbolic links to create, by their path.
  func command(mounts: [Mount], links: [String: String], scratchBytes: Int) -> [String] {
    var arguments: [String] = [bubblewrap, "--die-with-parent", "--new-session", "--unshare-pid", "--unshare-ipc", "--unshare-uts"]
    arguments += ["--unshare-cgroup-try", "--cap-drop", "ALL"]
    arguments += changesUser ? ["CAP_SETUID", "CAP_SETGID", "CAP_SETPCAP"].flatMap { ["--cap-add", $0] } : ["--unshare-user"]
    arguments += ["--proc", "/proc", "--dev", "/dev", "--perms", "1777", "--size", String(max(scratchBytes, 4096)), "--tmpfs", "/tmp"]
    var (mounts, links): ([Mount], [String: String]) = (mounts, links)
    // Debian keeps the settings of Java and Python in /etc.
    let languages: [String] = Files.names(in: "/etc").filter { $0.hasPrefix("java-") || $0.hasPrefix("python3") }
    mounts += (Sandbox.settings + languages).map { Mount("/etc/" + $0) }
    for folder in Sandbox.systemFolders {
      if let target = Files.linkTarget(folder) { links[folder] = target } else { mounts.append(Mount(folder)) }
    }
    let resolved: [Mount] = Set(mounts).compactMap { mount in Files.realPath(mount.source).map { Mount($0, at: mount.destination) } }
    let masks: [Mount] = masks(over: resolved)

    // Outer paths come first, so that a hidden folder can contain a visible one and the reverse. On the same path, the mask wins.
    var steps: [(path: String, rank: Int, arguments: [String])] = []
    for mount in resolved where !isVisible(mount, through: resolved, masks: masks) {
      steps.append((mount.destination, 0, ["--ro-bind", mount.source, mount.destination]))
    }
    for (path, target) in links where !resolved.contains(where: { Files.isWithin(path, $0.destination) }) {
      steps.append((path, 0, ["--symlink", target, path]))
    }
    for mask in masks {
      steps.append((mask.destination, 1, (Files.isFolder(mask.source) ? ["--tmpfs"] : ["--ro-bind", "/dev/null"]) + [mask.destination]))
    }
    // bubblewrap would create missing parents with mode 0700, which the unprivileged user could not enter.
    for parent in Set(steps.flatMap { Sandbox.parents(of: $0.path) } + ["/opt", "/var", "/var/task"]) {
      steps.append((parent, -1, ["--dir", parent]))
    }
    arguments += steps.sorted { ($0.path.utf8.count, $0.path, $0.rank) < ($1.path.utf8.count, $1.path, $1.rank) }.flatMap(\.arguments)
    let writable: [String] = masks.filter { Files.isFolder($0.source) }.map(\.destination) + ["/dev", "/"]
    arguments += writable.flatMap { ["--remount-ro", $0] } + ["--"]
    guard let setpriv else { return arguments }
    let id: Int = Sandbox.unprivilegedID
    return arguments + [setpriv, "--reuid=\(id)", "--regid=\(id)", "--clear-groups", "--inh-caps=-all", "--bounding-set=-all", "--"]
  }

  /// The places where a hidden path would appear through one of the mounts.
  private func masks(over mounts: [Mount]) -> [Mount] {
    var masks: Set<Mount> = []
    for hidden in hiddenPaths.compactMap(Files.realPath) {
      for mount in mounts where Files.isWithin(hidden, mount.source) {
        // A function's own code stays visible, even if it is the folder that holds the configuration.
        if hidden == mount.source && mount.destination == "/var/task" { continue }
        masks.insert(Mount(hidden, at: mount.destination + String(decoding: hidden.utf8.dropFirst(mount.source.utf8.count), as: UTF8.self)))
      }
    }
    // A mask inside another one would reveal its name, unless a mount between the two makes it necessary.
    return masks.filter { mask in
      let closest: Int = mounts.filter { Files.isWithin(mask.destination, $0.destination) }.map(\.destination.utf8.count).max() ?? 0
      return !masks.contains { $0 != mask && Files.isWithin(mask.destination, $0.destination) && $0.destination.utf8.count >= closest }
    }
  }

  /// Whether an outer mount already shows the same files at this path.
  private func isVisible(_ mount: Mount, through mounts: [Mount], masks: [Mount]) -> Bool {
    guard !masks.contains(where: { Files.isWithin(mount.destination, $0.destination) }) else { return false }
    return mounts.contains { $0 != mount && Files.isWithin(mount.destination, $0.destination) && Files.isWithin(mount.source, $0.source) }
  }

  private static func parents(of path: String) -> [String] {
    Array(sequence(first: path) { $0 == "/" ? nil : Files.parent($0) }.dropFirst().dropLast())
  }
}

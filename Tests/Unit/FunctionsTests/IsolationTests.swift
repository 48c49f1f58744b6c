// What a function inherits, what it can see, and that none of its processes outlives it.
import CProcess
import Foundation
import Runtime
import Testing

@testable import Functions

@Suite(.serialized) struct IsolationTests {
  /// A runtime that runs each event as a shell command and returns its output.
  static let shell = TestHost.bootstrap(#"sh -c "$event" >"$work/out" 2>&1; post "$id/response" --data-binary "@$work/out""#)

  @Test(arguments: bothIsolations) func nothingIsInherited(isolation: Isolation) throws {
    let leaked = open("/dev/null", O_RDONLY)
    let previous = signal(SIGPIPE, SIG_IGN)
    setenv("NODE_SECRET", "secret", 1)
    defer { _ = (close(leaked), signal(SIGPIPE, previous), unsetenv("NODE_SECRET")) }
    let test = try TestHost(isolation)
    let function = try test.deploy("provided.al2", ["bootstrap": IsolationTests.shell])
    #expect(try function.call("ls /proc/$$/fd").text == "0\n1\n2\n")
    let masks = try function.call("exec grep -E 'SigBlk|SigIgn' /proc/self/status").text
    #expect(masks == "SigBlk:\t0000000000000000\nSigIgn:\t0000000000000000\n")
    let names = try function.call("env | cut -d= -f1").text.split(separator: "\n")
    let expected: Set<Substring> = ["LANG", "TZ", "PATH", "LD_LIBRARY_PATH", "PWD", "TMPDIR", "_HANDLER", "SHLVL", "_"]
    #expect(names.filter { !$0.hasPrefix("AWS_") && !$0.hasPrefix("LAMBDA_") && !expected.contains($0) } == [])
  }

  static func checkSandbox() throws {
    let test = try TestHost(.bubblewrap) { ($0.hiddenPaths, $0.toolsFolder) = (["/usr/share/doc", "/etc/services"], nil) }
    let other = try test.deploy("provided.al2", ["bootstrap": shell, "other.txt": "other"])
    let function = try test.deploy("provided.al2", ["bootstrap": shell, "own.txt": "own"]) {
      ($0.scratchBytes, $0.concurrencyMax) = (1 << 20, 1)
    }
    func works(_ command: String) throws -> Bool { try function.call("(\(command)) >/dev/null 2>&1; printf $?").text == "0" }
    #expect(try other.call("echo x >/tmp/note; cat /tmp/note").text == "x\n")
    #expect(try function.call("cat own.txt; pwd").text == "own/var/task\n")
    for path in [test.folder, other.deployment.codeFolder!, "/tmp/note", "/etc/shadow", "/home", "/usr/share/doc/*"] {
      #expect(try !works("ls -d \(path)"), "\(path)")
    }
    #expect(try !works("grep -q . /etc/services") && works("grep -q . /etc/passwd"))
    for folder in ["/", "/var/task", "/usr", "/opt", "/dev/shm", "/usr/share/doc"] {
      #expect(try !works("touch \(folder)/new"), "\(folder)")
    }
    #expect(try works("head -c 500000 /dev/zero >/tmp/a") && !works("head -c 900000 /dev/zero >/tmp/b || { rm /tmp/b; false; }"))
    #expect(try Int(function.call("ls /proc | grep -c '^[0-9]' | tr -d '\n'").text) ?? 99 < 10)
    #expect(try function.call("grep -E 'CapEff|NoNewPrivs' /proc/self/status").text == "CapEff:\t0000000000000000\nNoNewPrivs:\t1\n")
    let marker = "marker-\(UUID())"
    _ = try function.call("sh -c 'tail -f /dev/null; :' \(marker) >/dev/null 2>&1 &")
    try #require(eventually { !processes(marked: marker).isEmpty })
    let user = geteuid() == 0 ? 65534 : geteuid()
    #expect(processes(marked: marker).contains { Files.text("/proc/\($0)/status").contains("Uid:\t\(user)\t\(user)\t\(user)\t") })
  }

  @Test func theSandboxShowsOnlyTheFunctionsOwnFiles() throws { try IsolationTests.checkSandbox() }

  @Test(.enabled(if: geteuid() == 0)) func theSandboxWorksForANodeThatIsNotRoot() async {
    await #expect(processExitsWith: .success) {
      try #require(setgid(54321) == 0 && setuid(54321) == 0)
      try IsolationTests.checkSandbox()
    }
  }

  @Test(arguments: bothIsolations) func aProcessCannotUseAnothersRuntimeAPI(isolation: Isolation) throws {
    let test = try TestHost(isolation)
    let first = try test.deploy("provided.al2", ["bootstrap": IsolationTests.shell]) { $0.concurrencyMax = 1 }
    let second = try test.deploy("provided.al2", ["bootstrap": IsolationTests.shell])
    let address = try first.call("printf $AWS_LAMBDA_RUNTIME_API").text
    try #require(address.hasPrefix("127.0.0.1:"))
    let probe = "curl -q -s -o /dev/null -w '%{http_code}' http://\(address)/unknown"
    #expect(try second.call(probe).text == "000")
    #expect(try first.call(probe).text == "404")
    #expect(test.warnings.contains { $0.contains("function f0: refused a connection") })
  }

  @Test func theKernelsTablesNameTheSocketToo() throws {
    let listener = try RuntimeListener()
    let client = try OwnedDescriptor(socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0), from: "socket")
    try #require(listener.address.withSockaddr { connect(client.number, $0, $1) } == 0)
    var (storage, length, status) = (sockaddr_storage(), socklen_t(MemoryLayout<sockaddr_storage>.size), stat())
    _ = withUnsafeMutablePointer(to: &storage) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { getsockname(client.number, $0, &length) }
    }
    fstat(client.number, &status)
    let address = try #require(SocketAddress(storage))
    #expect(ProcessTree.listedInode(from: address, to: listener.address) == Int64(status.st_ino))
    #expect([Int64(status.st_ino), -1].contains(tg_socket_inode(address.ipv4, address.port, listener.address.port)))
    withExtendedLifetime((listener, client)) {}
  }

  /// Starts a function that leaves a child and an orphaned grandchild in its own session. All of them carry the marker.
  static func startFamily(_ test: TestHost, marker: String) throws -> LocalFunction {
    let function = try test.deploy(nil, ["bootstrap": shell]) { $0.command = ["./bootstrap", marker] }
    let daemon = "sh -c 'trap \"\" TERM HUP; tail -f /dev/null; :' \(marker)-daemon >/dev/null 2>&1"
    _ = try function.call("\(daemon) & (setsid \(daemon) &)")
    try #require(eventually { processes(marked: "\0\(marker)-daemon\0").count >= 2 })
    return function
  }

  @Test(arguments: bothIsolations) func descendantsEndWithTheFunction(isolation: Isolation) throws {
    let (test, marker) = (try TestHost(isolation), "marker-\(UUID())")
    #expect(try IsolationTests.startFamily(test, marker: marker).call("kill -9 $PPID").errorType == "Runtime.ExitError")
    #expect(processes(marked: marker) == [])
    _ = try IsolationTests.startFamily(test, marker: marker)
    test.host.shutdown()
    #expect(processes(marked: marker) == [])
  }

  @Test func noProcessSurvivesKillingTheNode() async throws {
    await #expect(processExitsWith: .signal(SIGKILL)) {
      let tests = try bothIsolations.map { try TestHost($0) }
      for (index, test) in tests.enumerated() { _ = try IsolationTests.startFamily(test, marker: "killed-\(getppid())-\(index)") }
      Files.write(tests.map(\.folder).joined(separator: "\n"), to: "/tmp/tidegate-killed-\(getppid())", mode: 0o600)
      withExtendedLifetime(tests) { _ = kill(getpid(), SIGKILL) }
    }
    #expect(eventually { processes(marked: "killed-\(getpid())-").isEmpty })
    let list = "/tmp/tidegate-killed-\(getpid())"
    let folders = Files.text(list).split(separator: "\n").map(String.init)
    defer { (folders + [list]).forEach(Files.remove) }
    try #require(folders.count == 2)
    // The next host removes what the killed one left.
    let next = try HostFolder(in: folders[0] + "/state")
    #expect(Files.names(in: folders[0] + "/state") == [Files.name(next.path)])
  }

  @Test func onlyADelegatedCgroupIsUsed() throws {
    let test = try TestHost()
    let mount = try test.write([
      "unit/cgroup.controllers": "cpu memory pids\n", "unit/cgroup.procs": "41\n", "unit/cgroup.subtree_control": "",
      "unit/node/cgroup.procs": "",
    ])
    #expect(MemoryCgroup.delegated(mount: mount, membership: "0::/unit\n") { _ in false } == nil)
    #expect(Files.text(mount + "/unit/cgroup.subtree_control") == "")
    for membership in ["0::/unit\n", "0::/unit/node\n"] {
      #expect(MemoryCgroup.delegated(mount: mount, membership: membership) { $0 == mount + "/unit" }?.parent == mount + "/unit")
    }
    #expect(Files.text(mount + "/unit/cgroup.subtree_control") == "+memory +pids" && Files.text(mount + "/unit/node/cgroup.procs") == "41")

    let launcher = Launcher(folder: try HostFolder(in: test.folder), cgroup: MemoryCgroup(parent: mount + "/unit"))
    let plan = LaunchPlan(sandbox: [], command: ["/bin/true"], workingFolder: nil, environment: [:], cgroupBytes: 4096)
    let child = try launcher.launch(plan, runtimeAPI: SocketAddress(ipv4: 0x7f00_0001, port: 0), at: .zero)
    var exit = pollfd(fd: child.exitNotice, events: Int16(POLLIN), revents: 0)
    try #require(poll(&exit, 1, 60_000) == 1 && child.reap() == 0)
    let name = try #require(Files.names(in: mount + "/unit").first { $0.hasPrefix("function-") })
    #expect(Files.text("\(mount)/unit/\(name)/memory.max") == "4096\n" && Files.text("\(mount)/unit/\(name)/cgroup.procs") == "0\n")
  }
}

// What /proc shows about the processes of one function: who they are, which sockets they hold and how much memory they use.
import CProcess
import Glibc
import Runtime

/// The descendants of a guardian.
struct ProcessTree {
  struct Socket {
    let pid: pid_t
    let descriptor: Int32
    let inode: Int64
  }

  /// Bounds the work of one listing.
  private static let membersMax: Int = 4096
  private static let pageBytes: Int = sysconf(Int32(_SC_PAGESIZE))

  let root: pid_t

  /// Fails if the kernel lacks what the supervisor needs.
  static func checkSupport() throws(FunctionError) {
    let descriptor: Int32 = tg_process_descriptor(getpid())
    if descriptor >= 0 { close(descriptor) }
    guard descriptor >= 0, Files.mode("/proc/thread-self/children") != nil else {
      throw FunctionError("cannot supervise functions on this kernel; they need Linux 5.3 or newer with /proc and CONFIG_PROC_CHILDREN")
    }
  }

  /// Parents precede their children.
  func descendants() -> [pid_t] {
    var members: [pid_t] = [root]
    var index: Int = 0
    while index < members.count && members.count < ProcessTree.membersMax {
      let folder: String = "/proc/\(members[index])/task"
      for thread in Files.names(in: folder) {
        members += Files.text("\(folder)/\(thread)/children").split(separator: " ").compactMap { pid_t($0) }
      }
      index += 1
    }
    return Array(members.dropFirst())
  }

  /// The folder in /proc of a thread that is on a CPU or ready for one. Nil if all threads sleep.
  func runnableThread() -> String? {
    for pid in descendants().reversed() {
      // The main thread is checked again, because the others hand their results to it.
      let threads: [String] = (Files.names(in: "/proc/\(pid)/task") + [String(pid)]).map { "/proc/\(pid)/task/\($0)" }
      if let thread = threads.first(where: ProcessTree.isRunnable) { return thread }
    }
    return nil
  }

  static func isRunnable(thread: String) -> Bool {
    let status: String.UTF8View = Files.text(thread + "/stat").utf8
    // The state follows the thread's name, which may contain anything.
    return status.lastIndex(of: UInt8(ascii: ")")).map { status[$0...].starts(with: ") R".utf8) } ?? false
  }

  /// The part of its runnable time in which a thread has had a CPU. 1 if the kernel keeps no such statistics.
  static func runningShare(thread: String) -> Double {
    let times: [Double] = Files.text(thread + "/schedstat").split(separator: " ").prefix(2).compactMap { Double($0) }
    return times.count == 2 && times[0] > 0 ? times[0] / (times[0] + times[1]) : 1
  }

  /// The process that holds the client's end of a connection on this machine, if it is one of these.
  func owner(from client: SocketAddress, to server: SocketAddress) -> pid_t? {
    var inode: Int64 = tg_socket_inode(client.ipv4, client.port, server.port)
    if inode < 0 { inode = ProcessTree.listedInode(from: client, to: server) ?? 0 }
    guard inode > 0 else { return nil }
    // A listing can miss a process while another one exits, so a miss is checked once more.
    return (sockets().first { $0.inode == inode } ?? sockets().first { $0.inode == inode })?.pid
  }

  /// The sockets that the processes hold, those of children first. /proc is read as far as the sequence is.
  func sockets() -> some Sequence<Socket> {
    descendants().reversed().lazy.flatMap { (pid: pid_t) -> AnySequence<Socket> in
      var names: [String] = Files.names(in: "/proc/\(pid)/fd")
      return AnySequence(AnyIterator { ProcessTree.takeLastSocket(of: pid, from: &names) })
    }
  }

  /// A new connection usually has the highest descriptor.
  private static func takeLastSocket(of pid: pid_t, from names: inout [String]) -> Socket? {
    while let name = names.popLast() {
      guard let link = Files.linkTarget("/proc/\(pid)/fd/\(name)"), link.hasPrefix("socket:["),
        let inode = Int64(link.dropFirst("socket:[".count).dropLast()), let descriptor = Int32(name)
      else { continue }
      return Socket(pid: pid, descriptor: descriptor, inode: inode)
    }
    return nil
  }

  /// Finds a socket in the kernel's text tables. It is slower than socket diagnostics, but works where netlink is blocked.
  static func listedInode(from client: SocketAddress, to server: SocketAddress) -> Int64? {
    func matches(_ field: Substring, _ address: SocketAddress) -> Bool {
      let parts: [Substring] = field.split(separator: ":")
      // The IPv6 table lists IPv4 connections under mapped addresses.
      guard parts.count == 2, parts[0].count == 8 || parts[0].hasPrefix("0000000000000000FFFF0000") else { return false }
      return UInt16(parts[1], radix: 16) == address.port && UInt32(parts[0].suffix(8), radix: 16) == address.ipv4.bigEndian
    }
    for table in ["/proc/net/tcp", "/proc/net/tcp6"] {
      for line in Files.text(table).split(separator: "\n") {
        let fields: [Substring] = line.split(separator: " ")
        if fields.count > 9, matches(fields[1], client), matches(fields[2], server), fields[9] != "0" { return Int64(fields[9]) }
      }
    }
    return nil
  }

  /// Resident memory without mapped files, which the kernel can drop and which all processes of an interpreter share.
  static func anonymousBytes(of pid: pid_t) -> Int {
    let pages: [Int] = Files.text("/proc/\(pid)/statm").split(separator: " ", maxSplits: 3).prefix(3).compactMap { Int($0) }
    return pages.count == 3 ? (pages[1] - pages[2]) * pageBytes : 0
  }

  /// Like `anonymousBytes`, with shared pages divided among their processes. The kernel walks the page tables for it.
  static func proportionalAnonymousBytes(of pid: pid_t) -> Int {
    bytes("Pss_Anon:", in: "/proc/\(pid)/smaps_rollup") ?? anonymousBytes(of: pid)
  }

  /// The most memory that the process has had resident, including mapped files.
  static func peakResidentBytes(of pid: pid_t) -> Int { bytes("VmHWM:", in: "/proc/\(pid)/status") ?? 0 }

  /// Reads a line such as "VmHWM:  12 kB".
  private static func bytes(_ label: String, in path: String) -> Int? {
    let line: Substring? = Files.text(path).split(separator: "\n").first { $0.hasPrefix(label) }
    return line?.split(whereSeparator: \.isWhitespace).dropFirst().first.flatMap { Int($0) }.map { $0 << 10 }
  }
}

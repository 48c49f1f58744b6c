// Runs a build tool or a project's own command to its end.
import CProcess
import Foundation
import Runtime

/// A program with its arguments. Running it starts no thread, so it also works before the master process starts.
public struct ExternalCommand: Sendable, CustomStringConvertible {
  private static let outputBytesMax: Int = 1 << 20
  /// Descriptor 3 reaches its end when this process dies. The command's process group is then killed.
  private static let launcher: String = #"( (read -r _ <&3; kill -9 0) >/dev/null 2>&1 & ); cd "$0" && "$@" 3<&-"#

  public var arguments: [String]
  public var folder: String
  public var environment: [String: String] = ProcessInfo.processInfo.environment
  public var timeoutSeconds: Int = 1_800
  /// Checked at least once a second. The command is killed when it returns true.
  var isStopping: @Sendable () -> Bool = { false }

  /// - Parameter arguments: the first is a path, or a name on PATH.
  public init(_ arguments: [String], in folder: String = ".", adding variables: [String: String] = [:]) {
    (self.arguments, self.folder) = (arguments, URL(fileURLWithPath: folder).path)
    environment.merge(variables) { $1 }
  }

  /// The executables of this name on PATH, in order.
  public static func locate(_ name: String) -> [String] {
    Files.executables(named: name, in: ProcessInfo.processInfo.environment["PATH"] ?? "")
  }

  public static func quoted(_ word: String) -> String {
    let isPlain: Bool = !word.isEmpty && word.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_-./=:,@+".contains($0)) }
    return isPlain ? word : "'" + word.replacingOccurrences(of: "'", with: #"'\''"#) + "'"
  }

  /// The command as one would type it.
  public var description: String {
    let isScript: Bool = arguments.count == 3 && arguments.starts(with: ["/bin/sh", "-c"])
    return TerminalText.singleLine(isScript ? arguments[2] : arguments.map(ExternalCommand.quoted).joined(separator: " "))
  }

  /// - Parameter progress: gets each line of standard output and standard error that is not empty.
  /// - Returns: the end of that output.
  /// - Throws: with the last lines of the output, unless the command exits with 0.
  @discardableResult
  public func run(progress: (String) -> Void = { _ in }) throws(FunctionError) -> String {
    let result: (status: Int?, output: String)
    do throws(SystemFault) { result = try execute(progress) } catch { throw FunctionError(error.description) }
    if result.status == nil, isStopping() { throw FunctionError("the node is stopping") }
    guard let status = result.status else { throw FunctionError("it did not finish within \(timeoutSeconds) seconds") }
    if status == 0 { return result.output }
    let lines: [String] = result.output.split(whereSeparator: \.isNewline).map { $0.trimmingCharacters(in: .whitespaces) }
    // npm ends with a stack trace and general advice, which would displace the cause.
    let trailer: String = #"^npm (error|ERR!)($| +at | {3}(code|errno|syscall|address|port|type): | \}| A complete log| .*\bproxy[,'])"#
    let useful: [String] = lines.suffix(200).filter { !$0.isEmpty && $0.range(of: trailer, options: .regularExpression) == nil }
    // So would pip's list of all releases of a package.
    let last: String = ExternalCommand.hidingCredentials(in: useful.suffix(6).joined(separator: " "))
      .replacingOccurrences(of: #" \(from versions: [^()]{200,}\)"#, with: "", options: .regularExpression)
    throw FunctionError("exit code \(status)" + (last.isEmpty ? "" : ": " + TerminalText.singleLine(String(last.suffix(600)))))
  }

  /// Installers quote a URL that they cannot parse, with its password and maybe no scheme. pnpm shows the start of a refused token.
  private static func hidingCredentials(in text: String) -> String {
    text.replacingOccurrences(of: #"://[^/\s]*@"#, with: "://***@", options: .regularExpression)
      .replacingOccurrences(of: #":[^\s/:@]+@(?=[\w.-]+(:\d+)?/)"#, with: ":***@", options: .regularExpression)
      .replacingOccurrences(of: #"[^\s=]{1,4}\[hidden\]"#, with: "[hidden]", options: .regularExpression)
  }

  private func execute(_ progress: (String) -> Void) throws(SystemFault) -> (status: Int?, output: String) {
    let (pipe, lifeline) = (try OwnedDescriptor.pipe(), try OwnedDescriptor.pipe())
    let pid: pid_t = try ChildProcess.spawn(
      ["/bin/sh", "-c", ExternalCommand.launcher, folder] + arguments, environment: environment.map { "\($0)=\($1)" },
      descriptors: [.null(), pipe.writer, pipe.writer, lifeline.reader])
    let exitNotice: Int32 = tg_process_descriptor(pid)
    defer { withExtendedLifetime((pipe, lifeline)) { _ = close(exitNotice) } }
    let start: MonotonicTime = SystemTime().monotonic()
    var (output, line, buffer): ([UInt8], [UInt8], [UInt8]) = ([], [], [UInt8](repeating: 0, count: 16 << 10))
    func endLine() {
      if !line.isEmpty { progress(TerminalText.singleLine(ExternalCommand.hidingCredentials(in: String(decoding: line, as: UTF8.self)))) }
      line = []
    }
    while SystemTime().monotonic() - start < Duration.seconds(timeoutSeconds), !isStopping() {
      var events: [pollfd] = [pipe.reader.number, exitNotice].map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
      poll(&events, 2, 1000)
      if events[0].revents != 0 {
        let count: Int = max(read(pipe.reader.number, &buffer, buffer.count), 0)
        output += buffer[..<count]
        output.removeFirst(max(output.count - ExternalCommand.outputBytesMax, 0))
        for byte in buffer[..<count] {
          if byte == 0x0A || byte == 0x0D { endLine() } else if line.count < 2_000 { line.append(byte) }
        }
      } else if events[1].revents != 0 {
        endLine()
        return (ChildProcess.reap(pid), String(decoding: output, as: UTF8.self))
      }
    }
    _ = ChildProcess.reap(pid)
    return (nil, "")
  }
}

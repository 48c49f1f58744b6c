// The command line: parsed here, carried out in Node.
import ArgumentParser
import CBuildInfo
import Glibc
import Runtime

/// Ends the process without running exit handlers. They destroy global state of RocksDB and OpenSSL, which other threads may still use,
/// for example after a failed start.
func exitImmediately(_ code: Int32) -> Never {
  fflush(nil)
  // LeakSanitizer's check is an exit handler too.
  // SAFETY: the sanitizer declares `void __lsan_do_leak_check(void)`.
  if let check = dlsym(nil, "__lsan_do_leak_check") { unsafeBitCast(check, to: (@convention(c) () -> Void).self)() }
  _exit(code)
}

Version.commit = String(cString: tg_build_commit())
do {
  var command: any ParsableCommand = try Tidegate.parseAsRoot()
  try command.run()
  exitImmediately(0)
} catch {
  let code: ExitCode = Tidegate.exitCode(for: error)
  let message: String = error is ExitCode ? "" : Tidegate.fullMessage(for: error)
  let typed: TypedCommand = TypedCommand(Array(CommandLine.arguments.dropFirst()))
  if code.isSuccess || message.isEmpty {
    if !message.isEmpty { Terminal.output.write(HelpGroup.addingExamples(to: message) + "\n") }
    // The parser accepts some typos, such as `help stauts`.
    if let suggestion = typed.commandSuggestion { Terminal.error.write(suggestion + "\n") }
  } else {
    Terminal.error.write(typed.explaining(message) + "\n")
  }
  exitImmediately(code.rawValue)
}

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
} catch let code as ExitCode {
  exitImmediately(code.rawValue)
} catch {
  let code: ExitCode = Tidegate.exitCode(for: error)
  if code.isSuccess { Tidegate.exit(withError: error) }
  Terminal.error.write(Tidegate.fullMessage(for: error) + "\n")
  exitImmediately(code.rawValue)
}

// Distinguishes a closed terminal from a request to reload, both of which send SIGHUP.
import Glibc

/// The controlling terminal. It is watched only after a SIGHUP, so that a job which the shell has disowned keeps running.
final class TerminalWatch {
  private let descriptor: Int32
  var hasReceivedHangUp: Bool = false

  /// Nil without a terminal, and under `nohup`.
  init?() {
    var action: sigaction = sigaction()
    sigaction(SIGHUP, nil, &action)
    // SAFETY: handlers are C function pointers, and SIG_IGN is a small integer in their place.
    let isIgnored: Bool = unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)
    let opened: Int32 = isIgnored ? -1 : open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NONBLOCK)
    guard opened >= 0 else { return nil }
    descriptor = opened
  }

  deinit { close(descriptor) }

  /// For poll(2), which reports POLLHUP when the terminal is closed, and skips a negative descriptor.
  var watchedDescriptor: Int32 { hasReceivedHangUp ? descriptor : -1 }
}

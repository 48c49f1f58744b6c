// A stack overflow leaves a backtrace, on whichever kind of thread it happens.
import Foundation
import Testing

@testable import MasterProcess

@inline(never) private func recurse(_ depth: Int) -> Int { depth < 0 ? 0 : recurse(depth + 1) + 1 }

@Suite struct StackOverflowTests {
  @Test(arguments: ["dispatch", "thread with blocked signals"]) func theRecordHasABacktrace(_ kind: String) async {
    let region = CrashRegion.create()
    defer { close(region) }
    let path = "/proc/\(getpid())/fd/\(region)"
    await #expect(processExitsWith: .signal(SIGSEGV)) { [kind = kind as String, path = path as String] in
      guard CrashRecorder.install(descriptor: open(path, O_RDWR)) else { return }
      if kind == "dispatch" {
        // The pool's idle threads are older than the recorder. A queue of its own gets a new thread once they are busy.
        for _ in 0..<64 { DispatchQueue(label: "busy").async { pause() } }
        DispatchQueue(label: "overflow").async { _ = recurse(0) }
      } else {
        var all = sigset_t()
        sigfillset(&all)
        pthread_sigmask(SIG_BLOCK, &all, nil)
        Thread.detachNewThread { _ = recurse(0) }
      }
      _ = DispatchSemaphore(value: 0).wait(timeout: .now() + 30)
    }
    let record = CrashRegion.text(region)
    let frames = record.split(separator: "\n").filter { $0.contains("[0x") }
    #expect(record.contains("SIGSEGV") && frames.count == CrashRecorder.framesMax, "\(record)")
  }
}

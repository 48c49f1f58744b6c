import CEpoll
import Foundation
import Glibc
import Testing

@testable import Metrics
@testable import Node

@Suite("Where embedded metrics go")
struct MetricSinkTests {
  @Test("nobody waits for a reader who is slow, and he gets every line in the end")
  func slowReader() throws {
    signal(SIGPIPE, SIG_IGN)  // as the serving process does
    let folder = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: folder) }
    let path = folder.path + "/pipe"
    mkfifo(path, 0o600)
    let sink = MetricSink(.file(path))
    let line = String(repeating: "x", count: 999) + "\n"
    #expect(sink.add(line))
    #expect(sink.flush() != nil, "nobody reads")
    var reader = open(path, O_RDONLY | O_NONBLOCK)
    for _ in 0..<299 { #expect(sink.add(line)) }
    #expect(sink.flush() == nil)
    var buffer = [UInt8](repeating: 0, count: 10_500)
    #expect(read(reader, &buffer, buffer.count) == 10_500)
    // Whoever reads next begins with a whole line; what was in the pipe is gone with the one before.
    close(reader)
    #expect(sink.flush() != nil)
    reader = open(path, O_RDONLY | O_NONBLOCK)
    defer { close(reader) }
    var text: [UInt8] = []
    for _ in 0..<1000 {
      #expect(sink.flush() == nil)
      let count = read(reader, &buffer, buffer.count)
      if count <= 0 { break }
      text += buffer[..<count]
    }
    let lines = String(decoding: text, as: UTF8.self).split(separator: "\n")
    #expect(lines.count > 200 && lines.allSatisfy { $0.count == 999 })
  }

  @Test("what would take too much memory is not taken")
  func bound() {
    let sink = MetricSink(.file("/nowhere/at/all"))
    let much = String(repeating: "x", count: 8 << 20) + "\n"
    #expect(sink.add(much))
    #expect(!sink.add(much))
    #expect(sink.flush() != nil)
  }
}

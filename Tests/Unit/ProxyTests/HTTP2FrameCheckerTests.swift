import Testing

@testable import Proxy

private func frame(_ type: UInt8, _ stream: UInt32, ends: Bool = false, length: UInt8 = 3) -> [UInt8] {
  [0, 0, length, type, ends ? 1 : 0] + withUnsafeBytes(of: stream.bigEndian) { Array($0) } + [UInt8](repeating: 1, count: Int(length))
}

private func headers(_ stream: UInt32, ends: Bool = true) -> [UInt8] { frame(1, stream, ends: ends) }
private func data(_ stream: UInt32, ends: Bool = false) -> [UInt8] { frame(0, stream, ends: ends) }
private func reset(_ stream: UInt32) -> [UInt8] { frame(3, stream) }
private func requests(from first: UInt32, count: UInt32) -> [UInt8] { (0..<count).flatMap { headers(first + 2 * $0) } }

@Suite("The HTTP/2 frame checker")
struct HTTP2FrameCheckerTests {
  /// Checks the frames in reads of several sizes, which must agree.
  private func violation(_ frames: [UInt8]...) -> HTTP2FrameChecker.Violation? {
    let bytes = [UInt8](repeating: 0, count: 24) + frames.joined()
    let results = [1, 7, bytes.count].map { step -> HTTP2FrameChecker.Violation? in
      var checker = HTTP2FrameChecker(isServer: true)
      for start in stride(from: 0, to: bytes.count, by: step) {
        let part = Array(bytes[start..<min(start + step, bytes.count)])
        if let found = checker.check(part, part.count, blockBytesMax: 1024) { return found.violation }
      }
      return nil
    }
    #expect(Set(results).count == 1)
    return results[0]
  }

  @Test("an open stream takes data and trailers, however many streams follow it", arguments: [0, 62, 63, 64, 65, 500] as [UInt32])
  func longLived(count: UInt32) {
    let opening = headers(1, ends: false) + headers(3, ends: false)
    #expect(violation(opening, requests(from: 5, count: count), data(1), data(3, ends: true), headers(1)) == nil)
  }

  @Test func anOpenStreamSurvivesAJumpInIDs() { #expect(violation(headers(1, ends: false), headers(0x7fff_ffff), data(1)) == nil) }

  @Test func aSkippedIDCannotBeUsedLater() {
    #expect(violation(headers(1), headers(5), headers(3)) == .streamOutOfOrder)
    #expect(violation(headers(1, ends: false), headers(1001), headers(3)) == .streamOutOfOrder)
  }

  @Test func aClosedStreamTakesOnlyControlFrames() {
    #expect(violation(headers(1), data(1)) == .streamClosed)
    #expect(violation(headers(1, ends: false), data(1, ends: true), headers(1)) == .streamClosed)
    #expect(violation(headers(1, ends: false), reset(1), data(1)) == .streamClosed)
    #expect(violation(requests(from: 1, count: 200), data(1)) == .streamClosed)
    #expect(violation(headers(1), frame(8, 1), frame(2, 1), reset(1), reset(1)) == nil)
  }

  @Test func emptyContinuationsAreLimitedForEachBlock() {
    let seven = (0..<7).flatMap { _ in frame(9, 1, length: 0) }
    #expect(violation(headers(1), seven, headers(3), seven) == nil)
    #expect(violation(headers(1), seven, seven) == .headerBlockTooLarge)
  }

  @Test func theFramesBeforeAViolationAreValid() {
    var checker = HTTP2FrameChecker(isServer: true)
    let bytes = [UInt8](repeating: 0, count: 24) + headers(3) + headers(1)
    #expect(checker.check(bytes, bytes.count, blockBytesMax: 1024)?.validBytes == 36)
  }
}

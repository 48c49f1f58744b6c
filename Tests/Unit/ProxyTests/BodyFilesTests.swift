import Glibc
import Testing

@testable import Proxy

@Suite struct BodyFilesTests {
  private let files = BodyFiles()

  /// What the file holds that a body is sent from, whose bytes are all its number.
  private func send(_ body: UInt64, bytes count: Int = 64 << 10) -> [UInt8]? {
    let bytes = [UInt8](repeating: UInt8(body), count: count)
    guard let file = files.file(of: body, bytes, count) else { return nil }
    var read = [UInt8](repeating: 0, count: count + 1)
    let taken = pread(file, &read, count + 1, 0)
    return Array(read.prefix(taken))
  }

  @Test func aBodyThatIsSentOftenGetsAFileAndGivesWayToOneThatIsSentMore() {
    let (first, second) = (UInt64(1), UInt64(1 + BodyFiles.places))
    #expect((1..<BodyFiles.lead).allSatisfy { _ in send(first) == nil })
    #expect(send(first) == [UInt8](repeating: 1, count: 64 << 10))
    let later = (0..<3 * BodyFiles.lead).compactMap { _ in send(second) }
    #expect(!later.isEmpty && later.allSatisfy { $0 == [UInt8](repeating: UInt8(second), count: 64 << 10) })
    #expect(send(first) == nil)
  }

  @Test(
    arguments: [(0, 65536, 0), (8192, 65536, 0), (1, 65536, 4095), (8191, 65536, 1), (4000, 97, 96), (4000, 96, 0)] as [(UInt64, Int, Int)])
  func whatLiesBeforeTheFirstWholePageGoesWithTheHead(offset: UInt64, count: Int, bytes: Int) {
    #expect(Worker.bytesBeforePage(at: offset, of: count) == bytes)
  }

  @Test func bodiesThatTakeTurnsInOnePlaceGetNone() {
    #expect((0..<200).allSatisfy { send(UInt64(1 + $0 % 2 * BodyFiles.places)) == nil })
  }

  @Test(arguments: [BodyFiles.bytes.lowerBound - 1, BodyFiles.bytes.upperBound + 1])
  func aBodyOfAnotherSizeGetsNone(count: Int) {
    #expect((0..<2 * BodyFiles.lead).allSatisfy { _ in send(1, bytes: count) == nil })
  }
}

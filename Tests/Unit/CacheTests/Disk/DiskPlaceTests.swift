// Bodies read where they lie: the same bytes as a lookup brings, or nothing.
import CEpoll
import Foundation
import Runtime
import Testing

@testable import Cache

@Suite(.serialized) struct DiskPlaceTests {
  /// A tier with one entry in a file of it, and that entry's place.
  private func placed(_ body: [UInt8], _ prepare: (inout DiskOptions) -> Void = { _ in }) throws -> (disk: DiskFixture, place: DiskPlace?) {
    let disk = DiskFixture(in: "/var/tmp")
    prepare(&disk.options)
    _ = disk.open().store(disk.key(1), terms: [1], head: Array("HTTP/1.1 200 OK\r\n".utf8), body: [body])
    #expect(disk.settle())
    // What the log says of it goes to a file at the next opening.
    _ = disk.open()
    let entry = try #require(disk.entry(disk.key(1)))
    #expect(entry.bodyBytes == UInt64(body.count))
    return (disk, entry.place)
  }

  private func read(_ place: DiskPlace, _ disk: DiskFixture) -> [UInt8]? {
    let reader = disk.tier?.makePageReader()
    _ = reader?.files.load(place)
    // SAFETY: what is read lies in the reader.
    return withExtendedLifetime(reader) { reader?.read(place).map { Array($0) } }
  }

  /// Not every file system says whether a read would wait (tmpfs does not); there a worker reads nothing.
  private static let isSupported: Bool = {
    let path = "/var/tmp/tidegate-\(UUID().uuidString)"
    defer { unlink(path) }
    guard (try? Data([1]).write(to: URL(fileURLWithPath: path))) != nil else { return false }
    let file = open(path, O_RDONLY)
    defer { close(file) }
    var byte: UInt8 = 0
    return tg_read_cached(file, &byte, 1, 0) == 1
  }()

  private static let noise: [UInt8] = {
    var random = SeededRandom(seed: 3)
    return CacheTests.noise(words: 8_000, &random)
  }()

  @Test func aBodyIsReadAsItWasStored() throws {
    let text = Array(String(repeating: "the same words again and again ", count: 3_000).utf8)
    for body in [DiskPlaceTests.noise, text] {
      let (disk, place) = try placed(body)
      let found = read(try #require(place), disk)
      let isSame = found == (DiskPlaceTests.isSupported ? body : nil)
      #expect(isSame)
      let copy = withUnsafeBytes(of: place) { DiskPlace(UnsafeRawBufferPointer(rebasing: $0.prefix(MemoryLayout<DiskPlace>.size))) }
      #expect(copy == place)
    }
  }

  @Test func whatIsInPiecesOrSealedOrShortHasNoPlace() throws {
    var random = SeededRandom(seed: 4)
    #expect(try placed(CacheTests.noise(words: 20_000, &random)).place == nil)
    #expect(try placed(Array(DiskPlaceTests.noise.prefix(1_000))).place == nil)
    #expect(try placed(DiskPlaceTests.noise) { $0.cipher = DiskCipher(key: Array(repeating: 7, count: 32)) }.place == nil)
  }

  @Test func aPlaceEndsWithItsFile() throws {
    let (disk, place) = try placed(DiskPlaceTests.noise)
    let reader = try #require(disk.tier?.makePageReader())
    let known = try #require(place)
    _ = reader.files.load(known)
    #expect((reader.read(known) != nil) == DiskPlaceTests.isSupported)
    let isGone = Awaited<Bool>()
    disk.tier?.removeAll { isGone.give(true) }
    #expect(isGone.take() == true)
    #expect(reader.read(known) == nil)
    disk.close()
    #expect(reader.read(known) == nil)
  }

  @Test func damageIsNotServed() throws {
    let (disk, place) = try placed(DiskPlaceTests.noise)
    let known = try #require(place)
    for file in disk.files(".blob") { disk.damage(file) }
    #expect(read(known, disk) == nil)
  }

  @Test func whoHasASlotKeepsIt() throws {
    let folder = "/var/tmp/tidegate-files-\(UUID().uuidString)"
    mkdir(folder, 0o755)
    defer { try? FileManager.default.removeItem(atPath: folder) }
    if !DiskPlaceTests.isSupported { return }
    tg_raise_file_limit()
    let files = DiskFiles(folder: folder)
    let count = UInt64(DiskFiles.slotsMax) + 1
    var places: [DiskPlace] = []
    for number in 1...count {
      try Data(word(number)).write(to: URL(fileURLWithPath: "\(folder)/\(String(format: "%06d", Int(number))).blob"))
      guard let file = files.open(number, of: 1 + number % 2) else { break }
      places.append(DiskPlace(slot: file.slot, serial: file.serial, offset: 0, storedBytes: 8, headBytes: nil, bodyBytes: 8, check: 0))
    }
    func open() -> [UInt64] {
      withUnsafeTemporaryAllocation(byteCount: 8, alignment: 8) { out in
        (1...UInt64(places.count)).filter { number in
          // It waits: the kernel may take any page out of its cache at any time.
          let place = places[Int(number) - 1]
          guard let descriptor = files.descriptor(of: place), pread(descriptor, out.baseAddress!, 8, 0) == 8 else { return false }
          return Array(out) == word(number)
        }
      }
    }
    #expect(open() == Array(1...UInt64(DiskFiles.slotsMax)))
    #expect(files.open(count, of: 1) == nil)
    #expect(files.pin(places[0]) != nil)
    files.keep(only: [1])
    #expect(files.pin(places[2]) == nil)
    #expect(open() == Array(1...UInt64(DiskFiles.slotsMax)).filter { $0 % 2 == 0 })
    #expect(files.open(1, of: 1)?.slot == places[2].slot, "who sends from the first may still use its number")
    files.unpin(places[0].slot)
    #expect(files.open(3, of: 1)?.slot == places[0].slot)
    #expect(open() == Array(1...UInt64(DiskFiles.slotsMax)).filter { $0 % 2 == 0 })
  }
}

import Runtime
import Testing

@Suite struct KeyedHashTests {
  /// Key 00 01 … 0f, as the paper's appendix has it.
  static let key = KeyedHash.Key(low: 0x0706_0504_0302_0100, high: 0x0f0e_0d0c_0b0a_0908)

  /// SipHash-2-4 of 00 01 … for some lengths: the paper's appendix A and the reference implementation's vectors.
  @Test(
    arguments: [
      (0, 0x726f_db47_dd0e_0e31), (1, 0x74f8_39c5_93dc_67fd), (2, 0x0d6c_8009_d9a9_4f5a), (3, 0x8567_6696_d7fb_7e2d),
      (4, 0xcf27_94e0_2771_87b7), (5, 0x1876_5564_cd99_a68d), (6, 0xcbc9_466e_58fe_e3ce), (7, 0xab02_00f5_8b01_d137),
      (8, 0x93f5_f579_9a93_2462), (15, 0xa129_ca61_49be_45e5),
    ] as [(Int, UInt64)])
  func itIsSipHash(_ length: Int, _ expected: UInt64) {
    let bytes = (0..<length).map { UInt8($0) }
    #expect(bytes.withUnsafeBytes { KeyedHash.hash($0, key: Self.key) } == expected)
  }

  /// The reference implementation's vectors, as it prints them.
  @Test(
    arguments: [
      (0, 0xa381_7f04_ba25_a8e6, 0x6df6_7214_c755_0293), (1, 0xda87_c1d8_6b99_af44, 0x3476_5911_9b22_fc45),
      (15, 0x5493_e999_33b0_a811, 0x7e08_ec0f_97cf_c3d9), (16, 0x6ee2_a4ca_67b0_54bb, 0xfd33_15bf_8523_0577),
    ] as [(Int, UInt64, UInt64)])
  func theWideOneIsSipHashToo(_ length: Int, _ low: UInt64, _ high: UInt64) {
    let hash = (0..<length).map { UInt8($0) }.withUnsafeBytes { KeyedHash.wideHash($0, key: Self.key) }
    #expect(hash == (low.byteSwapped, high.byteSwapped))
  }

  @Test func anEndingIsFourBytesMore() { #expect(KeyedHash(Self.key).value(ending: 0x0302_0100) == 0xcf27_94e0_2771_87b7) }

  @Test func whereOneRunEndsAndTheNextBeginsIsPartOfIt() {
    func hash(_ runs: [String]) -> UInt64 {
      var hash = KeyedHash(Self.key)
      for run in runs {
        let bytes = Array(run.utf8) + [0]
        bytes.withUnsafeBufferPointer { hash.add($0.baseAddress!, run.utf8.count) }
      }
      return hash.value()
    }
    let runs = [["ab", "c"], ["a", "bc"], ["abc"], ["abc", ""], ["", "abc"], ["abc\0"], ["12345678", "9"], ["123456789"], []]
    #expect(Set(runs.map(hash)).count == runs.count)
    #expect(hash(["ab", "c"]) == hash(["ab", "c"]))
  }

  @Test func anotherKeyIsAnotherHash() {
    var other = KeyedHash(KeyedHash.Key(low: 1, high: 0))
    var one = KeyedHash(KeyedHash.Key(low: 0, high: 1))
    one.add(7)
    other.add(7)
    #expect(one.value() != other.value())
  }
}

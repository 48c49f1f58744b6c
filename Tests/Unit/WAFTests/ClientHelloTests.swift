// The fingerprints of the example clients in the descriptions of JA3 and JA4.
import Testing

@testable import WAF

@Suite struct ClientHelloTests {
  private func codes(_ values: [Int]) -> [UInt8] { values.flatMap { [UInt8($0 >> 8), UInt8($0 & 255)] } }
  private func vector(_ bytes: [UInt8]) -> [UInt8] { codes([bytes.count]) + bytes }

  private func hello(_ version: Int, ciphers: [Int], types: [Int], _ contents: [Int: [UInt8]]) -> ClientHello? {
    let extensions: [UInt8] = types.flatMap { codes([$0]) + vector(contents[$0] ?? []) }
    let parts: [[UInt8]] = [
      [1, 0, 0, 0], codes([version]), Array(repeating: 0, count: 33), vector(codes(ciphers)), [1, 0], vector(extensions),
    ]
    return ClientHello(Array(parts.joined()))
  }

  @Test func ja3() {
    let ciphers: [Int] = [47, 53, 5, 10, 49161, 49162, 49171, 49172, 50, 56, 19, 4]
    let client = hello(769, ciphers: ciphers, types: [0, 10, 11], [10: vector(codes([0x1A1A, 23, 24, 25])), 11: [1, 0]])
    #expect(client?.ja3 == "ada70206e40642a3e4461f35503241d5")
  }

  @Test func ja4() {
    let ciphers: [Int] = [0x2A2A, 0x1301, 0x1302, 0x1303, 0xC02B, 0xC02F, 0xC02C, 0xC030, 0xCCA9, 0xCCA8, 0xC013, 0xC014, 156, 157, 47, 53]
    let types: [Int] = [0xFAFA, 27, 0, 51, 16, 0x4469, 23, 45, 13, 5, 35, 18, 43, 0xFF01, 11, 10, 21]
    let signatures: [UInt8] = vector(codes([0x403, 0x804, 0x401, 0x503, 0x805, 0x501, 0x806, 0x601]))
    let client = hello(771, ciphers: ciphers, types: types, [13: signatures, 16: vector([2, 0x68, 0x32]), 43: [4, 0x3A, 0x3A, 3, 4]])
    #expect(client?.ja4 == "t13d1516h2_8daaf6152771_e5627efa2ab1")
  }
}

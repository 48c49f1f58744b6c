// Replays each fuzzer's corpus. The fuzzer `fuzz-NAME` of Package.swift has its inputs in Tests/Fuzz/Corpus/NAME.
import Foundation
import Testing

@Suite struct FuzzCorpusTests {
  private static let root: URL = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent("../../..").standardized
  private static let products: URL = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath().deletingLastPathComponent()

  static let fuzzers: [String] = {
    let manifest = (try? String(contentsOf: root.appendingPathComponent("Package.swift"), encoding: .utf8)) ?? ""
    return manifest.components(separatedBy: " fuzzer(\"").dropFirst().map { String($0.prefix { $0 != "\"" }) }
  }()

  @Test func everyCorpusHasAFuzzer() throws {
    let corpora = try FileManager.default.contentsOfDirectory(atPath: Self.root.appendingPathComponent("Tests/Fuzz/Corpus").path)
    #expect(corpora.sorted() == Self.fuzzers.sorted())
  }

  @Test(arguments: fuzzers) func everyInputKeepsTheFuzzersProperties(_ name: String) throws {
    let corpus = Self.root.appendingPathComponent("Tests/Fuzz/Corpus/\(name)")
    let inputs = try FileManager.default.contentsOfDirectory(atPath: corpus.path).sorted().map { corpus.appendingPathComponent($0).path }
    try #require(!inputs.isEmpty)
    let (process, pipe) = (Process(), Pipe())
    process.executableURL = Self.products.appendingPathComponent("fuzz-\(name)")
    process.arguments = inputs
    process.standardOutput = pipe
    process.standardError = pipe
    try process.run()
    let output = String(decoding: pipe.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    process.waitUntilExit()
    let replayed = output.components(separatedBy: "replaying ").dropFirst()
    #expect(process.terminationStatus == 0, "\(replayed.last ?? output)")
    #expect(replayed.count == inputs.count)
  }
}

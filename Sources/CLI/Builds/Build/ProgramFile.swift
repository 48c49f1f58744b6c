// Recognizes a compiled function that cannot run on this machine.
import Foundation

enum ProgramFile {
  /// ELF's `e_machine`.
  #if arch(arm64)
    private static let machine: UInt8 = 183
  #else
    private static let machine: UInt8 = 62
  #endif

  /// Completes "its program". Nil if nothing is known against the file.
  static func obstacle(of path: String) -> String? {
    guard BuildFiles.isFile(path), let bytes = try? Data(contentsOf: URL(fileURLWithPath: path), options: .alwaysMapped) else { return nil }
    guard bytes.count > 20 else { return bytes.isEmpty ? "is an empty file; build it" : nil }
    let isELF: Bool = bytes.starts(with: [0x7F, 0x45, 0x4C, 0x46])
    let isMachO: Bool = bytes.starts(with: [0xCF, 0xFA, 0xED, 0xFE])
    if isMachO || isELF && bytes[18] != machine { return "is compiled for another kind of machine; compile it for this one" }
    func has(_ text: String) -> Bool { bytes.range(of: Data(text.utf8)) != nil }
    guard isELF, !has("AWS_LAMBDA_RUNTIME_API"), has("_LAMBDA_SERVER_PORT") else { return nil }
    return "has only the unsupported RPC mode of aws-lambda-go, or never calls lambda.Start; call that with v1.18.0 or newer"
  }
}

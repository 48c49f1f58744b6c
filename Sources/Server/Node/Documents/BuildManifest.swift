// The file `build.json`, through which a stack uses the output of `tidegate build`.
import CloudFormation
import Config
import Foundation

public struct BuildManifest: Codable {
  public static let fileName: String = "build.json"
  /// Follows the path of the template's folder.
  public static let defaultFolder: String = "/.tidegate/build"
  private static let currentFormat: Int = 1

  private var format: Int = BuildManifest.currentFormat
  /// By logical id.
  public var functions: [String: BuiltFunction] = [:]

  public init() {}

  /// Reads the manifest in `folder`, and resolves its paths against that folder.
  public init(folder: String) throws(DefinitionFileFault) {
    let file: String = folder + "/" + BuildManifest.fileName
    guard access(file, F_OK) == 0 else { throw DefinitionFileFault(file: file, position: nil, reason: "is missing; run `tidegate build`") }
    let bytes: [UInt8] = try DefinitionFile.bytes(of: file)
    guard let read = try? JSONDecoder().decode(BuildManifest.self, from: Data(bytes)), read.format == BuildManifest.currentFormat else {
      throw DefinitionFileFault(file: file, position: nil, reason: "is damaged or from another release; run `tidegate build` again")
    }
    functions = read.functions.mapValues { $0.mapFolders { $0.hasPrefix("/") ? $0 : folder + "/" + $0 } }
  }

  public var text: String {
    let encoder: JSONEncoder = JSONEncoder()
    encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
    return String(decoding: (try? encoder.encode(self)) ?? Data(), as: UTF8.self) + "\n"
  }
}

// Reads which packages the zip file of a Node.js function or layer has, and which parts of the AWS SDK its code names.
import APIModel
import Foundation
import Functions

struct ZippedNodeCode: Codable {
  let packages: [String]
  let sdkImports: [String]

  /// Nil for anything but a valid zip file. The function host reports a damaged one.
  static func read(_ path: String, builder: NodeBuilder) -> ZippedNodeCode? {
    guard BuildFiles.isFile(path) else { return nil }
    let result: String? = try? builder.context.result(of: ["zipped node code", path], inputs: [path]) { output in
      let store: CodeStore = CodeStore(folder: output + "/store")
      defer { BuildFiles.remove(output + "/store") }
      var size: CodeSize = CodeSize()
      let source: CodeSource = try CodeSource(.path(path), of: FunctionDefinition(name: "zip"), excluded: [], size: &size)
      let folder: String = try store.unpacked([store.add(source)])
      // A layer can have a folder for each version of Node.js.
      let homes: [String] = ["", "/nodejs"] + BuildFiles.names(in: folder + "/nodejs").map { "/nodejs/" + $0 }
      let code: ZippedNodeCode = ZippedNodeCode(
        packages: homes.flatMap { NodePackage.names(in: "\(folder)\($0)/node_modules") }, sdkImports: builder.sdkPackages(below: folder))
      try BuildFiles.write(String(decoding: JSONEncoder().encode(code), as: UTF8.self), to: output + "/code.json")
      return []
    }
    guard let result, let text = BuildFiles.text(result + "/code.json") else { return nil }
    return try? JSONDecoder().decode(ZippedNodeCode.self, from: Data(text.utf8))
  }
}

// Reproduces the copies and installations that Programs/cdk/cdk.cjs has read from the bundling command of Python code.
import CloudFormation
import Foundation
import Runtime

struct BundledSource {
  private struct Copy: Decodable {
    let source: String
    let target: String
  }

  let source: BuildRecipe.Source
  let builder: PythonBuilder

  private var context: BuildContext { builder.context }

  /// - Parameter handler: nil for a layer.
  func adding(to given: BuildProduct, handler: String?) throws -> BuildProduct {
    guard !context.isProduction else { return given }
    var product: BuildProduct = given
    if let folder = try assembled() {
      let module: String? = handler.map { $0.split(separator: ".").dropLast().joined(separator: "/") + ".py" }
      if let module, BuildFiles.exists("\(folder)/\(module)") { product.folder = folder } else { product.packages.append(folder) }
    }
    if let folder = try installed() { product.packages.append(folder) }
    return product
  }

  private func installed() throws -> String? {
    let names: [String] = source.property("Packages")?.arrayValue?.compactMap(\.stringValue) ?? []
    guard !names.isEmpty, ProjectCommands.fileNamingIndex(in: context) == nil,
      let file = ProjectCommands.of(context).files.first(where: { $0.hasSuffix("/cdk.json") })
    else { return nil }
    return try context.tolerating {
      let list: PythonRequirements = try PythonRequirements(names, namedIn: file, builder: builder)
      return try builder.install(list, from: "/", for: source.path, dates: ManifestDate.candidates(for: file, context: context))
    }
  }

  private func assembled() throws -> String? {
    guard let text = source.property("Copies")?.text() else { return nil }
    let copies: [Copy] = try JSONDecoder().decode([Copy].self, from: Data(text.utf8))
    return try context.result(of: ["bundle", text], inputs: copies.map(\.source)) { output in
      // A later copy overwrites an earlier one.
      var origins: [String: String] = [:]
      for copy in copies {
        let paths: [String] =
          BuildFiles.isFolder(copy.source)
          ? try BuildFiles.list(copy.source, skipping: BuildContext.generatedNames).entries.map { "/" + $0.path } : [""]
        for path in paths { origins[BuildFiles.absolute(copy.target + path, in: "/")] = copy.source + path }
      }
      for (path, origin) in origins where BuildFiles.isFile(origin) {
        try BuildFiles.copy(URL(fileURLWithPath: origin).resolvingSymlinksInPath().path, to: output + path)
      }
      return []
    }
  }
}

// `lambda-python`, with which a command of `--setup` runs a script as a function would. Other programs keep their own packages.
import CloudFormation
import Foundation
import Functions
import Node
import Runtime

struct SetupPython: Codable {
  static let name: String = "lambda-python"
  private static let fileName: String = "/setup-python.json"

  private var runtime: String
  private var code: String
  private var folders: [String]

  /// Stores the session's first Python function, with the packages and layers of all in its stack that share its runtime.
  static func record(_ recipes: [BuildRecipe], _ manifest: BuildManifest, session: String) throws {
    guard !BuildFiles.exists(session + fileName) else { return }
    let functions: [SetupPython] = recipes.filter { $0.runtime.hasPrefix("python") }.compactMap { recipe in
      guard let built = manifest.functions[recipe.logicalID], let code = built.code ?? recipe.code?.path else { return nil }
      let layers: [String] = recipe.layers.reversed().map { BuildFiles.absolute(built.layers[$0.id] ?? $0.path) + "/python" }
      let modules: [String] = layers.flatMap { ["\($0)/lib/\(recipe.runtime)/site-packages", $0] }
      return SetupPython(runtime: built.runtime ?? recipe.runtime, code: BuildFiles.absolute(code), folders: built.packages + modules)
    }
    guard var first = functions.first else { return }
    var seen: Set<String> = []
    first.folders = functions.filter { $0.runtime == first.runtime }.flatMap(\.folders).filter { seen.insert($0).inserted }
    try BuildFiles.write(String(decoding: JSONEncoder().encode(first), as: UTF8.self), to: session + fileName)
  }

  /// The program's shell command. Nil if no Python function has been built.
  static func command(in context: BuildContext) throws -> String? {
    guard let session = context.sessionFolder, let text = BuildFiles.text(session + fileName) else { return nil }
    let function: SetupPython = try JSONDecoder().decode(SetupPython.self, from: Data(text.utf8))
    let builder: PythonBuilder = PythonBuilder(runtime: function.runtime, context: context)
    var folders: [String] = [function.code] + function.folders
    if !folders.contains(where: { BuildFiles.isFolder($0 + "/boto3") }) {
      do { folders.append(try builder.install(["boto3"])) } catch { context.progress("warning: \(error)") }
    }
    // zappa_template.py writes it.
    let exports: String? = function.folders.map { $0 + "/.handler-variables" }.first { BuildFiles.exists($0) }
    // Settings often choose their database by LAMBDA_TASK_ROOT.
    return """
      \(exports.map { ". " + ExternalCommand.quoted($0) } ?? "")
      export LAMBDA_TASK_ROOT=\(ExternalCommand.quoted(function.code))
      export PYTHONPATH="$PYTHONPATH":\(ExternalCommand.quoted(folders.joined(separator: ":")))
      exec \(ExternalCommand.quoted(try builder.installer().python.executable)) -B -s
      """
  }
}

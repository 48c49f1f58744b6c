// `lambda-python`, with which a command of `--setup` runs a script as a function would. Other programs keep their own packages.
import CPrograms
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

  private static func recorded(in context: BuildContext) throws -> SetupPython? {
    guard let session = context.sessionFolder, let text = BuildFiles.text(session + fileName) else { return nil }
    return try JSONDecoder().decode(SetupPython.self, from: Data(text.utf8))
  }

  /// The variables that Zappa's handler sets by itself. zappa_template.py writes the file.
  static func handlerVariables(in context: BuildContext) throws -> [String: String] {
    let folders: [String] = try recorded(in: context)?.folders ?? []
    guard let text = folders.compactMap({ BuildFiles.text($0 + "/.handler-variables") }).first else { return [:] }
    return try JSONDecoder().decode([String: String].self, from: Data(text.utf8))
  }

  /// The program's shell command. Nil if no Python function has been built.
  static func command(in context: BuildContext) throws -> String? {
    guard let function = try recorded(in: context) else { return nil }
    let builder: PythonBuilder = PythonBuilder(runtime: function.runtime, context: context)
    var folders: [String] = [function.code] + function.folders
    if !folders.contains(where: { BuildFiles.isFolder($0 + "/boto3") }) {
      do { folders.append(try builder.install(["boto3"])) } catch { context.progress("warning: \(error)") }
    }
    // Settings often choose their database by LAMBDA_TASK_ROOT.
    return """
      export LAMBDA_TASK_ROOT=\(ExternalCommand.quoted(function.code))
      export PYTHONPATH="$PYTHONPATH":\(ExternalCommand.quoted(folders.joined(separator: ":")))
      \(String(cString: tg_program_lambda_python))
      exec \(ExternalCommand.quoted(try builder.installer().python.executable)) -B -s
      """
  }
}

// Reads from webpack's configuration which source becomes a handler's module, without running it.
import CloudFormation
import Foundation
import Functions
import Runtime

/// Only an `entry` that spells out its paths counts. Computed ones name bundles after their source, which `UnpackagedSource` covers.
enum WebpackEntry {
  /// Nil if the handler's module is there, or no entry makes it. An empty module may be there to satisfy serverless-webpack.
  static func source(replacing code: BuildRecipe.Source, _ handler: NodeHandler, _ context: BuildContext) throws -> BuildRecipe.Source? {
    let module: String = BuildFiles.absolute(handler.module, in: code.path)
    let isBuiltOtherwise: Bool = code.samOutput != nil || code.method == "makefile" || code.property("EntryPoints") != nil
    let configurations: [String] = BuildFiles.folders(from: BuildFiles.parent(module), upTo: context.root).flatMap { folder in
      NodeBuilder.sourceSuffixes.map { "\(folder)/webpack.config\($0)" }
    }
    guard !isBuiltOtherwise, !BuildFiles.isFile(code.path), let file = configurations.first(where: BuildFiles.exists) else { return nil }
    let bundled: String? = try? Bundler(source: code, handler: handler, context: context)?.entry
    let present: String? = bundled ?? NodeBuilder.sourceSuffixes.map { module + $0 }.first(where: BuildFiles.exists)
    if let present, text(of: present)?.isEmpty != true { return nil }
    let files: [String] = entries(in: file, making: module)
    guard let main = files.last else { return nil }
    context.inputs.formUnion([file, code.path])
    let origin: String = "webpack makes \(Shown.text(BuildFiles.shown(module))).js from \(Shown.text(BuildFiles.shown(main)))"
    if context.isProduction { throw FunctionError("\(origin); run webpack and use its output, or name that source in the handler") }
    context.note("warning: \(origin), so that is bundled with esbuild, without the rest of webpack's configuration")
    let properties: JSONValue = JSONValue.object(code.metadata["BuildProperties"]?.objectValue ?? [])
      .setting("EntryPoints", .string(main)).setting("Inject", .array(files.dropLast().map(JSONValue.string)))
    var source: BuildRecipe.Source = code
    source.path = BuildFiles.parent(file)
    source.metadata = .object([JSONMember("BuildMethod", "esbuild"), JSONMember("BuildProperties", properties)])
    return source
  }

  /// The files of one bundle, of which the last gives the exports.
  static func entries(in file: String, making module: String) -> [String] {
    let settings: String = text(of: file) ?? ""
    let pattern: Substring = settings.firstMatch(of: #/[{,]filename:([^,}]{1,200})/#)?.1 ?? "[name].js"
    let entry: Substring = settings.firstMatch(of: #/[{,]entry:(\{[^}]{1,9999}|[^:;}]{1,999})/#)?.1 ?? ""
    let members: String = entry.hasPrefix("{") ? String(entry) : "{main:" + entry
    let matches = members.matches(of: #/[{,]([^:,]{1,200}):(\[[^\]]{1,999}|[\w.]{1,20}\([^)]{1,999}|[^,]{1,999})/#).filter {
      (module + ".js").hasSuffix("/" + pattern.replacing("[name]", with: $0.1).trimmingPrefix("./"))
    }
    guard matches.count == 1, let value = matches.first?.2 else { return [] }
    let joined: String? = value.components(separatedBy: "__dirname,").dropFirst().first?.replacing(",", with: "/")
    let names: [Substring] = (joined.map { "./" + $0 } ?? String(value)).split { "[,".contains($0) }
    let paths: [String] = names.map { BuildFiles.absolute(String($0), in: BuildFiles.parent(file)) }
    let found: [String?] = paths.map { path in ([""] + NodeBuilder.sourceSuffixes).map { path + $0 }.first(where: BuildFiles.isFile) }
    return found.last == .some(nil) ? [] : found.compactMap { $0 }
  }

  /// The start of a file without line comments, spaces and quotes.
  private static func text(of file: String) -> String? {
    BuildFiles.text(file)?.prefix(20_000).split(whereSeparator: \.isNewline).map { $0.components(separatedBy: "//")[0] }.joined()
      .filter { !" \t\"'`".contains($0) }
  }
}

// Finds the templates that a path names: a file, or the stacks of a `cdk.out` folder.
import APIModel
import Config
import Foundation
import Runtime

public enum TemplateFile {
  /// Levels of CDK stages, each of which is a folder with its own manifest.
  private static let depthMax: Int = 4
  private static let foldersMax: Int = 256

  /// The file in a build folder that has the result of a `serverless.ts`.
  public static let evaluatedName: String = "service.json"
  /// In the order in which the Serverless Framework tries them.
  public static let programSuffixes: [String] = [".js", ".mjs", ".cjs", ".ts", ".mts", ".cts"]

  public static func isProgram(_ path: String) -> Bool { programSuffixes.contains(where: path.hasSuffix) }

  /// Reads a file. A program is never run here: its result comes from the folder `build`.
  public static func document(_ path: String, build: String?) throws(DefinitionFileFault) -> DefinitionDocument {
    guard isProgram(path) else { return try DefinitionFile.document(try DefinitionFile.bytes(of: path), file: path) }
    guard let result = build.map({ "\($0)/\(evaluatedName)" }), access(result, F_OK) == 0 else {
      let reason: String = "is a program, which is not run here; run `tidegate build`, and name its folder in the stack's `build`"
      throw DefinitionFileFault(file: path, position: nil, reason: reason)
    }
    return DefinitionDocument(file: path, root: try document(result, build: nil).root)
  }

  /// The one file that `path` names.
  ///
  /// - Throws: for a folder that has no stack, or several with an API.
  public static func locate(_ path: String) throws(DefinitionFileFault) -> String {
    var files = try all(at: path)
    if files.count > 1, case let serving = files.filter(mentionsAPI), !serving.isEmpty { files = serving }
    guard files.count == 1 else {
      throw DefinitionFileFault(file: path, position: nil, reason: "has several stacks; name one of \(files.joined(separator: ", "))")
    }
    return files[0]
  }

  private static func mentionsAPI(_ file: String) -> Bool {
    let text = String(decoding: (try? DefinitionFile.bytes(of: file)) ?? [], as: UTF8.self)
    return ["AWS::ApiGateway", "AWS::Serverless::", "AWS::CloudFormation::Stack"].contains { text.contains($0) }
  }

  /// The path itself, or for a folder the templates of its stacks. Nested stacks are left to their parents.
  public static func all(at path: String) throws(DefinitionFileFault) -> [String] {
    guard let names = try? FileManager.default.contentsOfDirectory(atPath: path) else { return [path] }
    let folder = path.hasSuffix("/") ? path : path + "/"
    var files = manifestStacks(in: folder)
    if files.isEmpty {
      let isTemplate = { (name: String) in name.hasSuffix(".template.json") && !name.hasSuffix(".nested.template.json") }
      let usual = ["template.yaml", "template.yml", "template.json", "cloudformation-template-update-stack.json"]
      files = (names.filter(isTemplate).sorted() + usual.filter(names.contains).prefix(1)).map { folder + $0 }
    }
    guard !files.isEmpty else {
      throw DefinitionFileFault(file: path, position: nil, reason: "is a folder without a template; name a file, or run `cdk synth` first")
    }
    return files
  }

  private static func manifestStacks(in root: String) -> [String] {
    var files: [String] = []
    var folders: [(path: String, depth: Int)] = [(root, 0)]
    var next = 0
    while next < min(folders.count, foldersMax) {
      let (folder, depth) = folders[next]
      next += 1
      let manifest = (try? DefinitionFile.bytes(of: folder + "manifest.json")).flatMap { try? DefinitionFile.document($0, file: ".json") }
      for artifact in manifest?.root["artifacts"]?.objectValue ?? [] {
        let properties = artifact.value["properties"]
        if artifact.value["type"] == "aws:cloudformation:stack", let name = properties?["templateFile"]?.stringValue {
          files.append(folder + name)
        } else if depth < depthMax, let name = properties?["directoryName"]?.stringValue {
          folders.append((folder + name + "/", depth + 1))
        }
      }
    }
    return files
  }
}

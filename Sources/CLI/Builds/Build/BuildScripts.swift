// Reads which program each artifact is made of from a project's makefiles and shell scripts, without running them.
import Foundation

/// Only commands that spell out their paths count. Loops and pattern rules name artifacts after their source, which `ProgramSearch` covers.
struct BuildScripts {
  private enum Origin: Hashable {
    case go(paths: [String], tags: String?)
    case cargo(name: String)
  }

  /// By the absolute path of an artifact, or the name of a make target.
  private var origins: [String: Set<Origin>] = [:]
  /// The same for the script that is being read. It may write one file, such as `bootstrap`, again for each archive.
  private var latest: [String: Origin] = [:]

  init(among files: [String]) {
    for file in files {
      let isShell: Bool = file.hasSuffix(".sh")
      guard isShell || ["makefile", "gnumakefile", "justfile"].contains(BuildFiles.name(file).lowercased()) else { continue }
      let home: String = BuildFiles.parent(file)
      var folder: String = BuildFiles.name(home) == "scripts" ? BuildFiles.parent(home) : home
      var target: String = ""
      var variables: [String: String] = [:]
      latest = [:]
      let lines: [Substring] = (BuildFiles.text(file) ?? "").split(whereSeparator: \.isNewline)
      for written in lines.joined(separator: "\n").replacingOccurrences(of: "\\\n", with: " ").split(separator: "\n") {
        let line: String = BuildScripts.expand(written.prefix { $0 != "#" }, variables)
        let name: String = String(line.prefix { !" :?=\t".contains($0) })
        let rest: Substring = line.dropFirst(name.count).drop { " :?".contains($0) }
        if rest.hasPrefix("=") {
          variables[name] = rest.dropFirst().prefix(500).trimmingCharacters(in: .whitespaces)
        } else if !name.isEmpty {
          target = name
        }
        if !isShell { folder = home }
        for command in line.split(whereSeparator: { ";&".contains($0) }) {
          read(command.filter { !"\"'@()".contains($0) }.split(whereSeparator: \.isWhitespace).map { String($0) }, of: target, in: &folder)
        }
      }
    }
  }

  func programs(making artifact: String, among programs: [ProgramSource]) -> [ProgramSource] {
    (origins[artifact] ?? []).flatMap { origin -> [ProgramSource] in
      switch origin {
      case .cargo(let name):
        let named: [ProgramSource] = programs.filter { $0.binary?.name == name }
        return named.isEmpty ? programs.filter { $0.binary?.package == name } : named
      case .go(let paths, let tags):
        return programs.filter { paths.contains($0.path) || paths.contains($0.folder) }.map { program in
          var tagged: ProgramSource = program
          if case .go(let files, _) = program.kind { tagged.kind = .go(files: files, tags: tags) }
          return tagged
        }
      }
    }
  }

  private static func expand(_ line: Substring, _ variables: [String: String]) -> String {
    let pieces: [String] = line.components(separatedBy: "$")
    return pieces.dropFirst().reduce(into: pieces[0]) { text, piece in
      let bracket: Int = piece.hasPrefix("(") || piece.hasPrefix("{") ? 1 : 0
      let name: String = String(piece.dropFirst(bracket).prefix { $0.isLetter || $0.isNumber || $0 == "_" })
      text += variables[name].map { $0 + piece.dropFirst(name.count + 2 * bracket) } ?? "$" + piece
    }
  }

  private mutating func read(_ words: [String], of target: String, in folder: inout String) {
    func value(of option: String) -> String? { words.flatMap { $0.components(separatedBy: "=") }.drop { $0 != option }.dropFirst().first }
    let base: String = folder
    func paths(_ words: ArraySlice<String>) -> [String] {
      words.filter { !$0.hasPrefix("-") }.map { BuildFiles.absolute($0.hasSuffix("*.go") ? String($0.dropLast(4)) : $0, in: base) }
    }
    if words.first == "cd" {
      folder = String((paths(words.dropFirst()).first ?? folder).prefix(Int(PATH_MAX)))
    } else if value(of: "go") == "build", let output = value(of: "-o") {
      let tags: String? = value(of: "-tags").flatMap { $0.contains("$") ? nil : $0 }
      let hasNoTarget: Bool = ["-o", "-tags"].contains(words.dropLast().last) || words.last?.hasPrefix("-") == true
      let sources: [String] = hasNoTarget ? [base] : paths(words.filter { $0.hasSuffix(".go") }[...] + words.suffix(1))
      record(.go(paths: sources, tags: tags), for: [target, BuildFiles.absolute(output, in: base)])
    } else if words.contains("build"), words.contains("cargo"), let name = value(of: "--bin") ?? value(of: "-p") ?? value(of: "--package") {
      record(.cargo(name: name), for: [target])
    } else if ["zip", "cp", "mv"].contains(words.first) {
      let files: [String] = words.first == "zip" ? paths(words.dropFirst()) : paths(words.dropFirst()).reversed()
      guard let origin = files.dropFirst().compactMap({ origin(of: $0) }).first else { return }
      record(origin, for: [target, files[0]])
    }
  }

  /// cargo writes `target/…/NAME`, and Cargo Lambda `target/lambda/NAME/bootstrap`.
  private func origin(of file: String) -> Origin? {
    guard latest[file] == nil, file.contains("/target/") else { return latest[file] }
    return .cargo(name: BuildFiles.name(file.contains("/target/lambda/") ? BuildFiles.parent(file) : file))
  }

  private mutating func record(_ origin: Origin, for artifacts: [String]) {
    for artifact in artifacts {
      latest[artifact] = origin
      origins[artifact, default: []].insert(origin)
    }
  }
}

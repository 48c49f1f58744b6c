// Finds the samples that a project commits in place of its settings, such as `config.example.yml` and `.env.sample`.
import Foundation

public enum SampleFiles {
  /// The path to which the user would copy a sample.
  public static func target(of path: String) -> String {
    let word: String = "(example|sample|template|dist|tpl)"
    return path.replacingOccurrences(of: "(?i)[._-]\(word)(?=[./]|$)|(?<=/)\(word)[._-]", with: "", options: .regularExpression)
  }

  /// The sample of an absent file, beside it or in a sample of its folder.
  public static func sample(of file: String) -> String? {
    guard case let path = BuildFiles.absolute(file), !BuildFiles.exists(path) else { return nil }
    let folder: String = sample(of: BuildFiles.parent(path)) ?? BuildFiles.parent(path)
    return BuildFiles.names(in: folder).first { target(of: "/" + $0) == "/" + BuildFiles.name(path) }.map { "\(folder)/\($0)" }
  }

  /// The absent settings file for each Chalice or Zappa sample.
  /// - Parameter prefix: a folder with its final slash, or empty.
  public static func absentMarkers(in prefix: String) -> [String] {
    let inner: [String] = hasLinkedChalice(in: prefix) ? [] : BuildFiles.names(in: prefix + ".chalice").map { ".chalice/" + $0 }
    let names: [String] = BuildFiles.names(in: prefix + ".").filter { $0.contains("zappa_settings") } + inner
    return names.map { String(target(of: "/" + $0).dropFirst()) }.filter(FrameworkProject.markers.map(\.name).contains)
      .map { prefix + $0 }.filter { !BuildFiles.exists($0) }
  }

  /// Through a link, the private copy of Chalice's settings would be written to the user's folder.
  static func hasLinkedChalice(in prefix: String) -> Bool {
    (try? FileManager.default.destinationOfSymbolicLink(atPath: prefix + ".chalice")) != nil
  }

  /// The settings file of Chalice or Zappa that this file is a sample of.
  public static func marker(ofSample file: String) -> String? {
    let path: String = BuildFiles.absolute(file)
    let copy: String = BuildFiles.parent(path) + target(of: "/" + BuildFiles.name(path))
    let isMarker: Bool = FrameworkProject.markers.contains { $0.kind != .cdk && copy.hasSuffix("/" + $0.name) }
    return isMarker && copy != path && BuildFiles.exists(path) ? BuildFiles.shown(copy) : nil
  }

  /// What Windows or macOS would find at an absent path. They ignore case, and Windows accepts backslashes.
  public static func respelled(_ file: String) -> String? {
    guard !BuildFiles.exists(file) else { return nil }
    let path: String = BuildFiles.absolute(file.replacing("\\", with: "/"))
    let folder: String = respelled(BuildFiles.parent(path)) ?? BuildFiles.parent(path)
    let names: [String] = BuildFiles.names(in: folder).filter { $0.lowercased() == BuildFiles.name(path).lowercased() }
    return names.count == 1 ? "\(folder)/\(names[0])" : nil
  }

  /// The variable's value in the sample of the `.env` beside a template, unless it only asks for one.
  public static func value(ofVariable name: Substring, besides template: String) -> String? {
    let text: String = sample(of: BuildFiles.parent(BuildFiles.absolute(template)) + "/.env").flatMap { BuildFiles.text($0) } ?? ""
    let line: Substring = text.split(whereSeparator: \.isNewline).first { $0.hasPrefix(name + "=") } ?? ""
    let value: String = line.dropFirst(name.count + 1).trimmingCharacters(in: ["\"", "'", " "])
    return value.range(of: #"(?i)^(?!.*(your|xxx))\w[\w.,-]*$"#, options: .regularExpression) == nil ? nil : value
  }
}

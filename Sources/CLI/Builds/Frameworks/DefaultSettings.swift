// The settings for a Chalice, CDK or Zappa application whose repository has neither its settings file nor a sample of it.
import Foundation
import Functions
import Runtime

/// They are what the tool writes for a new project. The file is in the cache, so the project stays unchanged.
public struct DefaultSettings {
  /// The absent file.
  public let marker: String
  public let text: String

  /// Nil unless the folder has such an application.
  /// - Parameter prefix: a folder with its final slash, or empty.
  public init?(in prefix: String) {
    let application: String = prefix + "app.py"
    let marker: String
    let content: JSONValue
    if DefaultSettings.capture(#"^(app) *= *(?:chalice\.)?Chalice\("#, in: application) != nil, !SampleFiles.hasLinkedChalice(in: prefix) {
      marker = ".chalice/config.json"
      content = ["version": "2.0", "app_name": "app"]
    } else if [#"^(?:from|import) (aws_cdk)\b"#, #"\b(App)\("#].allSatisfy({ DefaultSettings.capture($0, in: application) != nil }) {
      marker = "cdk.json"
      content = ["app": "python3 app.py"]
    } else if let entry = DefaultSettings.zappaEntry(in: prefix) {
      marker = "zappa_settings.json"
      content = ["dev": .object([entry, JSONMember("project_name", "app")])]
    } else {
      return nil
    }
    self.marker = prefix + marker
    text = content.text()
    let hasSettings: Bool = FrameworkProject.markers.contains { BuildFiles.exists(prefix + $0.name) }
    if hasSettings { return nil }
  }

  /// - Returns: the path of a file with these settings.
  public func write() throws(FunctionError) -> String {
    let name: String = "/" + BuildFiles.name(marker)
    return try BuildCache().entry("settings", key: [text]) { try BuildFiles.write(text, to: $0 + name) } + name
  }

  /// The Django project or the only Flask application of a folder whose requirements list Zappa.
  private static func zappaEntry(in prefix: String) -> JSONMember? {
    let manifests: [String] = ["requirements.txt", "Pipfile", "pyproject.toml"]
    guard manifests.contains(where: { capture(#"(?i)^[ \t"']*(zappa)(?![\w.-])"#, in: prefix + $0) != nil }) else { return nil }
    if let module = capture(#"DJANGO_SETTINGS_MODULE["'], *["']([\w.]+)["']"#, in: prefix + "manage.py") {
      return JSONMember("django_settings", .string(module))
    }
    let names: [String] = BuildFiles.names(in: prefix + ".").filter { !$0.hasPrefix("test") }
    var applications: [String] = names.compactMap { flaskApplication(in: $0.hasSuffix(".py") ? $0 : $0 + "/__init__.py", below: prefix) }
    if applications.isEmpty {
      let packages: [String] = names.filter { BuildFiles.exists("\(prefix)\($0)/__init__.py") }
      let modules: [String] = packages.flatMap { package in BuildFiles.names(in: prefix + package).map { "\(package)/\($0)" } }
      applications = modules.filter { $0.hasSuffix(".py") && !$0.contains("/test") }.compactMap { flaskApplication(in: $0, below: prefix) }
    }
    return applications.count == 1 ? JSONMember("app_function", .string(applications[0])) : nil
  }

  /// The dotted name, such as `shop.web.app` for the file `shop/web.py`.
  private static func flaskApplication(in file: String, below prefix: String) -> String? {
    guard let variable = capture(#"^(\w+)(?:: *[\w.]+)? *= *(?:\w+\.)?(?:Flask|create_app)\("#, in: prefix + file) else { return nil }
    let module: [Substring] = file.dropLast(".py".count).split(separator: "/").filter { $0 != "__init__" }
    return module.joined(separator: ".") + "." + variable
  }

  /// The first group of the first match in a file.
  private static func capture(_ pattern: String, in file: String) -> String? {
    guard let text = BuildFiles.text(file), let expression = try? NSRegularExpression(pattern: pattern, options: .anchorsMatchLines) else {
      return nil
    }
    let match: NSTextCheckingResult? = expression.firstMatch(in: text, range: NSRange(location: 0, length: text.utf16.count))
    return match.flatMap { Range($0.range(at: 1), in: text) }.map { String(text[$0]) }
  }
}

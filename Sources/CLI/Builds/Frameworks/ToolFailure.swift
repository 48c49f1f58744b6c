// Reads the output of a framework's tool, so that its failure always has a cause and a next step.
import Foundation
import Runtime

struct ToolFailure {
  private static let variablePattern: String = #"(environ\[|environ\.get\(|getenv\()\s*['"]\w+['"]\s*[\])]"#
  private static let demandPattern: String = #"^(?=.*(?i:environment variable|env var|be set|not set)).*\b[A-Z]+_[A-Z_]+\b"#
  private static let contextPattern: String = #"get_context\(\s*['"][\w:.-]+['"](?!\) or (['"]\w|\d))"#

  /// Starts the advice for a mistake that no other releases would correct.
  static let siblingStep: String = "import it by its full name"

  /// Starts the line in which `tidegate_own_code.py` explains an uncaught exception.
  static let stepLabel: String = "next step: "

  /// Starts a step for which it has traced the exception to its origin.
  private static let tracedStep: String = "because "

  private let folder: String
  /// The last exception, with its type.
  private(set) var exception: String?
  private var advice: String?
  /// The last line, if it asks for variables. Code that checks them often exits without a traceback.
  private(set) var demand: String?
  /// The last line of the project's code in a traceback, and all its files there.
  private(set) var place: String?
  private var files: Set<String> = []
  private var isCause: Bool = false
  private var isInTraceback: Bool = false
  private var isStartingProgram: Bool = false

  /// Whether the innermost frame is the project's.
  private var isRaisedInProject: Bool = false
  /// Whether the innermost frame is in a function of the CDK, and no package was loading.
  private var isRaisedInCDK: Bool = false
  private var isLoadingPackage: Bool = false
  /// A heading about environment variables, with the items that have followed it.
  private var listedVariables: String?

  /// The top-level module that Python did not find.
  var absentModule: String? {
    if exception?.range(of: #"named 'aws_cdk\.|from 'aws_cdk'"#, options: .regularExpression) != nil { return "aws_cdk" }
    let parts: [String] = exception?.components(separatedBy: "'") ?? []
    return parts.count > 2 && parts[0] == "ModuleNotFoundError: No module named " && !parts[1].contains(".") ? parts[1] : nil
  }

  /// Whether one of the project's own statements is wrong in a way that a newer Python would not correct.
  var isOwnMistake: Bool {
    let pattern: String = #"^(Import|ModuleNotFound)Error(?!.*('(tomllib|zoneinfo|graphlib)'|/python3\.\d+/(?!site-packages)))"#
    return isRaisedInProject && exception?.range(of: pattern, options: .regularExpression) != nil
  }

  /// The environment variables that the failing files read without a default.
  private var variables: [String] { names(ToolFailure.variablePattern) }
  var contextKeys: [String] { names(ToolFailure.contextPattern) }

  /// The context that these source files read without a default.
  static func contextKeys(in files: [String]) -> [String] {
    var failure: ToolFailure = ToolFailure(folder: "/")
    failure.files = Set(files)
    return failure.contextKeys
  }

  /// Whether one of these source files has a text as the default for this context.
  static func hasDefault(forContext key: String, in files: [String]) -> Bool {
    let pattern: String = #"get_context\(\s*['"]\#(NSRegularExpression.escapedPattern(for: key))['"]\) or ['"]\w"#
    return files.filter { $0.hasSuffix(".py") }.contains { BuildFiles.text($0)?.range(of: pattern, options: .regularExpression) != nil }
  }

  /// With those that the error demands or was traced to, and those with a default such as `YOUR_DOMAIN`.
  var suspectedVariables: [String] {
    let traced: [Substring] = (advice ?? "").components(separatedBy: "--env ").dropFirst().map { $0.prefix { $0 != "=" } }
    let demanded: [Substring] = (demand ?? "").split { !$0.isUppercase && !$0.isNumber && $0 != "_" }
    let blank: [String] = names(#"(environ\.get|getenv)\(\s*['"]\w+['"],\s*['"](<|(?i:your[-_ ]|change.?me|replace))"#, separator: "\n")
    return variables + blank + (traced + demanded).map(String.init)
  }

  var lacksVariable: Bool { advice?.contains("because nothing sets ") == true }

  /// Whether a CDK application would fail alike with the releases of another date.
  /// - Parameter isPinned: whether all dates have the same CDK.
  func persists(isPinned: Bool) -> Bool {
    func matches(_ pattern: String) -> Bool { exception?.range(of: pattern, options: .regularExpression) != nil }
    let lacksInput: Bool = matches(#"got NoneType|'NoneType' object|not "?NoneType|Cannot find (index|entry|asset|image|file)"#)
    let isRefused: Bool = matches(#"^RuntimeError|__init__\(\) "#) || isRaisedInProject && matches("aws_cdk|argument")
    let misusesValue: Bool =
      matches("know how to convert object to JSON: <")
      || isRaisedInProject
        && matches(#"^TypeError: (can only concatenate|(list|string|tuple) indices|'(str|int|list|dict)' object is not)"#)
    // The CDK's generated code also fails in its calls of typeguard, whose release can be open.
    let isWrongCall: Bool = isRaisedInCDK && matches("^(Type|Attribute)Error") && !matches("check_type|typeguard")
    return lacksInput || lacksVariable || misusesValue || isPinned && (isRefused || isOwnMistake || isWrongCall || lacksOwnAttribute)
  }

  /// Whether an object of one of the project's classes lacks an attribute.
  private var lacksOwnAttribute: Bool {
    let parts: [String] = exception?.components(separatedBy: "'") ?? []
    guard parts.count > 2, parts[0] == "AttributeError: " else { return false }
    return files.compactMap(BuildFiles.text).contains { $0.contains("class \(parts[1])(") || $0.contains("class \(parts[1]):") }
  }

  init(folder: String) { self.folder = folder }

  mutating func read(_ line: String) {
    if line.hasPrefix("Traceback "), !isCause { advice = nil }
    if !line.isEmpty { isCause = line.hasPrefix("The above exception was the direct cause") }
    if !line.isEmpty { readDemand(line) }
    if let text = exception, text.contains("with the following errors:"), text.count < 800, line.drop(while: \.isWhitespace).first == "[" {
      // The CDK validates all constructs at the end, so the failing statement is not the mistake.
      exception = text + " " + TerminalText.singleLine(String(line.drop(while: \.isWhitespace).prefix(400)))
      advice = "correct each construct that is named in brackets"
      place = nil
    }
    // An exception can have any name, but it always follows its frames.
    let pattern: String = isInTraceback ? #"^[\w.]+(: |$)"# : #"^[\w.]*(Error|Exception|NotFound): "#
    if line.range(of: pattern, options: .regularExpression) != nil {
      // One without a message says less than its cause.
      if line.contains(": ") || exception == nil { exception = TerminalText.singleLine(String(line.prefix(400))) }
      advice = siblingAdvice(for: line) ?? ToolFailure.importAdvice(for: line) ?? advice
      if isStartingProgram, line.hasPrefix("FileNotFoundError") { advice = "install that program, and put it on PATH" }
      isInTraceback = false
    } else if let match = line.range(of: #"[\w.-]+(?=: (command )?not found$)"#, options: .regularExpression) {
      advice = "install \(line[match]), and put it on PATH"
    } else if line.hasPrefix(ToolFailure.stepLabel) {
      let step: String = TerminalText.singleLine(String(line.trimmingPrefix(ToolFailure.stepLabel)))
      let isBetter: Bool = step.hasPrefix(ToolFailure.tracedStep) && advice?.hasPrefix(ToolFailure.siblingStep) != true
      let showsSignature: Bool = step.contains("the call's arguments agree with")
      if advice == nil || isBetter || showsSignature { advice = step }
    } else if line.contains("; correct "), !line.hasPrefix("warning: "), exception == nil {
      // The program that runs Zappa ends with its own step.
      let parts: [String] = TerminalText.singleLine(line).components(separatedBy: "; ")
      exception = parts.dropLast().joined(separator: "; ")
      advice = parts.last
    }
    let parts: [String] = line.components(separatedBy: "\"")
    guard parts.count > 2, parts[2].hasPrefix(", line ") else { return }
    isInTraceback = true
    isRaisedInProject = false
    if line.contains("site-packages"), line.hasSuffix("in <module>") { isLoadingPackage = true }
    isRaisedInCDK = !isLoadingPackage && ["aws_cdk", "constructs", "jsii"].contains { line.contains("/site-packages/\($0)/") }
    isStartingProgram = line.hasSuffix("in _execute_child")
    guard !line.contains("site-packages") else { return }
    let file: String = BuildFiles.absolute(parts[1], in: folder)
    guard file.hasPrefix(folder + "/"), BuildFiles.isFile(file) else { return }
    files.insert(file)
    isRaisedInProject = true
    place = Shown.text("\(file.dropFirst(folder.count + 1)):\(parts[2].dropFirst(", line ".count).prefix(while: \.isNumber))")
  }

  private mutating func readDemand(_ line: String) {
    if let list = listedVariables, line.range(of: #"^[\s*-]*[A-Z]+_[A-Z]"#, options: .regularExpression) != nil {
      listedVariables = String("\(list) \(line)".prefix(400))
    } else {
      listedVariables = line.hasSuffix(":") && line.lowercased().contains("environment variables") ? line : nil
    }
    let text: String = listedVariables ?? line
    let namesVariable: Bool = text.range(of: ToolFailure.demandPattern, options: .regularExpression) != nil
    demand = namesVariable ? TerminalText.singleLine(String(text.prefix(400))) : nil
  }

  /// - Parameter environment: the one that the tool had.
  /// - Parameter settings: the text of the tool's configuration, which can set further variables.
  func nextSteps(environment: [String: String], settings: String) -> String {
    guard let place else {
      if advice == nil, demand != nil { return "pass each with --env NAME=VALUE" }
      return advice ?? "correct what the tool reports above, or pin the version of it that the project was written for"
    }
    var steps: [String] = ["check \(place), which runs when the tool loads the project"]
    if let advice {
      let namesBuild: Bool = exception?.range(of: #"\b[Rr]un:? `(?![^`]*(deploy|destroy))[^`]+`"#, options: .regularExpression) != nil
      let lacksFile: Bool = advice.range(of: #"^change .* `if not .*\b(exists|is_?dir|is_?file)\("#, options: .regularExpression) != nil
      if namesBuild, lacksFile { return "\(place): run the command in that message" }
      steps = ["\(place): " + advice.replacing("the request, ", with: "")]
      steps[0].replace("the request or the data", with: "the settings")
      steps[0].replace(", or declare it in a template for --resources", with: ", because templates' resources do not exist yet")
      steps[0].replace("the function's folder", with: "the project")
      if advice.hasPrefix(ToolFailure.tracedStep) { return steps[0] }
      if ["ModuleNotFoundError", "ImportError"].contains(where: { exception?.hasPrefix($0) == true }) { return steps[0] }
    }
    let variables: [String] = self.variables.filter { environment[$0] == nil && !settings.contains("\"\($0)\"") }
    if !variables.isEmpty { steps.append("the code reads \(variables.joined(separator: ", ")), which you may need to pass with --env") }
    let keys: [String] = contextKeys.filter { environment["CDK_CONTEXT_JSON"]?.contains("\"\($0)\"") == false }
    if !keys.isEmpty { steps.append("it reads context without a value: pass" + keys.map { " --value context:\($0)=..." }.joined()) }
    if keys.isEmpty, exception?.contains("context") == true, environment["CDK_CONTEXT_JSON"] != nil {
      steps.append("to set context, pass --value context:KEY=VALUE")
    }
    if !keys.isEmpty, exception?.contains("'NoneType' object") == true { steps.append("if it is a map, add it to cdk.json's context") }
    return steps.joined(separator: "; ")
  }

  /// The quoted word of each match in `files`.
  private func names(_ pattern: String, separator: String = ",") -> [String] {
    let lines: [String] = files.flatMap { (BuildFiles.text($0) ?? "").components(separatedBy: "\n") }
    let matches: [Substring] = lines.flatMap { $0.components(separatedBy: separator) }.compactMap { part in
      part.range(of: pattern, options: .regularExpression).map { part[$0] }
    }
    return Set(matches.map { match in String(match.split { "'\"".contains($0) }[1]) }).sorted()
  }

  /// For a module that is beside the file that imports it or in the project's folder, where Python does not search.
  private func siblingAdvice(for line: String) -> String? {
    let parts: [String] = line.components(separatedBy: "'")
    guard parts.count > 2, parts[0] == "ModuleNotFoundError: No module named ", let place, place.contains("/") else { return nil }
    let path: [String] = place.components(separatedBy: "/").dropLast() + [parts[1]]
    let file: String = "\(folder)/\(path.joined(separator: "/")).py"
    guard BuildFiles.exists(file), !files.contains(file) else {
      let isInProject: Bool = BuildFiles.isFolder("\(folder)/\(parts[1])") || BuildFiles.exists("\(folder)/\(parts[1]).py")
      return isInProject ? "if the project's own \(Shown.text(parts[1])) is meant, pass --env PYTHONPATH=. or else list its package" : nil
    }
    return "\(ToolFailure.siblingStep), \(Shown.text(path.joined(separator: ".")))"
  }

  /// What to change, if the line is Python's report of why a module failed to load.
  private static func importAdvice(for line: String) -> String? {
    if FailureAdvice.isConnectionError(line) {
      return "`dev` does not provide that server; start it, and put its address into the project's settings"
    }
    let parts: [String] = line.components(separatedBy: "'")
    let module: String
    if parts.count > 2, parts[0] == "ModuleNotFoundError: No module named " {
      module = parts[1]
    } else if parts.count > 4, parts[0] == "ImportError: cannot import name ", parts[3].hasPrefix("aws_cdk") {
      guard parts[3] == "aws_cdk", parts[1] == parts[1].lowercased() else {
        return "the installed \(Shown.text(parts[3])) has no \(Shown.text(parts[1])): pin the CDK version that the project was written for"
      }
      module = "aws_cdk." + parts[1]
    } else {
      return FailureAdvice.specificText(for: line)
    }
    if module == "aws_cdk.core" {
      return "that import is written for CDK 1: if the project uses aws-cdk-lib, write `import aws_cdk as core`, and take Construct from "
        + "`constructs`; otherwise list the packages of CDK 1, such as aws-cdk.core, in the requirements"
    }
    guard module.hasPrefix("aws_cdk.") else { return FailureAdvice.text(for: line) }
    return "add \(Shown.text(module.replacing("_", with: "-"))) to the requirements, or pin a CDK version that includes it"
  }
}

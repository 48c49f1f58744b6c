// Adjusts an old list of requirements so that it installs and runs today.
import Foundation
import Runtime

extension PythonRequirements {
  /// Lambda provides boto3, so lists omit it. But they often pin Chalice's botocore, which only one series of boto3 accepts.
  var matchingBoto3: String? {
    guard !names.contains("boto3"), !lines.contains(where: { $0.contains("--hash") }) else { return nil }
    let pin: [Int] = lines.first { $0.hasPrefix("botocore==") }?.split { !$0.isNumber }.compactMap { Int($0) } ?? []
    return PythonRequirements.boto3(forBotocore: pin) ?? "boto3"
  }

  static func boto3(forBotocore pin: [Int]) -> String? {
    guard pin.count >= 3, pin[1] > 3 else { return nil }
    // The two have had the same numbers since 1.33.
    return "boto3<=\(pin[0]).\(pin[1] < 33 ? pin[1] - 3 : pin[1]).\(pin[2])"
  }

  /// Old output of `pip freeze` has all of its author's tools, which are slow or impossible to install now.
  /// A package stays if the code names it, and the installer adds it again if another one needs it.
  mutating func removeTools(besides others: [String] = [], unusedIn folder: String) {
    guard !lines.contains(where: { $0.contains("--hash") }) else { return }
    let tools: [String] =
      others + "pylint astroid typed-ast isort pytest atomicwrites coverage moto awscli ipython jupyter".components(separatedBy: " ")
    let source: SourceText = SourceText(below: folder)
    for tool in tools where source.isComplete && names.contains(where: { ($0 + "-").hasPrefix(tool + "-") }) {
      let module: String =
        "(py)?" + NSRegularExpression.escapedPattern(for: tool.trimmingPrefix("py").replacingOccurrences(of: "-", with: "_"))
      guard !source.contains("(?i)(import|from|,) +\(module)(\\b|_)") else { continue }
      lines.removeAll { line in
        let name: String = PythonRequirements.name(in: line)
        return name == tool || !others.contains(tool) && name.hasPrefix(tool + "-")
      }
    }
  }

  /// These packages served Python 3.6 and older. On a later one, they hide its own modules and break them.
  mutating func removeBackports() {
    guard !lines.contains(where: { $0.contains("--hash") }) else { return }
    for name in ["typing", "enum34", "dataclasses", "futures", "asyncio", "uuid", "pathlib"] {
      guard let index = lines.firstIndex(where: { PythonRequirements.name(in: $0) == name && !$0.contains(";") }) else { continue }
      lines.remove(at: index)
      builder.context.note("warning: \(name) is part of Python now, so it is not installed; remove it from \(BuildFiles.shown(file))")
    }
  }
}

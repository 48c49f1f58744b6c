// Finds the entry of a requirements file that pip or uv failed on, and the step that corrects it.
import Foundation
import Runtime

/// An installer's error is stored as text for the rest of the session, so the cause is part of that text.
struct InstallationFailure {
  static let projectIndexNote: String = " (the project's manifest or lock file names the index)"
  private static let causeLabel: String = "; the cause: "
  private static let invalidLabel: String = "Invalid requirement: "
  private static let unpublishedSign: String = " was not found in the package registry"
  /// What pip and uv print if an index is unreachable or refuses the user. No other list would do better.
  private static let networkErrors: [String] = [
    "Retrying (", "Could not fetch", "Failed to fetch", "error sending request", "HTTP error", refusal, "Max retries exceeded",
    "Read timed out", "Connection broken",
  ]
  private static let refusal: String = "401 Unauthorized"
  /// What a package's build prints if the machine lacks a compiler or a library's development files.
  private static let absentTool: String =
    #"\b\w{1,40}_config( executable|:)? not found|\b[\w/]{1,60}\.h: No such file|\b(gcc|cc|g\+\+)' failed: No such file"#
    + #"|find (valid pkg-config name|Rust compiler)|pkg-config(: not found| search path)"#

  private let text: String

  init(_ error: any Error) { text = "\(error)" }

  /// Nil if the network is at fault, or no package is named.
  var cause: String? { text.range(of: InstallationFailure.causeLabel, options: .backwards).map { String(text[$0.upperBound...]) } }

  var lacksTool: Bool { cause?.range(of: InstallationFailure.absentTool, options: .regularExpression) != nil }

  var isFromNetwork: Bool { InstallationFailure.networkErrors.contains { text.contains($0) } }

  /// pip reports an index that responds with 503 as an empty one.
  var mayBeOutage: Bool { (isFromNetwork || text.contains("(from versions: none)")) && !text.contains(InstallationFailure.refusal) }

  var step: String {
    let login: String =
      "check the index's credentials in its URL, in ~/.netrc, or in UV_INDEX_<NAME>_USERNAME and _PASSWORD, and restart"
    if let step = FailureAdvice.text(forFullDisk: text) { return step }
    if text.contains(InstallationFailure.refusal) { return login }
    if text.contains(InstallationFailure.projectIndexNote) {
      return "check that it can be reached, or set PIP_INDEX_URL to another (https://pypi.org/simple only if no package is private)"
    }
    if cause == nil, isFromNetwork { return "a download failed, so check that its index can be reached, and start again" }
    guard let cause else { return "correct that list, or check that its index can be reached" }
    if lacksTool {
      let debian: String? = ["mysql": "default-libmysqlclient-dev", "psycopg": "libpq-dev"].first { cause.contains($0.key) }?.value
      let example: String = debian.map { " (\($0) on Debian)" } ?? ""
      return "install a compiler, pkg-config and the development files of the system library that it wraps\(example), and start again"
    }
    if cause.hasPrefix(InstallationFailure.invalidLabel) { return "write it as NAME or NAME==VERSION" }
    if cause.contains(InstallationFailure.unpublishedSign) { return "correct its name, or add the index that has it" }
    // pip reports an index that refuses the user as an empty one.
    let mayBeRefused: Bool = text.contains("Looking in indexes: http") && text.contains("(from versions: none)")
    return (mayBeRefused ? login + ", or " : "") + "list a version or a replacement of that package that supports this Python"
  }

  /// The step after another version was installed. If the index lacks the listed release, its package may only share the name.
  var stepAfterLoosening: String {
    let isAbsent: Bool = ["no version of ", "No matching distribution"].contains { cause?.contains($0) == true }
    return (isAbsent ? "check that the index's package of that name is the one you mean, and " : "") + "update that entry before you deploy"
  }

  func lacksPackage(_ name: String) -> Bool { text.contains(" " + name + InstallationFailure.unpublishedSign) }

  /// The package whose pinned release uv did not find, or else the entry that it could not resolve.
  func unresolvedPackage(among names: [String]) -> String? {
    guard text.contains("No solution found"), !isFromNetwork else { return nil }
    let absent: String? = text.components(separatedBy: "no version of ").dropFirst().first.map(PythonRequirements.name)
    return absent ?? culprit(among: names).map { names[$0] }.flatMap { lacksPackage($0) ? nil : $0 }
  }

  /// Whether the index has no release for this entry at any date.
  func lacksRelease(of line: String) -> Bool {
    let lacksVersion: Bool = PythonRequirements.isPinned(line) && text.contains("no version of \(line.lowercased()) ")
    return lacksVersion && !text.contains("exclude-newer") || lacksPackage(PythonRequirements.name(in: line))
  }

  /// What to append to the installer's error: the line of its output that names the package at fault.
  static func suffix(for output: [String]) -> String {
    let outsideCauses: [String] = networkErrors + [FailureAdvice.fullDisk]
    guard !output.contains(where: { line in outsideCauses.contains { line.contains($0) } }) else { return "" }
    // uv underlines what it cannot parse.
    if output.contains(where: { $0.contains("Couldn't parse requirement") }), let marks = output.lastIndex(where: { $0.hasSuffix("^") }) {
      return causeLabel + invalidLabel + output[max(marks - 1, 0)].trimmingCharacters(in: .whitespaces).prefix(200)
    }
    let signs: [String] = [
      invalidLabel, "No matching distribution found for ", "Failed to build ", "Failed to download and build ", "Cannot install ",
      "And because you require ", "Because ",
    ]
    let stated: Substring? = signs.lazy.compactMap { sign in
      output.lazy.compactMap { line in line.range(of: sign).map { line[$0.lowerBound...] } }.first
    }.first
    guard let line = stated ?? output.last(where: { $0.hasPrefix("Collecting ") })?[...] else { return "" }
    // If the list does not have that package, the entry that requires it is relaxed.
    let chain: String? = output.lazy.compactMap { $0.components(separatedBy: " was included because `").dropFirst().first }.first
    let origin: String = chain.map { text in " for " + String(text.prefix { $0 != "`" }) } ?? ""
    let premise: String? =
      line.hasPrefix("And ") ? output.lazy.compactMap { $0.components(separatedBy: "Because ").dropFirst().first }.first : nil
    let detail: String? =
      output.first { $0.range(of: absentTool, options: .regularExpression) != nil } ?? premise.flatMap { $0.hasSuffix(":") ? nil : $0 }
    return causeLabel + shortened(line) + origin + (detail.map { " (\(shortened($0[...])))" } ?? "")
  }

  private static func shortened(_ line: Substring) -> String {
    // uv lists those versions on the next lines.
    let statement: String = line.components(separatedBy: ", we can conclude")[0].trimmingCharacters(in: .whitespaces)
      .replacing("only the following versions", with: "only other versions").replacing(" are available:", with: " are available")
    return String(statement.trimmingPrefix("And because ").trimmingPrefix("Because ").prefix(200))
  }

  func culprit(among names: [String]) -> Int? {
    // uv's reasoning can start at a dependency, and ends at the entry that requires it.
    let required: Substring = text.components(separatedBy: "you require ").dropFirst().last?.prefix { $0 != " " } ?? ""
    let stated: String? = cause?.replacing("download and ", with: "").replacing("to build ", with: "")
    let words: [Substring] = stated.map { text in text.split { " `'(>".contains($0) } + [required] } ?? []
    return words.map { PythonRequirements.name(in: String($0)) }.filter { !$0.isEmpty }.compactMap(names.firstIndex).first
  }

  /// Whether it is about this entry's URL or path.
  func concerns(source line: String) -> Bool {
    let name: String = InstallationFailure.sourceName(line)
    return !name.isEmpty && text.contains("/" + name)
  }

  /// The last part of an entry's URL or path. The other parts can hold credentials.
  static func sourceName(_ line: String) -> String {
    let location: Substring = line.split { " ;#?[".contains($0) }.first { $0.contains("/") } ?? ""
    let path: String = location.split(separator: "/").dropFirst(location.contains("://") ? 2 : 0).joined(separator: "/")
    return String(path.prefix { $0 != "@" }.split(separator: "/").last ?? "")
  }
}

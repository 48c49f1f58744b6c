// Merges warnings that differ only in the resource or key that they are about.
import Foundation

enum RepeatedWarnings {
  private static let repeatsMin: Int = 3

  /// The first of each kind stays, and lists the subjects of the others.
  static func merged(_ lines: [String]) -> [String] {
    let parsed: [(kind: String, subject: String)?] = lines.map(parts)
    var subjects: [String: [String]] = [:]
    for case let (kind, subject)? in parsed { subjects[kind, default: []].append(subject) }
    var printed: Set<String> = []
    return zip(lines, parsed).compactMap { line, parts in
      guard let kind = parts?.kind, let all = subjects[kind], all.count >= repeatsMin, Set(all).count == all.count else { return line }
      return printed.insert(kind).inserted ? "\(line) (also for \(all.dropFirst().joined(separator: ", ")))" : nil
    }
  }

  /// The subject is the logical id after the location, or else a key's path as in "reads in `functions.list`".
  private static func parts(of line: String) -> (kind: String, subject: String)? {
    guard let located = line.prefixMatch(of: #/warning: ([^ :]+)(?::\d+:\d+)?: /#) else { return nil }
    let message: Substring = line[located.range.upperBound...]
    guard let subject = message.prefixMatch(of: #/([A-Z][\w.]*): /#)?.1 ?? message.firstMatch(of: #/ reads in `([^`]+)`/#)?.1
    else { return nil }
    return (String(located.1 + " " + message[..<subject.startIndex] + message[subject.endIndex...]), String(subject))
  }
}

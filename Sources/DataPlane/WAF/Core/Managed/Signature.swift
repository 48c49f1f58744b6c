// What a managed rule looks for in each decoded value.
import Proxy

/// One way in which a value can match. The tests go from cheap to expensive: a trait, a pattern, then a detector.
///
/// SAFETY: the pattern is one of `ManagedPatterns`, which live as long as the process.
struct Clue {
  /// The value needs one of these. 0 for any value.
  let traits: UInt64
  private let pattern: Unmanaged<RulePattern>
  private let detector: Detector?

  fileprivate init(_ traits: [TextTrait], _ pattern: RulePattern, then detector: Detector? = nil) {
    (self.traits, self.pattern, self.detector) = (TextTrait.mask(traits), .passUnretained(pattern), detector)
  }

  @inline(__always)
  func test(_ value: ValueList.Value, _ workspace: PatternWorkspace) -> Truth {
    if traits != 0 && value.traits & traits == 0 { return .no }
    let truth: Truth = pattern._withUnsafeGuaranteedRef { $0.search(value.text, workspace) }
    return truth == .no ? .no : detector.map { Truth($0.reports(value.text)) } ?? truth
  }
}

enum Signature: Sendable {
  case metadataService, localFile, localFileInBody, remoteFile, restrictedExtension, exploitablePath, adminPath
  case xss, sqlInjection, sqlPattern, sqlPatternInHeader, java, log4j, react

  private typealias Patterns = ManagedPatterns

  var clues: [Clue] {
    switch self {
    case .metadataService: [Clue([.linkLocal], Patterns.metadataAddress), Clue([.scheme], Patterns.metadataURL)]
    case .localFile, .localFileInBody:
      [
        Clue([.twoDots, .overlong], self == .localFile ? Patterns.parentFolder : Patterns.climbingPath),
        Clue([.twoDots, .systemFolder, .hiddenFile, .escape], Patterns.systemFile),
      ]
    case .remoteFile: [Clue([.scheme], Patterns.remoteFile)]
    case .restrictedExtension: [Clue([.dot], Patterns.restrictedExtension)]
    case .exploitablePath: [Clue([], Patterns.exploitablePath)]
    case .adminPath: [Clue([], Patterns.adminPath)]
    case .xss:
      [
        Clue([.angle], Patterns.tag, then: .xss), Clue([.equals], Patterns.attribute, then: .xss),
        Clue([.scriptScheme], Patterns.scriptURL),
        Clue([.call], Patterns.scriptCall),
      ]
    case .sqlInjection:
      [
        Clue([.quote], Patterns.sqlAfterQuote, then: .sqlInjection), Clue([.select, .call], Patterns.sqlWord, then: .sqlInjection),
        Clue([.quote, .equals, .angle, .sqlPunctuation, .twoDashes, .wordAfterNumber], Patterns.sqlAtStart, then: .sqlInjection),
      ]
    case .sqlPattern: Signature.sqlPhrases(after: .quote) + [Clue([.semicolon], Patterns.sqlStatement)]
    // Most requests have double quotes and semicolons in their headers.
    case .sqlPatternInHeader: Signature.sqlPhrases(after: .apostrophe)
    case .java: [Clue([.java, .classMember, .javaStream, .base64JavaStream, .hexJavaStream, .call], Patterns.java)]
    case .log4j: [Clue([.dollar], Patterns.log4j)]
    case .react: [Clue([.dollar], Patterns.react)]
    }
  }

  /// The condition type of a match in the log record.
  var condition: String? { self == .xss ? "XSS" : self == .sqlInjection ? "SQL_INJECTION" : nil }

  private static func sqlPhrases(after quote: TextTrait) -> [Clue] {
    [
      Clue([.select], Patterns.sqlSelect), Clue([.call], Patterns.sqlCall), Clue([.sqlSystemName], Patterns.sqlSystemName),
      Clue([quote], Patterns.sqlCondition),
    ]
  }
}

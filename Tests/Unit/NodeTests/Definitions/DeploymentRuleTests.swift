// Owns: the table of what a node does when its file, what the file was, and what rules in the cluster are so or so.
import Testing

@testable import Node

@Suite struct DeploymentRuleTests {
  /// Revisions by letter; `-` is none, `!` a file that cannot be read, `0` what was withdrawn.
  private static func digest(_ letter: Character) -> RevisionDigest? {
    letter.isLetter ? RevisionDigest(bytes: [UInt8](repeating: letter.asciiValue!, count: RevisionDigest.byteCount)) : nil
  }

  private static func file(_ letter: Character) -> FiledRevision {
    letter == "!" ? .unreadable : digest(letter).map { .holds($0) } ?? .absent
  }

  /// What was deployed one after the other, the last letter ruling.
  private static func ruling(_ letters: String) -> Deployment? {
    letters.reduce(nil) { before, letter in
      letter == "-" ? nil : Deployment(digest(letter), api: "shop", node: "b", over: before)
    }
  }

  struct Row: Sendable, CustomTestStringConvertible {
    let occasion: DeploymentOccasion
    /// The file now, the file as it was weighed last, what was deployed, and by whom last.
    let file: Character, last: Character, deployed: String, isMine: Bool
    let step: DeploymentStep
    let remembered: Character

    init(
      _ occasion: DeploymentOccasion, _ file: Character, _ last: Character, _ deployed: String, mine: Bool = false, _ step: DeploymentStep,
      _ remembered: Character
    ) {
      (self.occasion, self.file, self.last, self.deployed, isMine) = (occasion, file, last, deployed, mine)
      (self.step, self.remembered) = (step, remembered)
    }

    var testDescription: String { "\(occasion): file \(file), last \(last), deployed \(deployed)\(isMine ? " by this node" : "")" }
  }

  static let rows: [Row] = [
    // Nobody has deployed the API: the file is the first.
    Row(.start, "a", "-", "-", .deploy, "a"), Row(.reload, "a", "-", "-", .deploy, "a"),
    Row(.heard, "a", "-", "-", .follow(.unchanged), "-"),
    // Equal files are one revision.
    Row(.start, "a", "-", "a", .follow(.same), "a"), Row(.reload, "b", "a", "ab", .follow(.same), "b"),
    Row(.heard, "b", "a", "ab", .follow(.same), "b"), Row(.force, "a", "a", "a", .follow(.same), "a"),
    // A file that has changed is deployed.
    Row(.reload, "b", "a", "a", .deploy, "b"), Row(.start, "b", "a", "a", .deploy, "b"),
    Row(.heard, "b", "a", "a", .follow(.replaced), "a"),
    // One that has not changed overrides nothing, unless it is to.
    Row(.reload, "a", "a", "ab", .follow(.unchanged), "a"), Row(.start, "a", "a", "ab", .follow(.unchanged), "a"),
    Row(.force, "a", "a", "ab", .deploy, "a"),
    // It has changed, and so has what rules: who asks for it gets it, who only starts does not.
    Row(.reload, "c", "a", "ab", .deploy, "c"), Row(.start, "c", "a", "ab", .follow(.replaced), "c"),
    Row(.start, "c", "a", "ab", mine: true, .deploy, "c"),
    // A new node brings an old file.
    Row(.start, "a", "-", "ab", .follow(.replaced), "a"), Row(.start, "a", "-", "b", .follow(.replaced), "a"),
    // The file has caught up with a revision that others have replaced since.
    Row(.reload, "b", "a", "abc", .follow(.replaced), "b"), Row(.force, "b", "a", "abc", .deploy, "b"),
    // Back to an earlier revision, where the one that rules was this node's file, or its doing.
    Row(.reload, "a", "b", "ab", .deploy, "a"), Row(.reload, "a", "-", "ab", mine: true, .deploy, "a"),
    // The API is taken out of the configuration.
    Row(.reload, "-", "a", "a", .withdraw, "-"), Row(.reload, "-", "a", "ab", .follow(.absent), "-"),
    Row(.force, "-", "a", "ab", .withdraw, "-"), Row(.reload, "-", "-", "a", .follow(.absent), "-"),
    Row(.start, "-", "a", "a", .follow(.absent), "-"), Row(.start, "-", "a", "a", mine: true, .withdraw, "-"),
    Row(.heard, "-", "a", "a", .follow(.absent), "a"),
    // It was withdrawn elsewhere, and comes back when its file changes, or where it was withdrawn.
    Row(.reload, "a", "a", "a0", .follow(.unchanged), "a"), Row(.start, "a", "a", "a0", .follow(.unchanged), "a"),
    Row(.reload, "b", "a", "a0", .deploy, "b"), Row(.reload, "a", "-", "a0", mine: true, .deploy, "a"),
    Row(.start, "a", "-", "a0", mine: true, .deploy, "a"), Row(.start, "a", "-", "a0", .follow(.replaced), "a"),
    // The file cannot be read: what was deployed goes on.
    Row(.start, "!", "a", "a", .follow(.unreadable), "a"), Row(.heard, "!", "a", "ab", .follow(.unreadable), "a"),
  ]

  @Test(arguments: rows) func what(_ row: Row) {
    let (step, last) = DeploymentRule.step(
      row.occasion, file: Self.file(row.file), last: Self.digest(row.last), ruling: Self.ruling(row.deployed), isMine: row.isMine)
    #expect(step == row.step)
    #expect(last == Self.digest(row.remembered))
  }
}

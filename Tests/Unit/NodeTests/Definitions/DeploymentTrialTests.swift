// Owns: the cases of finding what can be served when not all that was deployed can be.
import Testing

@testable import Config
@testable import Node

@Suite struct DeploymentTrialTests {
  private func wish(_ id: String, _ first: String?, else fallback: String? = nil, sure: Bool = false) -> DeploymentWish<String> {
    DeploymentWish(id: id, first: first, fallback: sure ? first : fallback, isSure: sure)
  }

  /// Compiles whatever does not contain what is bad, and not two that end alike.
  private func compile(_ sources: [String]) throws(CompileFault) -> String {
    let bad = sources.filter { $0.contains("bad") }
    if !bad.isEmpty { throw CompileFault(faults: bad) }
    if Set(sources.map(\.last)).count < sources.count { throw CompileFault(description: "two share a host") }
    return sources.joined(separator: " ")
  }

  @Test func allThatIsWishedForIsServedWhereItCanBe() throws {
    var attempts = 0
    let result = try DeploymentTrial.settle([wish("a", "a2", else: "a1"), wish("b", nil, else: "b7"), wish("c", "c3", sure: true)]) {
      (sources: [String]) throws(CompileFault) in
      attempts += 1
      return try compile(sources)
    }
    #expect(result.compiled == "a2 c3" && result.chosen == ["a2", nil, "c3"] && result.refused.isEmpty && attempts == 1)
  }

  @Test func whatCannotBeServedLeavesTheOldOneAndTheOthers() throws {
    let wishes = [wish("a", "a-bad", else: "a1"), wish("b", "b2", else: "b4"), wish("c", "c2", else: nil), wish("d", "d9", sure: true)]
    let result = try DeploymentTrial.settle(wishes, compile)
    #expect(result.compiled == "a1 b2 d9" && result.chosen == ["a1", "b2", nil, "d9"])
    #expect(result.refused.map(\.wish) == [0, 2] && result.refused.map(\.reason) == [["a-bad"], ["two share a host"]])
  }

  @Test func whatTheOperatorWantsIsNotTradedAway() {
    let bad = wish("a", "a-bad", sure: true)
    #expect(throws: CompileFault.self) { try DeploymentTrial.settle([bad], compile) }
    #expect(throws: CompileFault.self) { try DeploymentTrial.settle([bad, wish("b", "b1", else: "b2")], compile) }
  }
}

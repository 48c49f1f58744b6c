// The progress and the retries of Python installations.
import Testing

@testable import Builds

@Suite struct InstallationTests {
  @Test(arguments: [
    (["Building a==1", "Downloading b (6MiB)", "Downloaded b"], "Building a==1"),
    (["Building a==1", "Downloading b (6MiB)", "Downloading b"], "Building a==1"),
    (["Building a==1", "Built a==1"], ""),
    (["Downloading b (6MiB)", "Installed 2 packages in 1ms"], ""),
    (["Collecting a", "Collecting b"], "Collecting b"),
  ])
  func onlyAnUnfinishedStepIsNamed(lines: [String], expected: String) {
    var steps: InstallationSteps = InstallationSteps()
    for line in lines { steps.read(line) }
    let named: String = steps.current ?? ""
    #expect(named == expected)
  }

  @Test func retriesBackOff() {
    let attempt: @Sendable () -> Bool = ProjectBuilder.backingOff([{ true }])
    let rounds: [Int] = (1...200).filter { _ in attempt() }
    #expect(rounds == [1, 2, 4, 8, 16, 32, 64, 128, 192])
  }
}

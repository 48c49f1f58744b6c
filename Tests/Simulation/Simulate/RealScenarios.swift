// What happens to simulated clusters in the unit tests, happening to real processes.
import ArgumentParser
import SimulationKit

struct RealScenarios: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "scenarios", abstract: "Lets happen to real processes what happens to simulated clusters, and checks what comes of it.",
    discussion: "Takes about a minute, and no machine of its own: it measures nothing.")
  @Option(help: "Only scenarios whose names contain this.") var named = ""
  @OptionGroup var options: RealOptions

  func run() throws {
    try options.begin(losing: 0)
    for scenario in ClusterScenario.all where named.isEmpty || scenario.description.contains(named) {
      let cluster = RealCluster(nodes: ClusterScenario.nodes, seed: options.seed)
      defer { cluster.end() }
      try scenario.happen(to: cluster)
      say("real processes: \(scenario)")
    }
  }
}

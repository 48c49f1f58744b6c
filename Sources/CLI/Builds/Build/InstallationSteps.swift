// Follows the output of pip or uv, to name the step that an installation is waiting for.

struct InstallationSteps {
  private static let countMax: Int = 1_000

  private var unfinished: [String] = []

  var current: String? { unfinished.last }

  /// uv runs steps in parallel and reports the end of each. A step of pip ends when the next one starts.
  mutating func read(_ line: String) {
    let words: [Substring] = line.split(separator: " ")
    guard words.count > 1 else { return }
    switch words[0] {
    case "Collecting", "Installing": unfinished = [line]
    case "Resolved", "Prepared", "Installed", "Successfully": unfinished = []
    case "Building" where line.contains("finished with status"): unfinished = []
    case "Building", "Downloading", "Built", "Downloaded":
      unfinished.removeAll { $0.split(separator: " ")[1] == words[1] }
      // Older releases of uv end a download with "Downloading NAME", without the size. A URL can hold credentials.
      let starts: Bool = words[0] == "Building" || words[0] == "Downloading" && words.count > 2 && !line.contains("://")
      if starts, unfinished.count < InstallationSteps.countMax { unfinished.append(line) }
    default: break
    }
  }
}

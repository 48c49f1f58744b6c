// `tidegate status`, `tidegate top` and `tidegate stats`.
import Foundation
import Runtime

extension NodeCommands {
  /// Prints the cluster at a glance.
  /// - Returns: 0 when every node and every endpoint is well, else 1.
  public static func status(configuration path: String) -> Int32 {
    guard let (configuration, _) = load(path) else { return 1 }
    do throws(AdminClient.Failure) {
      let glance = try glance(AdminClient(configuration))
      Terminal.output.write(glance.text(), isStyled: glance.isColoured)
      return glance.isWell ? 0 : 1
    } catch { return fail(error.description) }
  }

  /// Shows the cluster until it is interrupted: on a terminal in one place, else a picture behind the other.
  /// - Parameters:
  ///   - seconds: between two looks.
  ///   - count: how often; nil for ever.
  public static func top(configuration path: String, seconds: Double, count: Int?) -> Int32 {
    guard let (configuration, _) = load(path) else { return 1 }
    let client = AdminClient(configuration, timeoutSeconds: 5)
    let isTerminal = isatty(STDOUT_FILENO) == 1
    var looks = 0
    while true {
      var size = winsize()
      let rows = isTerminal && ioctl(STDOUT_FILENO, UInt(TIOCGWINSZ), &size) == 0 && size.ws_row > 0 ? Int(size.ws_row) : 60
      let text: String
      do throws(AdminClient.Failure) {
        var glance = try glance(client)
        if size.ws_col > 0 { glance.columns = Int(size.ws_col) }
        let others = glance.text(routesMax: 0).split(separator: "\n", omittingEmptySubsequences: false).count
        text = glance.text(routesMax: max(1, rows - others - 1))
      } catch {
        // It may be starting again.
        if looks == 0 {
          complain(error.description)
          return 1
        }
        text = "\(error.description)\n"
      }
      // Written at once: a pipe would keep it back.
      let separator: String = isTerminal ? "\u{1B}[H\u{1B}[J" : looks > 0 ? "\n" : ""
      guard Terminal.output.write(separator + text, isStyled: isTerminal) else { return 1 }
      looks += 1
      if let count, looks >= count { return 0 }
      usleep(UInt32(seconds * 1_000_000))
    }
  }

  /// Prints what `/stats` says.
  public static func stats(configuration path: String, cluster: Bool, json: Bool) -> Int32 {
    show("/stats?\(cluster ? "scope=cluster&" : "")format=\(json ? "json" : "text")", path)
  }

  /// Prints the response to `/kubernetes`.
  public static func kubernetes(configuration path: String, search: String, json: Bool) -> Int32 {
    show("/kubernetes?search=\(PercentEncoding.encoded(search.utf8))&format=\(json ? "json" : "text")", path)
  }

  private static func glance(_ client: AdminClient) throws(AdminClient.Failure) -> Glance {
    let isColoured = isatty(STDOUT_FILENO) == 1 && ProcessInfo.processInfo.environment["NO_COLOR"] == nil
    return Glance(
      members: try client.json("/members"), overview: try client.json("/overview?scope=cluster"), apis: try client.json("/apis?minutes=5"),
      isColoured: isColoured)
  }
}

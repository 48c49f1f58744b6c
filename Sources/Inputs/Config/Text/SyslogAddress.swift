// The address of a syslog server, as the configuration writes it.
import APIModel
import Runtime

/// `syslog://10.0.0.5:514`, `syslog:///dev/log`, either with `?facility=local3`.
public struct SyslogAddress: Equatable, Sendable {
  public enum Place: Equatable, Sendable {
    case network(HostPort)
    case socket(String)
  }

  public static let scheme = "syslog://"
  /// RFC 5424 §6.2.1, in the order of their numbers.
  private static let facilities = [
    "kern", "user", "mail", "daemon", "auth", "syslog", "lpr", "news", "uucp", "cron", "authpriv", "ftp", "ntp", "audit", "alert", "clock",
    "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7",
  ]

  public var place: Place
  public var facility: Int

  public static func parse(_ text: String) throws(Quantities.Refusal) -> SyslogAddress {
    let parts = text.dropFirst(scheme.count).split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
    var facility = "local7"
    if parts.count > 1 {
      guard parts[1].hasPrefix("facility=") else { throw .init("syslog accepts `?facility=` only") }
      facility = String(parts[1].dropFirst(9))
    }
    guard let number = facilities.firstIndex(of: facility) else {
      throw .init("`\(Shown.text(facility))` is not a facility; use one of \(facilities.joined(separator: ", "))")
    }
    if parts[0].hasPrefix("/") { return SyslogAddress(place: .socket(String(parts[0])), facility: number) }
    return SyslogAddress(place: .network(try HostPort.parse(String(parts[0]))), facility: number)
  }
}

// Reads a time zone's file from the system's tz database.
import Glibc
import Runtime

public enum TimeZoneFile {
  private static let bytesMax: Int = 64 << 10

  /// Nil for UTC, which needs no database. `TZDIR` names the database's folder, as it does for libc.
  public static func read(_ name: String) throws(TriggerError) -> [UInt8]? {
    if name == "UTC" || name == "Etc/UTC" { return nil }
    let folder: String = getenv("TZDIR").map { String(cString: $0) } ?? "/usr/share/zoneinfo"
    // Names in lower case, such as `localtime`, are no zones and differ between machines.
    let isName: Bool =
      name.first?.isUppercase == true && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/_+-".contains($0)) }
    if isName, let file = fopen(folder + "/" + name, "rbe") {
      defer { fclose(file) }
      var bytes: [UInt8] = Array(repeating: 0, count: bytesMax)
      let count: Int = Int(fread(&bytes, 1, bytesMax, file))
      if bytes.starts(with: "TZif".utf8) { return Array(bytes[..<count]) }
    }
    let advice: String = access(folder, R_OK) == 0 ? "use a name such as Europe/Berlin" : "install the package tzdata"
    throw TriggerError("ScheduleExpressionTimezone", "the time zone \(Shown.text(name)) is not known; \(advice)")
  }
}

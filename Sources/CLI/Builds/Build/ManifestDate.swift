// Dates a Python manifest, so that `dev` can install the packages that its author had.
import CPrograms
import Foundation
import Functions

struct ManifestDate {
  private static let ageSecondsMin: Double = 180 * 86_400
  /// Before it, setuptools does not work with current installers, and Zappa refuses Python 3.7.
  private static let earliestDay: String = "2019-05-01"
  /// 2018-11-19.
  private static let python37Seconds: Double = 1_542_585_600

  /// In May 2024, the tools had wheels and still worked on Python 3.8. Later releases may only claim to.
  static let python38: ManifestDate = ManifestDate(day: "2024-05-01", runtime: "python3.8", predatesRuntime: false)

  /// Such as `2021-06-30`.
  let day: String

  /// The Python that was usual on Lambda when the manifest was written. Its pinned releases have wheels for it.
  let runtime: String
  /// Whether the manifest is older than Python 3.7 on Lambda, which is the oldest that runs here.
  let predatesRuntime: Bool

  /// Whether the project is older than `day`, and so may be written for a Python before 3.7.
  var isEarliest: Bool { day == ManifestDate.earliestDay }
  /// Until pip 20.3, a list's own versions won over those that its packages asked for.
  var allowsConflicts: Bool { day < "2020-12-01" }

  /// For a tool that no manifest lists.
  var forUnlistedTool: ManifestDate { ManifestDate(day: max(day, ManifestDate.python38.day), runtime: runtime, predatesRuntime: false) }

  /// The releases to try, in order: those of an uncommitted edit, of the last commit to the code or a template, of the last commit to
  /// the file, and today's.
  /// Nil stands for today's, which also replace a date that is recent or unknown. A production build gets no others.
  static func candidates(for file: String, context: BuildContext) -> [ManifestDate?] {
    guard let session = context.sessionFolder, !PythonInstaller.hasOwnIndex else { return [nil] }
    func lastCommit(to paths: [String]) -> Double? {
      let stored: String = "\(session)/commits/\(context.cache.digest(paths))"
      if !BuildFiles.exists(stored) {
        let arguments: [String] = ["git", "log", "-1", "--no-show-signature", "--format=%ct", "--"] + paths
        try? BuildFiles.write((try? ExternalCommand(arguments, in: BuildFiles.parent(file)).run()) ?? "", to: stored)
      }
      let seconds: Double? = BuildFiles.text(stored).flatMap { Double($0.prefix(while: \.isNumber)) }
      return seconds.flatMap { Date().timeIntervalSince1970 - $0 > ageSecondsMin ? $0 : nil }
    }
    func day(after seconds: Double) -> String {
      max(String(Date(timeIntervalSince1970: seconds + 86_400).description.prefix(10)), earliestDay)
    }
    let files: [String] = [file, "Pipfile.lock", "poetry.lock", "uv.lock"]
    // A manifest that was never committed is probably one that the user has added for the old code beside it.
    guard let listed = lastCommit(to: files) ?? lastCommit(to: files + ["*.py"]) else { return [nil] }
    let runtime: String = "python3.\(max(7, (Int(day(after: listed).prefix(4)) ?? 0) - 2013))"
    let older: ManifestDate = ManifestDate(day: day(after: listed), runtime: runtime, predatesRuntime: listed < python37Seconds)
    // A later commit to a template often names a runtime that the old releases do not support.
    guard let edited = lastCommit(to: files + [":/*.py", ":/*template.y*ml", ":/*serverless.y*ml"]) else { return [nil, older] }
    let newer: ManifestDate = ManifestDate(day: day(after: edited), runtime: runtime, predatesRuntime: older.predatesRuntime)
    let isSameMonth: Bool = newer.day.prefix(7) == older.day.prefix(7)
    // The list may now name later releases. Its other pins still need the old Python.
    let current: ManifestDate? = uncommittedEdit(to: files, in: BuildFiles.parent(file)).map {
      ManifestDate(day: day(after: $0), runtime: runtime, predatesRuntime: older.predatesRuntime)
    }
    let committed: [ManifestDate?] = isSameMonth ? [newer, nil] : [newer, older, nil]
    return current == nil ? committed : [current] + committed
  }

  /// The time of the last edit, if a file differs from its commit. A fresh clone can differ in its line endings.
  private static func uncommittedEdit(to files: [String], in folder: String) -> Double? {
    let arguments: [String] = ["git", "diff-index", "--shortstat", "--diff-filter=a", "--ignore-space-at-eol", "HEAD", "--"] + files
    let summary: String? = try? ExternalCommand(arguments, in: folder).run()
    guard summary?.range(of: #" [1-9]\d* (insertion|deletion)"#, options: .regularExpression) != nil else { return nil }
    return files.compactMap { file -> Double? in
      var status: stat = stat()
      return stat(BuildFiles.absolute(file, in: folder), &status) == 0 ? Double(status.st_mtim.tv_sec) : nil
    }.max()
  }

  /// The first import in the code below `source` that the installed packages no longer satisfy.
  static func failingImport(of source: String, from packages: String, builder: PythonBuilder) -> String? {
    let script: String = String(cString: tg_program_python_imports)
    let stored: String? = try? builder.context.cache.entry("imports", key: [script, source, packages]) { output in
      var command: ExternalCommand = ExternalCommand(
        [try builder.installer().python.executable, "-I", "-S", "-c", script, packages, source], in: output)
      // A package may call AWS when it is imported, so it must find no credentials.
      command.environment = ["HOME": output, "AWS_EC2_METADATA_DISABLED": "true"]
      command.timeoutSeconds = 60
      try BuildFiles.write((try? command.run()) ?? "", to: output + "/report")
    }
    let lines: [Substring] = stored.flatMap { BuildFiles.text($0 + "/report") }?.split(separator: "\n") ?? []
    return lines.last { $0.hasPrefix("failed: ") }.map { String($0.trimmingPrefix("failed: ")) }
  }
}

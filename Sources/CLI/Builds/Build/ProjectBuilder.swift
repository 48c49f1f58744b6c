// Builds the functions of a stack for `tidegate dev` and `tidegate invoke`.
import CloudFormation
import Foundation
import Functions
import Runtime
import Node

/// Holds no state but its folder, so the master process and the serving process can each have one.
public struct ProjectBuilder {
  public struct Outcome {
    /// The value for the stack's `build` key.
    public var folder: String?
    public var notices: [String]
    /// Files and folders to watch.
    public var inputs: [String]
    public var failedInstallation: FailedInstallation?
  }

  /// Lasts as long as the command runs.
  let sessionFolder: String
  let progress: (String) -> Void

  public init(sessionFolder: String, progress: @escaping (String) -> Void) {
    self.sessionFolder = sessionFolder
    self.progress = progress
  }

  /// Lets the function host find the interpreters that builds choose. Call it before the host starts and before threads exist.
  public func extendSearchPath() {
    let inherited: String = ProcessInfo.processInfo.environment["PATH"] ?? "/usr/local/bin:/usr/bin:/bin"
    setenv("PATH", "\(sessionFolder)/\(PythonInterpreter.launcherFolderName):\(inherited)", 1)
  }

  /// Does only the work that edits have made necessary. A function that cannot be built carries the reason.
  public func build(_ recipes: [BuildRecipe], stack: String) -> Outcome {
    let context: BuildContext = BuildContext(root: ProjectBuilder.root(of: recipes), sessionFolder: sessionFolder, progress: progress)
    var manifest: BuildManifest = BuildManifest()
    for recipe in recipes {
      do { manifest.functions[recipe.logicalID] = try FunctionBuilder(recipe, context: context).build() } catch {
        let step: String = FailureAdvice.text(forBuild: "\(error)").map { "; " + $0 } ?? ""
        manifest.functions[recipe.logicalID, default: BuiltFunction(signature: recipe.signature)].failure = "\(error)" + step
      }
    }
    try? SetupPython.record(recipes, manifest, session: sessionFolder)
    let folder: String? = try? context.tolerating {
      try BuildFiles.write(manifest.text, to: "\(sessionFolder)/builds/\(stack)/\(BuildManifest.fileName)")
      return "\(sessionFolder)/builds/\(stack)"
    }
    let retries: [@Sendable () -> Bool] = context.retries
    let failed: FailedInstallation? =
      retries.isEmpty ? nil : FailedInstallation(name: "stack " + stack, attempt: ProjectBuilder.backingOff(retries))
    return Outcome(folder: folder, notices: context.notices, inputs: context.watchedPaths, failedInstallation: failed)
  }

  /// pip reports a misspelled name like an outage. So the pause between attempts doubles, from 15 seconds to 16 minutes.
  static func backingOff(_ retries: [@Sendable () -> Bool]) -> @Sendable () -> Bool {
    let rounds: Locked<Int> = Locked(0)
    return {
      let isDue: Bool = rounds.withLock { round in
        round += 1
        return round.nonzeroBitCount == 1 || round.isMultiple(of: 64)
      }
      return isDue && retries.contains { $0() }
    }
  }

  /// The current folder if the template is inside it or was generated, and otherwise the template's folder.
  static func root(of recipes: [BuildRecipe]) -> String {
    let current: String = FileManager.default.currentDirectoryPath
    let template: String = BuildFiles.absolute(recipes.first?.file ?? "template")
    return [current, BuildCache().folder].contains { template.hasPrefix($0 + "/") } ? current : BuildFiles.parent(template)
  }
}

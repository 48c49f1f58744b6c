// The version and commit of this build.

public enum Version {
  /// The release that this tree becomes (CHANGELOG.md).
  public static let number: String = "0.4.0"

  private static let storedCommit: Locked<String> = Locked("unknown")

  /// The executable sets this at its start. Compiling it into Node would rebuild Node after every commit.
  public static var commit: String {
    get { storedCommit.withLock { $0 } }
    set { storedCommit.withLock { $0 = newValue } }
  }

  /// `tidegate 0.4.0 (commit 4ab49af)`, followed by `(debug)` in a debug build.
  public static var text: String {
    #if DEBUG
      "tidegate \(number) (commit \(commit)) (debug)"
    #else
      "tidegate \(number) (commit \(commit))"
    #endif
  }
}

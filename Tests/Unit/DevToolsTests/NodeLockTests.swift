// Which installed versions the lock file of each package manager allows.
import Testing

@testable import Builds

@Suite struct NodeLockTests {
  /// Each entry locks NAME at VERSION.
  private static let entries: [(file: String, entry: String)] = [
    ("package-lock.json", "\"node_modules/NAME\": {\n \"version\": \"VERSION\"\n},\n"),
    ("package-lock.json", "\"node_modules/alias\": {\"name\": \"NAME\", \"version\": \"VERSION\"},\n"),
    ("package-lock.json", "\t\"NAME\": {\n\t\t\"version\": \"VERSION\"\n\t},\n"),
    ("pnpm-lock.yaml", "  NAME@VERSION(peer@1.0.0):\n    dev: false\n"),
    ("pnpm-lock.yaml", "  /NAME/VERSION_peer@1.0.0:\n    dependencies:\n      other: 1.0.0_peer@1.0.0\n"),
    ("yarn.lock", "\"NAME@^1\", \"NAME@*\":\r\n  version \"VERSION\"\r\n  integrity sha1-abc\r\n"),
    ("yarn.lock", "\"NAME@^1\":\n  \"resolved\" \"https://npm.test/NAME/download/leaf-VERSION.tgz\"\n  \"version\" \"VERSION\"\n"),
    ("yarn.lock", "__metadata:\n\"NAME@npm:^1\":\n  version: VERSION\n  resolution: \"NAME@npm:VERSION\"\n"),
    ("bun.lock", "\"NAME\": [\"NAME@VERSION\", \"\", {}],\n"),
  ]

  @Test func onlyTheWholeNameAndVersionMatch() throws {
    let folder: TemporaryFolder = try #require(TemporaryFolder(prefix: "tidegate-test"))
    let locked: [(name: String, version: String)] = [
      ("tea-leaf", "1.0.0"), ("leaf", "1.0.10"), ("@s/leaf", "1.0.2"), ("leaf", "1.0.3-rc.1"),
    ]
    for (index, (file, entry)) in NodeLockTests.entries.enumerated() {
      let text: String = locked.map { entry.replacing("NAME", with: $0.name).replacing("VERSION", with: $0.version) }.joined()
      try BuildFiles.write(text, to: "\(folder.path)/\(index)/\(file)")
      let lock: NodeLock? = NodeLock(in: "\(folder.path)/\(index)", declared: nil, members: [])
      let allowed: [String] = ["leaf", "@s/leaf"].flatMap { name in
        ["1.0.0", "1.0.1", "1.0.10", "1.0.2", "1.0.3", "1.0.3-rc", "1.0.3-rc.1"].filter { version in
          InstalledPackage(name, inYarnArchive: "a-npm-\(version)-0123456789.zip/node_modules/").map { lock?.allows($0) } == true
        }.map { "\(name)@\($0)" }
      }
      #expect(allowed == ["leaf@1.0.10", "leaf@1.0.3-rc.1", "@s/leaf@1.0.2"], "\(entry)")
      #expect(lock?.lists("leaf") == !entry.contains("alias"), "\(entry)")
    }
  }
}

// Lambda searches its own shared libraries before those of the code and the layers. This gives the host's libraries that place.

/// The host has many more libraries than Lambda, so only those of a base system and of the interpreters take precedence.
enum SystemLibraries {
  private static let stems: Set<Substring> = Set(
    """
    acl anl attr blkid brotlicommon brotlidec brotlienc bz2 c cap cares com_err crypt crypto curl dl expat ffi gcc_s gcrypt gmp gpg-error
    gssapi_krb5 icudata icui18n icuuc idn2 k5crypto keyutils krb5 krb5support lz4 lzma m mount ncurses ncursesw nghttp2 node nsl pcre2-8
    pthread readline resolv rt selinux sqlite3 ssl stdc++ tinfo unistring util uuid uv xml2 z zstd
    """.split(whereSeparator: \.isWhitespace))

  /// The host's copies of those system libraries that the function brings too, by name.
  static func replacements(for deployment: FunctionDeployment, interpreter: Interpreter?) -> [String: String] {
    let own: [String] = (deployment.codeFolder.map { [$0, $0 + "/lib"] } ?? []) + (deployment.layersFolder.map { [$0 + "/lib"] } ?? [])
    #if arch(arm64)
      let triplet: String = "aarch64-linux-gnu"
    #else
      let triplet: String = "x86_64-linux-gnu"
    #endif
    let bundled: [String] = interpreter?.paths.filter { Files.name($0) == "lib" && $0 != "/usr/lib" } ?? []
    let system: [String] = bundled + ["/usr/lib/" + triplet, "/lib/" + triplet, "/usr/lib64", "/usr/lib"]
    var found: [String: String] = [:]
    for name in own.flatMap({ Files.names(in: $0) }) where name.hasPrefix("lib") && name.last?.isNumber == true {
      guard stems.contains(name.dropFirst(3).prefix { $0 != "." }) else { continue }
      found[name] = system.map { "\($0)/\(name)" }.first { Files.mode($0) != nil }
    }
    return found
  }
}

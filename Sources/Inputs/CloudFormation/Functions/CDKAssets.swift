// Finds the files that `cdk synth` and `serverless package` leave beside the template for code that it locates in S3.

/// Maps an S3 object of a synthesized template to a local file or folder.
enum CDKAssets {
  /// The path, relative to the template, of the asset that `location` names. Nil if there is none.
  static func path(for location: Node, of resource: Resource) -> String? {
    let key: String = location["S3Key"].or(location["Key"]).or(location).text ?? ""
    // The key of an asset has its hash. Before CDK 2 the hash is in the name of a parameter.
    let hash: String? = key.words().lazy.map { String(($0.after("AssetParameters") ?? $0).prefix(64)) }
      .first { $0.utf8.count == 64 && $0.allSatisfy(\.isHexDigit) }
    let expansion: Expansion = resource.expansion
    let file: String = expansion.source.file
    var candidates: [String] = []
    if let hash {
      if file.hasSuffix(".template.json"), let manifest = expansion.read(file.dropLast("template.json".count) + "assets.json", at: nil),
        let path = manifest["files"][hash]["source"]["path"].string
      {
        return path
      }
      candidates = ["asset." + hash, "asset.\(hash).zip"]
    }
    if let name = key.parts(separatedBy: "/").last, name.hasSuffix(".zip") || name.hasSuffix(".jar") {
      // The Serverless Framework's zip is named even if it is absent, so that the user learns where it is expected.
      if key.hasPrefix("serverless/") { return name }
      if hash != nil { candidates.append(name) }
    }
    return candidates.first { expansion.exists(Expansion.path($0, besides: resource.template.file)) }
  }
}

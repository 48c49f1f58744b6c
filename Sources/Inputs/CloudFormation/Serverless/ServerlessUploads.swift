// Translates the folders of the plug-in serverless-s3-sync into custom resources, which only `tidegate dev` sees and runs.
import Runtime

struct ServerlessUploads {
  private static let keys: Set<String> = ["localDir", "bucketName", "bucketNameKey", "bucketPrefix", "enabled"]

  let service: ServerlessService

  func add() {
    let settings: Node = service.root["custom"]["s3Sync"]
    guard service.plugins.has("s3-sync"), settings["noSync"].flag != true else { return }
    for (index, entry) in settings["buckets"].or(settings).items.enumerated() where entry["enabled"].flag != false {
      for (name, value) in entry.members where !ServerlessUploads.keys.contains(name) {
        service.expansion.warn(at: value.origin, "`\(Shown.text(name))` of `s3Sync` is ignored")
      }
      guard let folder = entry["localDir"].text else {
        service.expansion.warn(at: entry.origin, "this entry of `s3Sync` has no `localDir`, so it uploads nothing")
        continue
      }
      guard service.expansion.inputs.takesInventory else { continue }
      let outputs: [Node] = service.root["resources"].items.map { $0["Outputs"][entry["bucketNameKey"].text ?? ""]["Value"] }
      let properties: Node = [
        "ServiceToken": "s3-sync", "Folder": Node(Expansion.path(folder, besides: service.expansion.source.file)),
        "DestinationBucketName": outputs.reduce(entry["bucketName"]) { $0.or($1) }, "DestinationBucketKeyPrefix": entry["bucketPrefix"],
      ]
      service.add("S3Sync\(index + 1)", "Custom::S3Sync", at: entry, properties)
    }
  }
}

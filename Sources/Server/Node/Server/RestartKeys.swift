// The configuration keys that a reload cannot change.
import Config

enum RestartKeys {
  static func changed(in after: Configuration, over before: Configuration) -> [String] {
    var metrics = after.metrics
    metrics.cloudWatch = before.metrics.cloudWatch
    let keys: [(name: String, differs: Bool)] = [
      ("node.workers", before.node.workers != after.node.workers), ("node.data", before.node.data != after.node.data),
      ("admin.listen, and with it all of admin", before.admin.listen != after.admin.listen),
      ("cluster.listen", before.cluster?.listen != after.cluster?.listen), ("cluster.name", before.cluster?.name != after.cluster?.name),
      ("cache.ram", before.cache.ramBytes != after.cache.ramBytes), ("cache.disk", before.cache.diskBytes != after.cache.diskBytes),
      ("function_host.isolation", before.functions.isolation != after.functions.isolation),
      ("function_host.extensions", before.functions.startsExtensions != after.functions.startsExtensions),
      ("dns.listen", before.dns?.listen ?? [] != after.dns?.listen ?? []),
      ("node.storage_keys", before.node.storage.keys != after.node.storage.keys),
      ("node.decrypt_storage", before.node.storage.decrypts != after.node.storage.decrypts),
      ("cache.disk_key", before.cache.diskKey != after.cache.diskKey),
      ("metrics", before.metrics != metrics), ("cluster.advertise", before.cluster?.advertise != after.cluster?.advertise),
      ("node.weight", before.node.weight != after.node.weight),
      ("kubernetes", before.kubernetes != after.kubernetes),
    ]
    return keys.filter(\.differs).map(\.name)
  }
}

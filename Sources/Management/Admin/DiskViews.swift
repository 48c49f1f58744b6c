// The metrics of the disk cache.
import Cache
import Gateway
import Runtime

enum DiskViews {
  /// None where nothing is kept on disk.
  static func families(_ standing: DiskStanding?) -> [MetricFamily] {
    guard let standing else { return [] }
    let figures = standing.figures
    let lookups = [("hit", figures.hits), ("miss", figures.misses)].map {
      MetricSeries(labels: ["result": $0.0], value: .counter($0.1))
    }
    return [
      gauge("tidegate_cache_disk_on", "1 if the disk cache is in use, otherwise 0.", standing.isOn ? 1 : 0),
      gauge("tidegate_cache_disk_bytes", "Size of the disk cache's files, as last measured.", Int(clamping: figures.bytes)),
      gauge(
        "tidegate_cache_disk_entries", "Estimated number of records in the disk cache.", Int(clamping: figures.recordsEstimate)),
      gauge("tidegate_cache_disk_pending_bytes", "Bytes waiting to be written to the disk cache.", figures.pendingBytes),
      MetricFamily(
        name: "tidegate_cache_disk_lookups_total", help: "Disk cache lookups, by result.", kind: .counter, series: lookups),
      counter("tidegate_cache_disk_late_total", "Lookups treated as misses because the disk was too slow.", figures.late),
      counter("tidegate_cache_disk_stores_total", "Responses written to the disk cache.", figures.stores),
      counter("tidegate_cache_disk_shed_total", "Responses not written to the disk cache because its queue was full.", figures.shed),
      counter("tidegate_cache_disk_evictions_total", "Disk cache generations deleted to free space.", figures.dropped),
      counter("tidegate_cache_disk_damaged_total", "Corrupt records found in the disk cache.", figures.damaged),
      counter("tidegate_cache_disk_faults_total", "Times the disk cache was disabled after an error.", figures.faults),
    ]
  }
}

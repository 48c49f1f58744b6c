// Metric families with one series, for values that are read at each scrape.
import Runtime

func gauge(_ name: String, _ help: String, _ value: Int, _ labels: MetricLabels = .none) -> MetricFamily {
  MetricFamily(name: name, help: help, kind: .gauge(.sum), series: [MetricSeries(labels: labels, value: .gauge(Int64(value)))])
}

func counter(_ name: String, _ help: String, _ value: some BinaryInteger) -> MetricFamily {
  MetricFamily(name: name, help: help, kind: .counter, series: [MetricSeries(labels: .none, value: .counter(UInt64(clamping: value)))])
}

// A chart of the web page, as SVG that stretches to its column. Its labels are HTML, so that they keep their size.

struct Chart {
  enum Form {
    /// Counts, stacked.
    case bars
    /// Milliseconds.
    case lines
  }

  struct Series {
    let name: String
    /// The class that gives its color.
    let style: String
    /// One for each of `times`; nil where there is no value.
    let values: [Double?]
  }

  let title: String
  let form: Form
  let series: [Series]
  let times: [String]

  /// In the units of the SVG's view box.
  private static let stepWidth: Int = 10
  private static let height: Double = 100

  var markup: Markup {
    let peak =
      times.indices.map { step in series.reduce(0) { form == .bars ? $0 + ($1.values[step] ?? 0) : max($0, $1.values[step] ?? 0) } }.max()
      ?? 0
    let top = Chart.roundedUp(form == .bars ? max(peak, 2) : peak > 0 ? peak : 1, isCount: form == .bars)
    let shapes = form == .bars ? bars(top: top) : series.map { line($0, top: top) }
    let legend: [Markup] = series.count == 1 ? [] : series.map { " <span class=\"key \($0.style)\"><span>\($0.name)</span></span>" }
    return """
      <figure><figcaption>\(title)\(legend)</figcaption>
      <div class="plot"><div class="scale dim"><span>\(text(top))</span><span>\(text(top / 2))</span><span>0</span></div>
      <svg viewBox="0 0 \(times.count * Chart.stepWidth) 100" preserveAspectRatio="none" role="img" \
      aria-label="\(title), at most \(text(peak))"><path class="grid" d="M0 0h9999M0 50h9999M0 100h9999"/>\(shapes)\(tooltips)</svg>
      <p class="axis dim"><span>\(times[0])</span><span>\(times[times.count - 1]) UTC</span></p></div></figure>
      """
  }

  private func text(_ value: Double?) -> String { form == .bars ? Figures.count(value) : Figures.milliseconds(value) }

  private func bars(top: Double) -> [Markup] {
    times.indices.flatMap { step -> [Markup] in
      var y = Chart.height
      return series.compactMap { series in
        guard let value = series.values[step], value > 0 else { return nil }
        // One error among many stays visible.
        let height = max(value / top * Chart.height, 1.5)
        y -= height
        return """
          <rect class="\(series.style)" x="\(step * Chart.stepWidth + 1)" width="8" y="\(Chart.coordinate(y))" \
          height="\(Chart.coordinate(height))"/>
          """
      }
    }
  }

  /// The line has gaps where there were no requests. A value between two gaps is a dot.
  private func line(_ series: Series, top: Double) -> Markup {
    let points = series.values.enumerated().compactMap { step, value -> String? in
      guard let value else { return nil }
      let point = "\(step * Chart.stepWidth + Chart.stepWidth / 2) \(Chart.coordinate(Chart.height * (1 - value / top)))"
      return step > 0 && series.values[step - 1] != nil ? "L\(point)" : "M\(point)m-2 0h4m-2 0"
    }
    return "<path class=\"line \(series.style)\" d=\"\(points.joined())\"/>"
  }

  private var tooltips: [Markup] {
    times.enumerated().map { step, time in
      let values = series.map { "\($0.name): \(text($0.values[step]))" }.joined(separator: ", ")
      return """
        <rect class="hover" x="\(step * Chart.stepWidth)" width="\(Chart.stepWidth)" height="100">\
        <title>\(time) UTC – \(values)</title></rect>
        """
    }
  }

  private static func coordinate(_ value: Double) -> String { String((value * 10).rounded() / 10) }

  /// A round number for the top of the scale. Half of a count's is whole.
  static func roundedUp(_ value: Double, isCount: Bool) -> Double {
    var magnitude = isCount ? 1 : 0.01
    while magnitude * 10 < value { magnitude *= 10 }
    return [2, 4, 6, 8, 10].map { $0 * magnitude }.first { $0 >= value } ?? value
  }
}

// Errors in a configuration that appear only when its files are opened and its routes are compiled.

public struct CompileFault: Error, CustomStringConvertible {
  public let faults: [String]
  /// Whether each fault says its file itself.
  private let isPlaced: Bool

  public init(description: String) { self.init(unplaced: [description]) }
  public init(unplaced faults: [String]) { (self.faults, isPlaced) = (faults, false) }
  /// - Parameter faults: a line each, with its place.
  public init(faults: [String]) { (self.faults, isPlaced) = (faults, true) }

  public var description: String { faults.joined(separator: "\n") }

  /// A line for each fault of the configuration `file`.
  public func lines(_ file: String) -> [String] { isPlaced ? faults : faults.map { "\(file): \($0)" } }
}

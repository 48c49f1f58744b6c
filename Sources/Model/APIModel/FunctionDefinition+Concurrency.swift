// Translates Lambda's settings for concurrency into processes and calls per process.

extension FunctionDefinition {
  public static let callsPerProcessRange: ClosedRange<Int> = 1...1_600

  /// The highest number of calls that run at once on one node.
  public var concurrentCallsMax: Int { reservedCalls ?? concurrencyMax * callsPerProcess }

  /// Applies a `CapacityProviderConfig`. Set `runtime` first.
  /// - Parameter calls: nil for Lambda's default for one vCPU.
  public mutating func useManagedInstances(calls: Int?) {
    let defaults: [(family: String, calls: Int)] = [("nodejs", 64), ("python", 16), ("java", 32), ("dotnet", 32)]
    callsPerProcess = calls ?? defaults.first { runtime?.hasPrefix($0.family) == true }?.calls ?? 8
  }

  /// Applies `ReservedConcurrentExecutions`, which counts calls and is never exceeded. Set `callsPerProcess` first.
  public mutating func reserve(calls: Int) {
    concurrencyMax = (calls + callsPerProcess - 1) / callsPerProcess
    reservedCalls = callsPerProcess > 1 ? calls : nil
  }
}

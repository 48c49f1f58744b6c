// The priority of a request. Both the engine and the model of APIs use it.

/// Decides which requests are served first when an upstream cannot take all.
public enum RequestPriority: String, Sendable, CaseIterable {
  case low, normal, high
}

// A change to the API keys or usage plans that are served.
import Runtime

public enum KeyUpdate: Sendable, Equatable {
  /// Adds the key, or replaces the one with the same digest.
  case set(APIKey)
  case remove(SHA256Digest)
  /// Adds the plan, or replaces the one with the same name.
  case setPlan(UsagePlan)
  case removePlan(String)
}

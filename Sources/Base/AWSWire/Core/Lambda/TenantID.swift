// The tenant of a call to a function with tenant isolation.

public enum TenantID {
  public static let header: String = "X-Amz-Tenant-Id"
  public static let missing: FunctionRejection = .service(
    status: 400, type: "InvalidParameterValueException",
    message: "The invoked function is enabled with tenancy configuration. Add a valid tenant ID in your request and try again.")

  public static func isValid(_ id: String?) -> Bool {
    guard let id, (1...256).contains(id.utf8.count) else { return false }
    return id.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "._:/=+-@ ".contains($0)) }
  }
}

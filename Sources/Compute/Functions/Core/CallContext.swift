// What extensions and web servers are told about a call.
import Runtime

struct CallContext {
  let requestID: String
  let arn: String
  let traceID: String
  let deadline: WallTime
  let tenantID: String?

  var deadlineMilliseconds: JSONValue { JSONValue(deadline.nanoseconds / 1_000_000) }
}

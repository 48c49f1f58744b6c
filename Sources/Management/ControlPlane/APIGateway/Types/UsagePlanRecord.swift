// The records of usage plans and API keys.
import APIModel
import Runtime

struct UsagePlanRecord: JSONRecord {
  struct Stage: JSONRecord {
    var apiID: String = ""
    var stage: String = ""
    /// By `RESOURCE/METHOD`.
    var throttles: PartTable<Throttle> = PartTable()
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("apiId", &apiID, omitEmpty: true)
      map("stage", &stage)
      map("throttle", &throttles, omitEmpty: true)
    }

    var name: String { "\(apiID):\(stage)" }
  }

  struct Throttle: JSONRecord {
    var rate: Double?
    /// A burst that was left out is stored as 0.
    var burst: Int?
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("rateLimit", &rate)
      map("burstLimit", &burst)
    }
  }

  struct Quota: JSONRecord {
    var limit: Int?
    var period: String = ""
    var offset: Int?
    var source: JSONSource = JSONSource()

    mutating func members(_ map: inout MemberMap) {
      map("limit", &limit)
      map("period", &period, omitEmpty: true)
      map("offset", &offset)
    }
  }

  var id: String = ""
  var name: String = ""
  var stages: [Stage] = []
  var throttle: Throttle?
  var quota: Quota?
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("id", &id, omitEmpty: true)
    map("name", &name, omitEmpty: true)
    map("apiStages", &stages)
    map("throttle", &throttle)
    map("quota", &quota)
  }

  var stageNames: [String] { stages.map { $0.name } }
}

struct APIKeyRecord: JSONRecord {
  var id: String = ""
  var name: String = ""
  var description: String = ""
  var value: String = ""
  var customerID: String?
  var isEnabled: Bool = false
  var lastUpdatedDate: JSONValue = .null
  var planIDs: [String] = []
  var source: JSONSource = JSONSource()

  mutating func members(_ map: inout MemberMap) {
    map("id", &id, omitEmpty: true)
    map("name", &name, omitEmpty: true)
    map("description", &description, omitEmpty: true)
    map("value", &value, omitEmpty: true)
    map("customerId", &customerID)
    map("enabled", &isEnabled)
    map("lastUpdatedDate", &lastUpdatedDate)
    map("_plans", &planIDs)
  }
}

// Carries out the admin API's changes to users, roles, policies and access keys.
import AWSWire
import Admin
import Auth
import Config
import ControlPlane
import Gossip
import Proxy
import Runtime

/// One request. It blocks until the live nodes serve the change, so it must not run on a worker.
struct IdentityChanges {
  private let service: IdentityService
  private let body: JSONValue
  private let kind: IdentityRecord.Kind
  private let name: String

  static func respond(to path: AdminPath, body: [UInt8], service: IdentityService) -> LocalResponse {
    do {
      let change: IdentityChanges = try IdentityChanges(path, body: (try? JSONValue.parse(body)) ?? .null, service: service)
      return AdminViews.response(path == .createSession ? try change.session() : try change.commit(path))
    } catch let error as ControlError {
      return .message(error.status, error.message)
    } catch { return .message(503, "The change was not made: \(error).") }
  }

  private init(_ path: AdminPath, body: JSONValue, service: IdentityService) throws(ControlError) {
    let forms: [[JSONMember]] = IdentityRequests.forms(of: path)
    guard body.duplicateName == nil, let form = forms.first(where: { body[$0[0].name] != nil }),
      let kind = IdentityRecord.Kind(rawValue: form[0].name)
    else { throw .badRequest("\(path.rawValue) needs an object with one of: \(forms.map { $0[0].name }.joined(separator: ", ")).") }
    for member in body.objectValue ?? [] {
      guard form.contains(where: { $0.name == member.name }) else {
        throw .badRequest("A \(kind) has no member \(Shown.text(member.name)) here; use \(form.map(\.name).joined(separator: ", ")).")
      }
      if let expected = IdentityChanges.expectation(unmetBy: member) { throw .badRequest("\(member.name) must be \(expected).") }
    }
    (self.service, self.body, self.kind, name) = (service, body, kind, body[kind.rawValue]?.stringValue ?? "")
  }

  private static func expectation(unmetBy member: JSONMember) -> String? {
    func isName(_ value: JSONValue) -> Bool { value.stringValue.map { TextForm.name.refusal(of: $0) == nil } ?? false }
    let value: JSONValue = member.value
    switch member.name {
    case "document": return value.objectValue == nil ? "a policy" : nil
    case "seconds":
      let most: Int64 = IdentityRequests.sessionSecondsMax
      return (1...most).contains(value.wholeNumber ?? 0) ? nil : "a whole number from 1 to \(most)"
    case "policies":
      let isValid: Bool = value.arrayValue.map { $0.count <= IdentityRequests.policiesMax && $0.allSatisfy(isName) } ?? false
      return isValid ? nil : "a list of at most \(IdentityRequests.policiesMax) names"
    case "tags":
      let lengths: [Int]? = value.objectValue?.map { $0.value.stringValue?.unicodeScalars.count ?? .max }
      let isValid: Bool = lengths.map { $0.count <= IdentityRequests.tagsMax && $0.allSatisfy { $0 <= 256 } } ?? false
      return isValid ? nil : "an object with at most \(IdentityRequests.tagsMax) strings of up to 256 characters"
    case _: return isName(value) ? nil : "a name of 1 to 64 letters, digits, -, _ and ."
    }
  }

  private func session() throws(ControlError) -> JSONValue {
    guard
      let (identity, credentials) = service.session(
        kind == .user ? .user : .role, name, sessionName: body["session"]?.stringValue ?? "session",
        seconds: body["seconds"]?.wholeNumber ?? 3_600)
    else { throw .notFound("There is no \(kind) \(name).") }
    return [
      "arn": .string(identity.arn), "access_key_id": .string(credentials.keyID), "secret_access_key": .string(credentials.secret),
      "session_token": .string(credentials.sessionToken ?? ""), "expires": .string(credentials.expiration?.rfc3339 ?? ""),
    ]
  }

  private func commit(_ path: AdminPath) throws -> JSONValue {
    guard let records = service.records else { throw ControlError.unavailable("The node has not started yet.") }
    let configured: Configuration.Access = service.configured
    let isInFile: Bool =
      kind == .policy
      ? configured.policies[name] != nil : configured.principals.contains { $0.kind.rawValue == kind.rawValue && $0.name == name }
    let key: String = IdentityRecord.key(kind, name)
    let (id, secret): (String, String) = (
      "AKIA" + String((0..<16).compactMap { _ in "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".randomElement() }),
      Base64Text.string((0..<30).map { _ in UInt8.random(in: .min ... .max) })
    )
    let box: SecretBox? = path == .createAccessKey ? try service.box() : nil
    try records.requireCurrent()
    try records.change(IdentityService.group) { transaction in
      let existing: IdentityRecord? = try transaction.read(key).map { IdentityRecord(kind, name: name, json: $0) }
      // An entry that the file hides would be in force again when the file's goes, so it can be deleted.
      if isInFile && (path != .deleteIdentity || existing == nil) {
        throw ControlError.conflict("The \(kind) \(name) is defined in the configuration file; change it there.")
      }
      if path == .putIdentity { return try put(over: existing, configured, transaction) }
      guard var record = existing else { throw ControlError.notFound("There is no \(kind) \(name).") }
      if let box {
        guard record.accessKeys.count < IdentityRecord.keysPerUserMax else {
          throw ControlError.conflict("A user has at most \(IdentityRecord.keysPerUserMax) access keys; delete one first.")
        }
        let created: JSONValue = .string(SystemTime().wall().rfc3339)
        record.accessKeys += [["id": .string(id), "created": created, "sealed": record.sealed(secret, id: id, with: box)]]
      } else if let doomed = body["access_key"] {
        guard record.accessKeys.contains(where: { $0["id"] == doomed }) else {
          throw ControlError.notFound("\(name) has no such access key.")
        }
        record.accessKeys.removeAll { $0["id"] == doomed }
      } else {
        if kind == .policy && !isInFile { try checkDetached(transaction) }
        return transaction.delete(key)
      }
      transaction.write(key, record.json)
    }
    let accessKey: [JSONMember] = [JSONMember("access_key_id", .string(id)), JSONMember("secret_access_key", .string(secret))]
    return .object([JSONMember(kind.rawValue, .string(name))] + (box == nil ? [] : accessKey))
  }

  /// Replaces the settings. A user keeps the access keys.
  private func put(over existing: IdentityRecord?, _ configured: Configuration.Access, _ transaction: RecordTransaction) throws {
    var record: IdentityRecord = IdentityRecord(kind, name: name, json: body.setting(kind.rawValue, .none))
    if existing == nil, transaction.keys(prefix: IdentityRecord.key(kind, "")).count >= IdentityRecord.countMax {
      throw ControlError.conflict("The admin API holds at most \(IdentityRecord.countMax) entries of the kind \(kind); delete one first.")
    }
    if kind == .policy {
      guard let document = body["document"] else { throw ControlError.badRequest("A policy needs a document.") }
      do { _ = try PolicyDocument(json: document, kind: .identity, name: name) } catch {
        throw ControlError(422, "MalformedPolicyDocument", "The policy is invalid: \(error).")
      }
      record.json = ["document": .string(document.text())]
    }
    for policy in record.policies where configured.policies[policy] == nil && PolicyDocument.managed[policy] == nil {
      if try transaction.bytes(IdentityRecord.key(.policy, policy)) == nil { throw ControlError.notFound("There is no policy \(policy).") }
    }
    if kind != .policy { record.created = existing == nil ? SystemTime().wall() : existing?.created }
    if kind == .user { record.accessKeys = existing?.accessKeys ?? [] }
    transaction.write(record.key, record.json)
  }

  private func checkDetached(_ transaction: RecordTransaction) throws {
    for key in transaction.keys(prefix: IdentityRecord.prefix) {
      guard let holder = try transaction.read(key).flatMap({ IdentityRecord(key: key, json: $0) }), holder.policies.contains(name) else {
        continue
      }
      throw ControlError.conflict("The \(holder.kind) \(holder.name) has the policy \(name); remove it there first.")
    }
  }
}

extension JSONValue {
  /// An integer as JSON Schema has it, which includes `60.0`.
  fileprivate var wholeNumber: Int64? { doubleValue.flatMap { Int64(exactly: $0) } }
}

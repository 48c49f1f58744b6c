// The rules between the keys of functions and stacks.
import AWSWire
import Runtime

extension ConfigurationRules {
  public func functions(_ checker: inout ConfigurationChecker) {
    for member in root["functions"]?.map ?? [] {
      guard let function = member.value.section else { continue }
      if function["remote"] != nil { remoteFunction(function, &checker) } else { localFunction(function, &checker) }
      AsyncSections.check(member.key, function, root: root, &checker)
    }
    var names: [String: String] = [:]
    for stack in root.sections("stacks") where stack.text("template") != nil {
      let name: String = stack.stackName(besides: checker.file)
      if let other = names.updateValue(stack.path, forKey: name) {
        checker.fault(stack.mark, stack.path, "has the same name as `\(other)` (`\(name)`); give one of them another `name`")
      }
      for api in (stack["apis"]?.map ?? []).compactMap(\.value.section) { WebSocketSection(api: api).checkSettings(&checker) }
      for member in stack["functions"]?.map ?? [] { concurrency(member.value.section?.section("concurrency"), &checker) }
    }
  }

  private func remoteFunction(_ function: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    if let remote = function["remote"], let arn = remote.text, FunctionReference(arn) == nil {
      checker.fault(remote.mark, remote.path, "is not a function's ARN; write `arn:aws:lambda:REGION:ACCOUNT:function:NAME`")
    }
    for key in function.table.keys where key.name != "remote" {
      guard let value = function[key.name], value.given else { continue }
      checker.fault(value.mark, value.path, "has no effect on a `remote` function, whose settings are at AWS; remove it")
    }
  }

  private func localFunction(_ function: ConfigurationSection, _ checker: inout ConfigurationChecker) {
    func require(_ key: String, _ reason: String) { checker.fault(function.mark, "\(function.path).\(key)", "is required: \(reason)") }
    for key in ["url", "sources", "schedules"] where function["tenant_isolation"]?.flag == true {
      guard let value = function[key], value.given else { continue }
      checker.fault(value.mark, value.path, "cannot pass the tenant id that `tenant_isolation` needs; remove one of them")
    }
    if function["command"] == nil {
      if function["runtime"] == nil { require("runtime", "for example `nodejs20.x`; or set `command` or `remote`") }
      if function["code"] == nil && function["inline"] == nil { require("code", "a folder or a zip file; or set `inline`") }
      if function["handler"] == nil, let runtime = function.text("runtime"), !runtime.hasPrefix("provided") {
        require("handler", "for example `index.handler`")
      }
    }
    if function["code"] != nil, let inline = function["inline"] {
      checker.fault(inline.mark, inline.path, "cannot be combined with `code`; remove one of them")
    }
    if let layers = function["layers"], layers.list?.count ?? 0 > 5 { checker.fault(layers.mark, layers.path, "has more than five layers") }
    if let timeout = function["timeout"], let duration = timeout.duration, duration > .seconds(900) {
      checker.fault(timeout.mark, timeout.path, "is longer than 15m, which is Lambda's limit")
    }
    for member in function["environment"]?.map ?? [] {
      guard member.key.utf8.contains(UInt8(ascii: "=")) || (member.key + (member.value.text ?? "")).utf8.contains(0) else { continue }
      checker.fault(member.mark, member.value.path, "an environment variable cannot contain a NUL character, or `=` in its name")
    }
    concurrency(function.section("concurrency"), &checker)
    SourceSection.check(function, &checker)
  }

  private func concurrency(_ section: ConfigurationSection?, _ checker: inout ConfigurationChecker) {
    guard let most = section?["max"], most.given, let max = most.integer, let min = section?["min"]?.integer, min > max else { return }
    checker.fault(most.mark, most.path, "is less than `min` (\(min))")
  }
}

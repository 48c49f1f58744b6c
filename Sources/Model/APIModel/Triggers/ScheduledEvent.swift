// The event that one firing of a schedule sends (EventBridge user guide, "Input transformation"; Scheduler's "Context attributes").
import Runtime

public struct ScheduledEvent {
  private let schedule: FunctionSchedule
  private let event: JSONValue

  public init(_ schedule: FunctionSchedule, time: WallTime, id: String) {
    let arn: ResourceARN? = ResourceARN(schedule.arn)
    self.schedule = schedule
    event = [
      "version": "0", "id": .string(id), "detail-type": "Scheduled Event", "source": .string("aws.\(schedule.service.rawValue)"),
      "account": .string(arn?.account ?? ""), "time": .string("\(time.rfc3339.prefix(19))Z"), "region": .string(arn?.region ?? ""),
      "resources": [.string(schedule.arn)], "detail": schedule.service == .events ? .object([]) : .string("{}"),
    ]
  }

  public var payload: [UInt8] {
    guard let input = schedule.input else { return value(at: schedule.inputPath ?? "$").serialized() }
    let (template, variables): ([UInt8], [String: JSONValue]) = (Array(input.utf8), variables)
    var (result, index, isInString, isEscaped): ([UInt8], Int, Bool, Bool) = ([], 0, false, false)
    while index < template.count {
      let byte: UInt8 = template[index]
      if byte == UInt8(ascii: "<"), let end = template[index...].prefix(258).firstIndex(of: UInt8(ascii: ">")),
        let value = variables[String(decoding: template[(index + 1)..<end], as: UTF8.self)]
      {
        // Inside a string, a value loses its quotes, and a missing one is empty.
        if !isInString || !value.isNull { result += value.serialized().filter { !isInString || $0 != UInt8(ascii: "\"") } }
        index = end + 1
        continue
      }
      if byte == UInt8(ascii: "\"") && !isEscaped { isInString.toggle() }
      isEscaped = byte == UInt8(ascii: "\\") && !isEscaped
      result.append(byte)
      index += 1
    }
    return result
  }

  private var variables: [String: JSONValue] {
    if schedule.service == .scheduler {
      return [
        "aws.scheduler.schedule-arn": .string(schedule.arn), "aws.scheduler.scheduled-time": event[at: "time"],
        "aws.scheduler.execution-id": event[at: "id"], "aws.scheduler.attempt-number": 1,
      ]
    }
    let reserved: [String: JSONValue] = [
      "aws.events.rule-arn": .string(schedule.arn), "aws.events.rule-name": .string(String(schedule.arn.split(separator: "/").last ?? "")),
      "aws.events.event.ingestion-time": event[at: "time"], "aws.events.event": event.omitting(["detail"]), "aws.events.event.json": event,
    ]
    return schedule.inputPaths?.mapValues(value(at:)).merging(reserved) { _, fixed in fixed } ?? [:]
  }

  private func value(at path: String) -> JSONValue {
    path.split { ".[]".contains($0) }.dropFirst().reduce(event) { value, step in
      guard let index = Int(step), value.elements.indices.contains(index) else { return value[at: String(step)] }
      return value.elements[index]
    }
  }
}

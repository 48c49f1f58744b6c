// A PCRE2 pattern over bytes, with a limit on the work of a search.
import APIModel
import CPCRE2
import Proxy

/// SAFETY: (@unchecked Sendable) PCRE2 only reads compiled patterns. Each thread has its own `PatternWorkspace`.
final class RulePattern: @unchecked Sendable {
  private static let stepsPerPosition: UInt32 = 500
  private static let stepsMin: UInt32 = 10_000

  private let code: OpaquePointer
  /// The same search as one anchored attempt. PCRE2 counts its match limit for each starting position, so this bounds the total.
  private let wholeSearch: OpaquePointer?

  init(_ source: String) throws(WAFError) {
    code = try RulePattern.compile(source, options: 0)
    // A leading `.*` does not change whether a search succeeds, but would make this one quadratic.
    let flags: String = source.hasPrefix("(?i)") ? "(?i)" : ""
    let rest: Substring = source.dropFirst(flags.count)
    let skipped: Int = ["(.*)", "(.*?)", ".*?", ".*"].first { rest.hasPrefix($0) }?.count ?? 0
    wholeSearch = try? RulePattern.compile("(?s:.*?)(?:\(flags)\(rest.dropFirst(skipped)))", options: PCRE2_ANCHORED)
  }

  deinit {
    pcre2_code_free_8(code)
    pcre2_code_free_8(wholeSearch)
  }

  private static func compile(_ source: String, options: UInt32) throws(WAFError) -> OpaquePointer {
    var (error, offset): (Int32, Int) = (0, 0)
    guard let code = pcre2_compile_8(source, source.utf8.count, options | PCRE2_NEVER_UTF, &error, &offset, nil) else {
      var message: [UInt8] = Array(repeating: 0, count: 256)
      let count: Int = max(0, Int(pcre2_get_error_message_8(error, &message, 256)))
      throw WAFError(path: [], reason: "invalid pattern: \(String(decoding: message[..<count], as: UTF8.self)) at offset \(offset)")
    }
    // Without JIT support the interpreter runs the pattern.
    _ = pcre2_jit_compile_8(code, PCRE2_JIT_COMPLETE)
    return code
  }

  func search(_ text: ByteView, _ workspace: PatternWorkspace) -> Truth {
    let result: Truth = workspace.run(code, on: text, steps: RulePattern.stepsPerPosition)
    guard result == .unknown, let wholeSearch else { return result }
    return workspace.run(
      wholeSearch, on: text, steps: RulePattern.stepsMin + RulePattern.stepsPerPosition * UInt32(min(text.count, 65_536)))
  }
}

final class PatternWorkspace {
  private let data: OpaquePointer? = pcre2_match_data_create_8(1, nil)
  private let context: OpaquePointer? = pcre2_match_context_create_8(nil)
  private let stack: OpaquePointer? = pcre2_jit_stack_create_8(32 << 10, 4 << 20, nil)

  init() {
    precondition(data != nil && context != nil, "out of memory")
    pcre2_jit_stack_assign_8(context, nil, UnsafeMutableRawPointer(stack))
    pcre2_set_heap_limit_8(context, 8 << 10)
  }

  deinit {
    pcre2_match_data_free_8(data)
    pcre2_match_context_free_8(context)
    pcre2_jit_stack_free_8(stack)
  }

  fileprivate func run(_ code: OpaquePointer, on text: ByteView, steps: UInt32) -> Truth {
    pcre2_set_match_limit_8(context, steps)
    let result: Int32 = pcre2_match_8(code, text.start, text.count, 0, 0, data, context)
    return result >= 0 ? .yes : result == PCRE2_ERROR_NOMATCH ? .no : .unknown
  }
}

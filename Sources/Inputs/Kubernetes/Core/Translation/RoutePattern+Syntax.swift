// Checks a regular expression with the library that will run it, so that the router never drops a match that was accepted here.
import APIModel
import CPCRE2

extension RoutePattern {
  /// Nil if the expression is valid.
  var syntaxError: String? {
    guard text.utf8.count <= 4096 else { return "it is longer than 4096 bytes" }
    var (error, offset): (Int32, Int) = (0, 0)
    guard let code = pcre2_compile_8(text, text.utf8.count, PCRE2_NEVER_UTF, &error, &offset, nil) else {
      // SAFETY: PCRE2 writes at most the given number of bytes.
      return String(unsafeUninitializedCapacity: 256) { max(0, Int(pcre2_get_error_message_8(error, $0.baseAddress, 256))) }
    }
    pcre2_code_free_8(code)
    return nil
  }
}

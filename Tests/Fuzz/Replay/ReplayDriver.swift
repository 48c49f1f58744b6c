// Takes the place of libFuzzer's driver when the fuzzers are built for `make test`, so that they need no sanitizer build.
import Glibc

/// Runs the fuzzer once on each file named on the command line. It prints the name first, so the last name is the input that failed.
///
/// SAFETY: the pointers are the process's argument count and vector, and each input outlives the call that reads it.
@_cdecl("LLVMFuzzerRunDriver")
public func replay(
  _ count: UnsafeMutablePointer<Int32>, _ arguments: UnsafeMutablePointer<UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>>,
  _ body: @convention(c) (UnsafePointer<UInt8>?, Int) -> Int32
) -> Int32 {
  for path in CommandLine.arguments.dropFirst() {
    guard let file = fopen(path, "rb") else {
      perror(path)
      return 1
    }
    var input: [UInt8] = []
    while case let byte = fgetc(file), byte != EOF { input.append(UInt8(byte)) }
    fclose(file)
    print("replaying \(path)")
    fflush(nil)
    _ = body(input, input.count)
  }
  return 0
}

// `sign-request JSON` prints what SignatureV4 makes of one signed request. Tests/Parity/signatures.py writes the input and checks
// the output against AWS's signing test suite.
import AWSWire
import Glibc
import Runtime

guard CommandLine.arguments.count == 2, let input = try? JSONValue.parse(CommandLine.arguments[1]) else {
  print("usage: sign-request JSON")
  exit(2)
}

func text(_ value: JSONValue?) -> String { value?.stringValue ?? "" }

let request: SignedRequest = SignedRequest(
  method: text(input["method"]), path: text(input["path"]), query: text(input["query"]),
  fields: (input["fields"]?.arrayValue ?? []).map { (text($0[0]), text($0[1])) }, body: Array(text(input["body"]).utf8))
let signedNames: [String] = (input["signedNames"]?.arrayValue ?? []).map(text)
let now: WallTime = WallTime(nanoseconds: UInt64(input["seconds"]?.intValue ?? 0) * 1_000_000_000)
let secret: String = text(input["secret"])
let signer: SignatureV4 = SignatureV4(normalizesPath: input["normalize"]?.boolValue ?? true)

var unsigned: SignedRequest = request
unsigned.fields.removeAll { $0.name.lowercased() == "x-amz-date" || !signedNames.contains($0.name.lowercased()) }
let added: [(name: String, value: String)] = signer.sign(
  unsigned, keyID: text(input["keyID"]), secret: secret, region: text(input["region"]), service: text(input["service"]), at: now)

let verified: String
do { verified = try signer.verify(request, for: text(input["service"]), at: now) { _ in secret } } catch { verified = "refused: \(error)" }

let signature: String = signer.signature(
  of: request, signed: signedNames, time: text(input["time"]), scope: text(input["scope"]), secret: secret)
let output: JSONValue = [
  "canonicalRequest": .string(signer.canonicalRequest(request, signed: signedNames)), "signature": .string(signature),
  "authorization": .string(added.first { $0.name == "Authorization" }?.value ?? ""), "verified": .string(verified),
]
print(output.text())

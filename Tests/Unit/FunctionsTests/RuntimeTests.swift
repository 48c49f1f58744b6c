// Handlers of each runtime, run as real processes.
import AWSWire
import Foundation
import Runtime
import Testing

@testable import Functions

@Suite(.serialized) struct RuntimeTests {
  @Test(arguments: bothIsolations) func nodeHandlerGetsEventContextAndLayers(isolation: Isolation) throws {
    let test = try TestHost(isolation) { $0.environment = ["SHARED": "node", "OWN": "node"] }
    let source = """
      let calls = 0;
      exports.handler = async (event, context) => {
        console.log('two\\nlines');
        return { event, context, calls: ++calls, layer: require('shared'), tool: String(require('child_process').execSync('tool')),
          left: context.getRemainingTimeInMillis() > 0, env: process.env };
      };
      """
    let layers = ["nodejs/node_modules/shared/index.js": "module.exports = 'from layer'", "bin/tool": "#!/bin/sh\nprintf tool"]
    let awkward = "it's \"$(text)\" `x` \\ \n é'\u{301}"
    let function = try test.deploy("nodejs20.x", ["index.js": source], layers: layers) {
      $0.environment = ["OWN": awkward, "AWS_LAMBDA_FUNCTION_NAME": "other"]
    }
    #expect(try function.call().json["calls"] == 1)
    var request = FunctionRequest(payload: Array(#"{"a":"ü"}"#.utf8))
    (request.qualifier, request.traceID) = ("live", "Root=1-a\r\nX: y")
    request.clientContext = Data(#"{"custom":{"k":"v"}}"#.utf8).base64EncodedString()
    let result = try function.invokeAndWait(request).result()
    let (json, id) = (result.json, result.requestID)
    #expect(json["event"] == ["a": "ü"] && json["calls"] == 2 && json["left"] == true)
    #expect(json["layer"] == "from layer" && json["tool"] == "tool")
    #expect(json["context"]?["awsRequestId"] == .string(id) && UUID(uuidString: id) != nil)
    #expect(json["context"]?["invokedFunctionArn"] == "arn:aws:lambda:us-east-1:123456789012:function:f0:live")
    #expect(json["context"]?["clientContext"] == ["custom": ["k": "v"]])
    let env = try #require(json["env"])
    #expect(env["SHARED"] == "node" && env["OWN"] == .string(awkward) && env["AWS_LAMBDA_FUNCTION_NAME"] == "f0")
    #expect(env["_X_AMZN_TRACE_ID"] == "Root=1-a  X: y" && env["AWS_EXECUTION_ENV"] == "AWS_Lambda_nodejs20.x")
    #expect(test.warnings.contains { $0.contains("AWS_LAMBDA_FUNCTION_NAME is reserved") })
    let lines = Array(test.lines.suffix(4))
    #expect(lines[0] == "START RequestId: \(id) Version: $LATEST" && lines[1].hasSuffix("Z\t\(id)\tINFO\ttwo\rlines"))
    #expect(lines[2] == "END RequestId: \(id)" && lines[3].hasPrefix("REPORT RequestId: \(id)\tDuration: "))
    #expect(test.lines.count { $0.contains("Init Duration") } == 1)
  }

  @Test(arguments: [
    ("index.handler", ["index.mjs": "const x = await Promise.resolve(1); export const handler = async () => x"]),
    ("src/app.a.b", ["src/app.js": "export const a = { b: async () => 1 }", "package.json": #"{"type":"module"}"#]),
    ("index.handler", ["index.cjs": "exports.handler = async () => 1", "package.json": #"{"type":"module"}"#]),
    ("wrapper.handler", ["node_modules/wrapper/index.js": "exports.handler = async () => 1"]),
  ])
  func nodeFindsTheModule(handler: String, files: [String: String]) throws {
    let test = try TestHost()
    #expect(try test.deploy("nodejs20.x", files) { $0.handler = handler }.call().text == "1")
  }

  @Test func nodeHandlersFinishInEveryWayOfLambda() throws {
    let test = try TestHost()
    let function = try test.node(
      """
      exports.handler = (event, context, callback) => ({
        callback() { const result = {}; callback(null, result); setTimeout(() => { result.waited = true }, 5) },
        twice() { callback(null, 1); callback(null, 2) },
        nothing() { return 'ignored' },
        succeed() { context.succeed(3) },
        error() { callback('plain') },
        thrown() { throw new TypeError('thrown') },
        rejected() { return Promise.reject(new RangeError('rejected')) },
        circular() { const a = {}; a.a = a; return Promise.resolve(a) },
        early() { context.callbackWaitsForEmptyEventLoop = false; setInterval(() => {}, 1000); callback(null, 4) },
      })[event]();
      """)
    #expect(try function.call(#""callback""#).json == ["waited": true])
    #expect(try function.call(#""twice""#).text == "1")
    #expect(try function.call(#""nothing""#).text == "null")
    #expect(try function.call(#""succeed""#).text == "3")
    #expect(try function.call(#""error""#).json == ["errorType": "string", "errorMessage": "plain", "trace": []])
    #expect(try function.call(#""thrown""#).errorType == "TypeError")
    #expect(try function.call(#""rejected""#).errorMessage == "rejected")
    #expect(try function.call(#""circular""#).errorMessage.hasPrefix("Unable to stringify response body"))
    #expect(try function.call(#""early""#).text == "4")
    #expect(test.recorder["started"] == 1 && test.recorder["began"] == 9 && test.recorder["failed"] == 4)
  }

  @Test func theFirstReportHasThePeakMemory() throws {
    let test = try TestHost()
    let function = try test.node("exports.handler = async () => Buffer.alloc(64 << 20, 1).length") {
      ($0.logFormat, $0.memoryBytes) = (.json, 512 << 20)
    }
    _ = try function.call()
    let used: Int64? = try JSONValue.parse(test.lines.last ?? "")["record"]?["metrics"]?["maxMemoryUsedMB"]?.intValue
    #expect((64..<512).contains(used ?? 0))
  }

  @Test func nodeLogsAsJSON() throws {
    let test = try TestHost()
    let function = try test.node("exports.handler = async () => { console.debug('hidden'); console.warn({a: 1}) }") {
      ($0.logFormat, $0.environment) = (.json, ["AWS_LAMBDA_LOG_LEVEL": "INFO"])
    }
    let id = JSONValue.string(try function.call().requestID)
    let records = try test.lines.map { try JSONValue.parse($0) }
    try #require(records.count == 3)
    #expect(records[0]["type"] == "platform.start" && records[2]["record"]?["status"] == "success")
    #expect(records[1]["level"] == "WARN" && records[1]["message"] == ["a": 1] && records[1]["requestId"] == id)
  }

  @Test(arguments: bothIsolations) func pythonHandlerHasBoto3AndLayers(isolation: Isolation) throws {
    let test = try TestHost(isolation)
    let source = """
      import boto3, logging, shared, versioned
      def handler(event, context):
          logging.warning("careful")
          if event == "fail":
              raise KeyError("x")
          return [event, context.aws_request_id, shared.NAME, versioned.NAME, boto3.Session().region_name]
      """
    let layers = ["python/shared.py": "NAME = 'a'", "python/lib/python3.11/site-packages/versioned.py": "NAME = 'b'"]
    let function = try test.deploy("python3.11", ["index.py": source], layers: layers) { $0.environment = ["PYTHONPATH": "/nowhere"] }
    let result = try function.call("7")
    #expect(result.json == [7, .string(result.requestID), "a", "b", "us-east-1"])
    #expect(test.hasLogged("\t\(result.requestID)\tcareful"))
    #expect(try function.call(#""fail""#).errorType == "KeyError")
    #expect(Files.names(in: function.deployment.codeFolder!) == ["index.py"])
  }

  @Test(arguments: bothIsolations) func customRuntimesAndCommandsRun(isolation: Isolation) throws {
    let test = try TestHost(isolation)
    let script = TestHost.bootstrap(#"echo note >/dev/stderr; post "$id/response" -d "[$event, \"$_HANDLER\", \"$1\"]""#)
    #expect(try test.deploy("provided.al2023", ["bootstrap": script]).call("1").json == [1, "index.handler", ""])
    #expect(test.lines.contains("note"))
    #expect(try test.deploy("provided.al2", [:], layers: ["bootstrap": script]).call("2").json[0] == 2)
    #expect(try test.deploy("ruby3.3", ["run": script]) { $0.command = ["sh", "/var/task/run", "a b"] }.call().json[2] == "a b")
    #expect(try test.deploy(nil, ["run": script]) { $0.command = ["./run", "$HOME"] }.call().json[2] == "$HOME")
    let python = try test.deploy(nil, ["app.py": "def run(event, context): return 5"]) {
      $0.command = ["python3", "-m", "awslambdaric", "app.run"]
    }
    #expect(try python.call().text == "5")
  }

  @Test func execWrapperStartsTheRuntime() throws {
    let test = try TestHost()
    let files = ["index.js": "exports.handler = async () => process.env.WRAPPED"]
    let function = try test.deploy("nodejs20.x", files, layers: ["wrap": "#!/bin/sh\nWRAPPED=yes exec \"$@\""]) {
      $0.environment = ["AWS_LAMBDA_EXEC_WRAPPER": "/opt/wrap"]
    }
    #expect(try function.call().json == "yes")
  }

  @Test func whatCannotRunIsRefusedWithItsFix() throws {
    func refusal(_ work: () throws -> Any) -> String { #expect(throws: FunctionError.self) { _ = try work() }?.description ?? "" }
    let test = try TestHost { $0.searchPath = "/nowhere" }
    #expect(refusal { try test.node("") }.contains("apt-get install nodejs"))
    #expect(refusal { try test.python("") }.contains("apt-get install python3"))
    #expect(refusal { try test.deploy("python2.7", [:]) }.contains("`command`"))
    #expect(refusal { try test.deploy("provided.al2", [:]) }.contains("no file bootstrap"))
    #expect(refusal { try test.deploy("provided.al2", ["bootstrap": "text"]) }.contains("chmod +x"))
    #expect(refusal { try test.deploy(nil, [:]) { $0.command = ["absent"] } }.contains("absent"))
    #expect(refusal { try test.node("") { $0.environment = ["A;B": ""] } }.contains("\"A;B\""))
    #expect(refusal { try TestHost(.bubblewrap) { $0.searchPath = "/nowhere" } }.contains("`isolation: none`"))
    let broken = try test.write(["bwrap": "#!/bin/sh\necho no namespaces; exit 1"])
    let message = refusal { try TestHost(.bubblewrap) { $0.searchPath = broken } }
    #expect(message.contains("no namespaces") && message.contains("`isolation: none`"))
  }

  @Test func anotherVersionIsAWarning() throws {
    let test = try TestHost()
    let function = try test.deploy("nodejs4.3", ["index.js": "exports.handler = async () => 1"])
    #expect(test.warnings.count { $0.contains("its runtime is nodejs4.3, but it runs on Node.js") } == 1)
    #expect(try test.host.function(function.deployment) === function)
    #expect(test.recorder["started"] == 0)
  }

  @Test func pythonWithoutPipNamesThePackageToInstall() throws {
    let test = try TestHost()
    var python = Interpreter(program: try test.write(["python3": "#!/bin/sh\nexit 1"]) + "/python3")
    python.abi = "test"
    let abandoned = try Files.makeFolder(test.folder + "/tools/installing-old")
    utimes(abandoned, [timeval(), timeval()])
    let packages = PythonPackages(FunctionHostOptions(isolation: .none, stateFolder: test.folder + "/tools"))
    let error = #expect(throws: FunctionError.self) { try packages.folders(for: python) }
    #expect(error?.description.contains("apt-get install python3-pip") == true)
    #expect(Files.names(in: test.folder + "/tools").isEmpty)
  }
}

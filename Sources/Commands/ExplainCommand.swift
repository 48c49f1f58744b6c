// `tidegate explain`: prints what a node would do with a request.
import APIModel
import Config
import Foundation
import Gateway
import Node
import Proxy
import Runtime

extension NodeCommands {
  /// A request as somebody types it.
  public struct TypedRequest {
    public let method: String
    /// `http://host/path`, or a path alone, which goes to the first listener.
    public let url: String
    /// `Name: value`
    public let headers: [String]
    /// A file; nil for no body.
    public let body: String?
    /// The IAM user or role that signs it.
    public var caller: String?
    /// The client's IP address.
    public var client: String = "127.0.0.1"

    public init(method: String, url: String, headers: [String], body: String?) {
      self.method = method
      self.url = url
      self.headers = headers
      self.body = body
    }
  }

  /// Prints the stations of a request.
  /// - Returns: an exit code: 0 where something takes the request.
  public static func explain(
    _ typed: TypedRequest, configuration path: String, asCanary: Bool, json: Bool, development: DevelopmentMode? = nil
  ) -> Int32 {
    guard let (configuration, _) = load(path) else { return 1 }
    do throws(CompileFault) {
      let compiled = try SnapshotCompiler(development: development).compile(files: configuration)
      guard case (let request, var circumstances)? = read(typed, configuration, asCanary) else { return 1 }
      do throws(Quantities.Refusal) {
        if SocketAddress(host: typed.client, port: 0) == nil {
          throw .init("--client: \"\(Shown.text(typed.client))\" is not an IP address")
        }
        circumstances.origin.explained = try compiled.explainedCaller(typed.caller, listener: circumstances.listener)
      } catch { return fail(error.reason) }
      let key: String? = typed.headers.first { $0.lowercased().hasPrefix("x-api-key:") }
      circumstances.keyOwner = key.map { compiled.explainedKey($0.dropFirst("x-api-key:".count).trimmingCharacters(in: .whitespaces)) }
      let sites = compiled.deployments.served
      let secrets = ServedSecrets()
      secrets.use(compiled, records: nil)
      let explanation = RequestExplanation(
        request, circumstances, compiled.apis, sites, limits: compiled.configuration.limitsOfAll, mask: secrets.mask)
      if json {
        print(JSONValue.object(explanation.stations.map { JSONMember($0.name, $0.value) }).text(.pretty))
      } else {
        let width = explanation.stations.reduce(12) { max($0, $1.name.count) }
        for station in explanation.stations { print(station.name.padding(toLength: width, withPad: " ", startingAt: 0), station.text) }
      }
      if !explanation.isRouted && !configuration.admin.deployers.isEmpty {
        complain("note: `explain` reads only the configuration and its stacks; `tidegate deployments` also lists what was uploaded")
      }
      return explanation.isRouted ? 0 : 1
    } catch {
      for fault in error.lines(path) { complain(fault) }
      return 1
    }
  }

  private static func read(
    _ typed: TypedRequest, _ configuration: Configuration, _ asCanary: Bool
  ) -> (RequestText, RequestExplanation.Circumstances)? {
    let isSecure = typed.url.hasPrefix("https://")
    var host = configuration.listeners[0].address.description
    var target = typed.url
    if !target.hasPrefix("/") {
      guard isSecure || target.hasPrefix("http://") else {
        complain("\"\(Shown.text(target))\" is not a URL; write http://host/path, or a path for the first listener")
        return nil
      }
      let rest = target.dropFirst(isSecure ? 8 : 7)
      let end = rest.firstIndex { "/?#".contains($0) } ?? rest.endIndex
      (host, target) = (String(rest[..<end]), String(rest[end...]))
      if !target.hasPrefix("/") { target = "/" + target }
    }
    var fields: [MessageField] = []
    for header in typed.headers {
      guard let colon = header.firstIndex(of: ":"), colon > header.startIndex else {
        complain("\"\(Shown.text(header))\" is not a header; write \"Name: value\"")
        return nil
      }
      fields.append(MessageField(String(header[..<colon]), header[header.index(after: colon)...].trimmingCharacters(in: .whitespaces)))
    }
    var body: [UInt8] = []
    if let file = typed.body {
      guard let read = NodeCommands.read(file) else { return nil }
      body = read
      fields.append(MessageField("Content-Length", String(body.count)))
    }
    do throws(Fault) {
      let request = try RequestText(method: typed.method, target: target, host: host, fields: fields)
      let port = (try? HostPort.parse(host))?.port ?? (isSecure ? 443 : 80)
      var circumstances = RequestExplanation.Circumstances(
        RequestOrigin(id: (0, 0), trace: (0, 0), time: SystemTime().wall(), client: typed.client, port: port, isSecure: isSecure))
      circumstances.body = body
      circumstances.listener = configuration.listeners.firstIndex { $0.address.port == port } ?? 0
      circumstances.choosesCanary = asCanary
      return (request, circumstances)
    } catch {
      complain("the gateway would reject this request: \(error.status.code) \(error.status.reason)")
      return nil
    }
  }
}

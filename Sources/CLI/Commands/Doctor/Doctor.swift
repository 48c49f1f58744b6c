// `tidegate doctor`: checks what a node needs from its machine, its network and AWS.
import APIModel
import Config
import Foundation
import Functions
import Runtime

/// Most checks also work while the node is down.
public struct Doctor {
  /// An entry of `/certs`.
  private struct Certificate {
    let names: String
    let daysLeft: Int64
    let isAutomatic: Bool
    let isPending: Bool
    let error: String?

    init(json: JSONValue) {
      names = json[at: "names"].strings.first ?? json[text: "subject"] ?? ""
      daysLeft = json[at: "days_left"].intValue ?? 0
      isAutomatic = !json[at: "acme"].isNull
      isPending = json[at: "acme"][at: "issued"].boolValue == false
      error = json[at: "acme"][text: "error"]
    }
  }

  private static let renewalDays: Int64 = 14

  private let configuration: Configuration
  private let admin: AdminClient

  /// - Returns: 1 if a check has failed.
  public static func run(configuration path: String, json: Bool) -> Int32 {
    guard let (configuration, _) = NodeCommands.load(path) else { return 1 }
    let doctor: Doctor = Doctor(configuration: configuration, admin: AdminClient(configuration))
    let network: NetworkChecks = NetworkChecks(configuration, members: try? doctor.admin.json("/members"))
    let aws: AWSChecks = AWSChecks(configuration, environment: SecretsFile(besides: path).applied(to: ProcessInfo.processInfo.environment))
    let checks: [() -> [Diagnosis]] = [
      doctor.node, network.ports, network.clocks, network.names, doctor.certificates, doctor.functions, aws.run,
    ]
    var all: [Diagnosis] = []
    for check in checks {
      let found: [Diagnosis] = check()
      if !json { Terminal.output.write(found.map { $0.line + "\n" }.joined()) }
      all += found
    }
    if json { print(JSONValue.object([JSONMember("checks", .array(all.map(\.json)))]).text()) }
    return all.contains { $0.status == .failed } ? 1 : 0
  }

  private func node() -> [Diagnosis] {
    var found: [Diagnosis] = []
    var folder: stat = stat()
    if stat(configuration.node.data, &folder) == 0, folder.st_uid != geteuid() {
      found.append(Diagnosis(.node, .warning, "the node runs as another user, with other permissions; use `sudo -u '#\(folder.st_uid)'`"))
    }
    do {
      _ = try admin.json("/members")
      let answer: AdminClient.Answer = try admin.get("/readyz")
      if answer.status == 200 { return found + [Diagnosis(.node, .ok, "\(configuration.node.name) is ready")] }
      return found + [Diagnosis(.node, .failed, "the node is not ready: \(answer.body); see `tidegate status`")]
    } catch { return found + [Diagnosis(.node, .failed, "\(error); restart the node, and see `journalctl -u tidegate`")] }
  }

  private func certificates() -> [Diagnosis] {
    guard configuration.admin.tls != nil || configuration.listeners.contains(where: { $0.tls != nil }) else { return [] }
    guard let listed = try? admin.json("/certs") else { return [Diagnosis(.certificates, .warning, "not checked; start the node first")] }
    return (listed["certificates"] ?? listed).elements.map(Certificate.init(json:)).map { certificate in
      let name: String = certificate.names
      if let error = certificate.error {
        let fix: String = "check the DNS records and the ports 53, 80 and 443, then retry with `tidegate reload`"
        return Diagnosis(.certificates, .failed, "cannot obtain the certificate for \(name): \(error); \(fix)")
      }
      if certificate.isPending { return Diagnosis(.certificates, .warning, "\(name) is being ordered; check again in a minute") }
      let state: String = "\(name) has \(certificate.daysLeft) days left"
      if certificate.isAutomatic || certificate.daysLeft >= Doctor.renewalDays { return Diagnosis(.certificates, .ok, state) }
      return Diagnosis(.certificates, certificate.daysLeft > 0 ? .warning : .failed, state + "; replace its files, or use `tls.acme`")
    }
  }

  private func functions() -> [Diagnosis] {
    let takesUploads: Bool = !configuration.admin.deployers.isEmpty
    guard takesUploads || !configuration.functions.local.isEmpty || !configuration.stacks.isEmpty else { return [] }
    let machine: MachineCheck = MachineCheck(dataFolder: configuration.node.data)
    var found: [Diagnosis] =
      switch configuration.functions.isolation {
      case .none: [Diagnosis(.sandbox, .warning, "functions can read the node's secrets; remove `function_host.isolation: none`")]
      case .bubblewrap: [machine.sandboxProblem().map { Diagnosis(.sandbox, .failed, $0) } ?? Diagnosis(.sandbox, .ok, "bubblewrap works")]
      }
    let served: [String] = (try? admin.json("/functions"))?[at: "functions"].elements.compactMap { $0[text: "runtime"] } ?? []
    let used: Set<String> = Set(served + configuration.functions.local.filter(\.command.isEmpty).compactMap(\.runtime))
    for runtime in used.union(takesUploads ? ["nodejs", "python3"] : []).sorted() where LambdaRuntime(runtime) != nil {
      let problem: String? = machine.problem(withRuntime: runtime)
      let status: Diagnosis.Status = problem == nil ? .ok : used.contains(runtime) ? .failed : .warning
      let note: String = runtime == "python3" ? "; unless it has awslambdaric and boto3, the first function needs pip and PyPI" : ""
      found.append(Diagnosis(.runtimes, status, problem ?? "\(runtime) has an interpreter\(note)"))
    }
    if let problem = machine.pythonVersionProblem(among: used) {
      found.append(Diagnosis(.runtimes, .warning, problem))
    } else if takesUploads, let advice = machine.pythonVersionProblem(among: Set((9...14).map { "python3.\($0)" })) {
      found.append(Diagnosis(.runtimes, .ok, "no function needs another Python yet, but " + advice))
    }
    return found
  }
}

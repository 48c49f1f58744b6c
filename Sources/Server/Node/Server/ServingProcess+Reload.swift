// Owns how the serving process comes to what it serves: the configuration file, read and compiled together with what was deployed, at a
// start, at a reload, and when another node has deployed something. Which revision counts is DeploymentService's to say.
import APIModel
import Admin
import ClusterServices
import Config
import Foundation
import Gateway
import MasterProcess
import Observability
import Proxy
import Runtime
import Storage

extension ServingProcess {
  /// Something that can be published, and what was weighed for it.
  struct Loaded {
    let plan: DeploymentService.Plan
    let trial: DeploymentTrial.Result<APISource, CompiledConfiguration>

    var compiled: CompiledConfiguration { trial.compiled }
  }

  struct Attempt {
    var loaded: Loaded?
    var faults: [String] = []
    var warnings: [String] = []
    var bytes: [UInt8] = []
  }

  // MARK: reading

  /// The file; after a crash, with a file that has become bad meanwhile, the configuration that was good last.
  func loadForStart() -> (Attempt, Loaded)? {
    let attempt = load(.start)
    if let good = attempt.loaded { return (attempt, good) }
    if let kept = loadLastGood(for: attempt.faults) { return kept }
    // What another node once deployed must not keep this one from hearing of what has been deployed since.
    if case let again = load(.start, doubtsOthers: true), let good = again.loaded { return (again, good) }
    for warning in dev?.inputWarnings ?? [] { report(warning) }
    for fault in attempt.faults { report(dev?.addingSteps(to: fault) ?? fault) }
    report("cannot start: \(attempt.faults.count) error\(attempt.faults.count == 1 ? "" : "s") in \(sourceFile)")
    return nil
  }

  /// What an earlier life of this process served by.
  /// - Parameter faults: why the file will not do.
  func loadLastGood(for faults: [String]) -> (Attempt, Loaded)? {
    guard let bytes = (try? link.kept()) ?? nil else { return nil }
    var kept = compile(
      Configuration.load(
        bytes: bytes, file: path, environment: ProcessInfo.processInfo.environment, checks: .gateway),
      .start)
    kept.bytes = bytes
    guard let good = kept.loaded else { return nil }
    log.error(
      "the configuration is invalid; using the last valid one; correct the file and reload", ["faults": .array(faults.map { .string($0) })])
    mainCells.add(lifecycle.reloadFailures)
    return (kept, good)
  }

  /// Takes the sockets and the logs of a configuration; after a crash, where they cannot be had, those of the one that was good last.
  /// - Returns: the sockets of each listener, and last the admin listener's.
  func openForStart(_ start: inout (attempt: Attempt, loaded: Loaded)) throws -> [[Int32]] {
    var opened: [(address: String, descriptors: [Int32])] = []
    func open(_ compiled: CompiledConfiguration) throws {
      let workers = compiled.configuration.node.workers
      for listener in compiled.listeners { opened.append((listener.address, try link.listen(listener.address, count: workers))) }
      opened.append((compiled.admin.address, try link.listen(compiled.admin.address, count: 1)))
      _ = try openRequestLogs(compiled.configuration, before: nil, workers: workers)
    }
    do { try open(start.loaded.compiled) } catch {
      guard let kept = loadLastGood(for: ["\(error)"]) else { throw error }
      start = kept
      let wanted = (start.loaded.compiled.listeners + [start.loaded.compiled.admin]).map(\.address)
      for (address, descriptors) in opened {
        for descriptor in descriptors { close(descriptor) }
        if !wanted.contains(address) { try? link.unlisten(address) }
      }
      opened = []
      try open(start.loaded.compiled)
    }
    return opened.map(\.descriptors)
  }

  private func load(_ occasion: DeploymentOccasion, doubtsOthers: Bool = false) -> Attempt {
    let bytes: [UInt8]
    do throws(CompileFault) { bytes = try configurationText() } catch { return Attempt(faults: error.faults) }
    if occasion == .force { configurationCache = ConfigurationCache() }
    let result = configurationCache.load(bytes: bytes, file: path, checks: .gateway)
    var attempt = compile(result, occasion, doubtsOthers: doubtsOthers)
    attempt.bytes = bytes
    attempt.warnings = result.warnings.map(\.description) + (attempt.loaded?.compiled.deployments.warnings ?? [])
    for warning in attempt.warnings where !doubtsOthers { log.warning("configuration", ["warning": .string(warning)]) }
    return attempt
  }

  private func compile(_ result: ConfigurationResult, _ occasion: DeploymentOccasion, doubtsOthers: Bool = false) -> Attempt {
    guard let configuration = result.configuration else { return Attempt(faults: result.faults.map(\.description)) }
    if deployments == nil {
      // This is the first use of the data folder.
      let survey = StoreSurvey(of: configuration.node.data)
      let refusals = StartCheck.refusals(configuration, survey)
      guard refusals.isEmpty else { return Attempt(faults: refusals) }
      if let refusal = StorageEncryption.prepare(configuration.node, survey, log: log) { return Attempt(faults: [refusal]) }
      MachineDefaults.mark(configuration)
      do throws(CompileFault) { state.controlPlane = try ControlPlaneNode(configuration, server: state, log: log) } catch {
        return Attempt(faults: error.faults)
      }
      deployments = DeploymentService(configuration, log: log)
      startFunctions(configuration)
    } else if let first, configuration.node.storage != current?.node.configuration.node.storage,
      let refusal = StorageEncryption.reloadRefusal(configuration.node.storage, running: first.node)
    {
      return Attempt(faults: [refusal])
    }
    do throws(CompileFault) {
      let node: CompiledNode = try compiler.node(configuration)
      var plan: DeploymentService.Plan = try deployments.plan(deployments.files(in: node, rereads: occasion == .force), occasion)
      if doubtsOthers { plan.doubtOthers() }
      return Attempt(loaded: try settle(plan, on: node))
    } catch {
      return Attempt(faults: error.lines(path))
    }
  }

  /// Finds what can be served of what the files say and of what was deployed.
  private func settle(_ plan: DeploymentService.Plan, on node: CompiledNode) throws(CompileFault) -> Loaded {
    var (plan, node): (DeploymentService.Plan, CompiledNode) = (plan, node)
    node.managed = state.controlPlane.managed.account
    if !plan.isPartial { node.managed.plans = state.controlPlane.keys.plans }
    plan.wishes += state.controlPlane.managed.wishes(changedOnly: plan.isPartial)
    return Loaded(plan: plan, trial: try ManagedTrial.settle(plan.wishes, isPartial: plan.isPartial, on: node, by: compiler))
  }

  // MARK: deployments

  /// What a start has found is what is deployed, where nobody else has a say; else what the others have deployed comes first.
  /// - Parameter joining: when this node began to join the cluster.
  func deployAtStart(_ loaded: Loaded, joining: MonotonicTime) {
    if cluster == nil { _ = deployments.commit(loaded.plan, loaded.trial) }
    serves(loaded)
    if cluster == nil { return }
    let left = ServingProcess.clusterPatience - (SystemTime().monotonic() - joining)
    deployments.waitUntilCompared(within: max(0, left / .seconds(1)))
    deploy(atStartWith: loaded.plan.files)
  }

  /// For how long a start waits for the cluster: to be let in, and to hear what the other nodes have deployed. A node is ready within 3 s.
  private static let clusterPatience = Duration.milliseconds(2_600)

  /// Serves what was deployed; the configuration stays. Only the APIs that have changed are looked at, except at a start.
  /// - Parameter files: what the start has read.
  func deploy(atStartWith files: FiledAPI.Files? = nil) {
    let waiting = state.controlPlane.managed.takeWaiting()
    defer {
      for done in waiting { done() }
      state.controlPlane.testInvoker.compileWaiting(self)
    }
    let loaded: Loaded
    let ids: Set<String> = deployments.takePending()
    do throws(CompileFault) {
      if let files {
        loaded = try settle(deployments.plan(files, .start), on: current.node)
      } else {
        loaded = try settle(deployments.plan(deployments.files(in: current.node, of: ids), .heard, only: ids), on: current.node)
      }
    } catch {
      deployments.restorePending(ids)
      log.error(
        "cannot apply deployment; still serving the previous revision; run `tidegate deployments` for details",
        ["faults": .array(error.faults.map { .string($0) })])
      return state.controlPlane.managed.fail(error.faults.joined(separator: "; "))
    }
    let isSame = deployments.changes(loaded.plan, loaded.trial.chosen).isEmpty && loaded.compiled.node.hasSameAccount(as: current.node)
    _ = deployments.commit(loaded.plan, loaded.trial)
    if !isSame {
      loaded.compiled.logWarnings(since: current, to: log)
      publish(loaded.compiled)
      link.status("serving, revision \(revision)")
    }
    serves(loaded)
    if !loaded.compiled.changesRoutesOnly { pruneFunctionCode() }
  }

  // MARK: reloading

  /// Closes the listeners of a configuration that is refused after all.
  private func giveUp(_ opened: [(index: Int, descriptors: [Int32])], _ compiled: CompiledConfiguration) {
    for (index, descriptors) in opened {
      for descriptor in descriptors { close(descriptor) }
      try? link.unlisten(compiled.listeners[index].address)
    }
  }

  /// Takes a changed file over, or says why not and goes on as before.
  func reload(bySignal: Bool = false) {
    let asked = state.takeReloads()
    let endReload: (() -> Void)? = dev?.beginReload()
    defer { endReload?() }
    let attempt = load(asked.isForced || dev != nil ? .force : .reload)
    guard let loaded = attempt.loaded else { return refuse(attempt.faults, asked) }
    let compiled = loaded.compiled
    let before = current.configuration
    let after = compiled.configuration
    let postponed = RestartKeys.changed(in: after, over: first)
    for key in postponed { log.warning("a change needs a restart", ["key": .string(key)]) }
    let known = Set(current.listeners.map(\.address))
    var opened: [(index: Int, descriptors: [Int32])] = []
    for (index, listener) in compiled.listeners.enumerated() where !known.contains(listener.address) {
      do throws(ControlFailure) {
        opened.append((index, try link.listen(listener.address, count: workers.count)))
      } catch {
        giveUp(opened, compiled)
        return refuse(["listeners: \(error.message)"], asked)
      }
    }
    var retired = RequestLogs()
    if before.log != after.log || before.openTelemetry != after.openTelemetry || before.firewall.log != after.firewall.log {
      do {
        retired = try openRequestLogs(after, before: before, workers: workers.count)
      } catch {
        giveUp(opened, compiled)
        return refuse(["log: \(error)"], asked)
      }
    }
    // While the collector can still be reached.
    retired.traces?.close()
    let deployed = deployments.commit(loaded.plan, loaded.trial)
    let wanted = Set(compiled.listeners.map(\.address))
    // The master's copies go first: each worker then takes in what its socket has queued and closes the last copy.
    for address in known.subtracting(wanted).sorted() { try? link.unlisten(address) }
    log.set(level: after.log.level)
    publish(compiled)
    serves(loaded)
    for (index, descriptors) in opened { listen(descriptors, listener: index) }
    // What is meant for another address, such as having no token, must not come to hold at this one.
    if after.admin.listen == first.admin.listen {
      compiler.runningAdmin = after.admin
      control.worker.post { [state] in $0.adopt(state.adminSnapshot(compiled), listings: []) }
    } else {
      state.show(certificatesOf: compiled)
    }
    try? link.keep(configuration: attempt.bytes)
    retired.close()
    reloadEdge(after)
    if let cluster, let settings = after.cluster {
      cluster.adopt(settings, before: before.cluster, zone: after.node.zone, on: control)
      cluster.serves(definitions: after.definitions)
      if let peers, let name = first.cluster?.name, let ring = try? ClusterService.ring(settings) {
        try? peers.value.links.use(ring, cluster: name)
      }
    }
    pruneFunctionCode()
    dev?.beginServing(compiled, state)
    mainCells.add(lifecycle.reloads)
    link.status("serving, revision \(revision)")
    log.info("reloaded", ["revision": JSONValue(revision)])
    if bySignal {
      state.record(
        OperatorRequest(target: "SIGHUP", client: SocketAddress(ipv4: 0x7f00_0001, port: 0), admission: "this machine", status: 200))
    }
    answer(asked, deployed, attempt.warnings + postponed.map { "\($0): a change needs a restart" } + warnings(loaded))
  }

  /// What an operator should know of deployments although the reload went well.
  private func warnings(_ loaded: Loaded) -> [String] {
    let refused: [String] = loaded.trial.refused.map { loaded.plan.wishes[$0.wish].refusal(because: $0.reason) }
    let conflicts: [String] = state.catalog.read { $0 }.conflicts
    for conflict in conflicts { log.warning("configuration", ["warning": .string(conflict)]) }
    return refused + conflicts + state.controlPlane.firewall.problems
      + (deployments.store.fault.map { ["deployments would not survive a restart: \($0)"] } ?? [])
  }

  /// Tells who asked for a reload when the other nodes have followed, or have had the time to.
  private func answer(_ asked: ServerState.AskedReload, _ deployed: [DeploymentReport.API], _ warnings: [String]) {
    let (log, revision) = (log, revision)
    let patience = asked.tell.isEmpty ? ReloadQuestion.usualPatience : asked.patience
    DeploymentConfirmation.begin(deployed, at: deployments, within: patience) { report in
      for api in report.apis where api.outcome == .kept {
        log.warning(
          "the active revision of an API differs from this node's file",
          [
            "api": .string(api.name), "revision": api.revision.map { .string($0) } ?? .null, "node": .string(api.node),
            "reason": api.reason.map { .string($0) } ?? .null,
          ])
      }
      for tell in asked.tell { tell(.applied(revision: revision, warnings: warnings, deployments: report)) }
    }
  }

  private func refuse(_ faults: [String], _ asked: ServerState.AskedReload) {
    mainCells.add(lifecycle.reloadFailures)
    for tell in asked.tell { tell(.refused(faults: faults)) }
    if let dev { return dev.reportRefused(faults) }
    log.error(
      "reload refused; still using the previous configuration; correct the errors and reload",
      ["faults": .array(faults.map { .string($0) })])
  }
}

extension DeploymentWish<APISource> {
  fileprivate func refusal(because reasons: [String]) -> String {
    let what: String = first.map { "revision \($0.digest.short) cannot be served here" } ?? "it cannot be withdrawn here"
    return "\(id): \(what): \(reasons.joined(separator: "; "))"
  }
}

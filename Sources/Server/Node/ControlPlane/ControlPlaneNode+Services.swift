// Registers the AWS services that the admin listener provides.
import ControlPlane
import LogsAPI

extension ControlPlaneNode {
  /// On the main thread.
  func registerServices(_ process: ServingProcess) {
    registerDeploymentServices(process)
    register(LogsService(logs: ClusterLogs(collector: logs, cache: process.cache)), as: .logs)
    let gateway: AppliedChanges = AppliedChanges(next: APIGatewayService(host: gatewayHost), managed: managed, server: process.state)
    register(Conflicts(next: gateway), as: .apigateway)
    register(AppliedChanges(next: WAFService(host: firewall), managed: managed, server: process.state), as: .wafv2)
  }

  /// Every service runs with the permissions of the key that calls it.
  func register(_ service: any ControlService, as name: ServiceName) {
    dispatcher.register(GuardedService(service, as: name, host: gatewayHost.deployers), as: name)
  }
}

// The response to `/kubernetes`.
import Proxy
import Runtime

extension AdminApplication {
  /// It takes long with many routes, so call it from `AdminSource.offload`.
  func kubernetesListing(search: String) -> JSONValue {
    kubernetes?(search) ?? ["enabled": false, "listeners": [], "routes": [], "backends": [], "errors": []]
  }

  func kubernetesListing(_ format: AdminFormat, _ request: LocalRequest) -> Answer {
    let search: String = AdminPath.value(of: "search", in: request.query) ?? ""
    return .later { [self] send in source.offload { [self] in send(AdminViews.response(kubernetesListing(search: search), format)) } }
  }
}

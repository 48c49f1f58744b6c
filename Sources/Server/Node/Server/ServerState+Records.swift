// The admin API's requests about the record store.
import Admin
import ControlPlane
import Proxy
import Runtime

extension ServerState {
  func recordReport() -> JSONValue { controlPlane.lifecycle.report() }

  func recoverRecords() -> LocalResponse {
    do { return AdminViews.response(try ControlError.translating(controlPlane.lifecycle.recover)) } catch {
      return .message((error as? ControlError)?.status ?? 503, (error as? ControlError)?.message ?? "\(error)")
    }
  }
}

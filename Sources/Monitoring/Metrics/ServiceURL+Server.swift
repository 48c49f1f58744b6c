// The server that the URL of CloudWatch or of a collector leads to.
import Config
import Gateway

extension ServiceURL {
  public var server: Backend.Server { Backend.Server(isSecure: isSecure, host: host.lowercased(), port: port) }
}

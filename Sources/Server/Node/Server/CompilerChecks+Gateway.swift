// Connects the module Config, which does not import Gateway, to the gateway's compiler.
import APIModel
import Config
import Gateway

extension CompilerChecks {
  public static let gateway: CompilerChecks = CompilerChecks(
    routeKeys: { APICompiler.check(routeKeys: $0) },
    aggregate: { definition, route in
      do throws(AggregateError) { _ = try AggregatePlan(definition, route: route, functions: .offline, services: .offline) } catch {
        return (error.place, error.message)
      }
      return nil
    },
    logFormat: { text in
      do throws(AccessLogFormat.Fault) { _ = try AccessLogFormat(text) } catch { return error.message }
      return nil
    })
}

extension APISettings {
  /// Decodes the settings that a revision stores.
  public init(portable text: String) throws(CompileFault) { try self.init(portable: text, checks: .gateway) }
}

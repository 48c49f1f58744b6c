// The command `token`, with the text of `--help`.
import ArgumentParser
import DevTools

struct Token: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    abstract: "Print a test token for a JWT or Cognito authorizer of a running `tidegate dev`.",
    discussion: """
      The token has the issuer, audience and claims that the authorizer requires. Only that `tidegate dev` process accepts it. \
      For Cognito it is an ID token, or with --scope an access token.
      """)
  @Option(help: ArgumentHelp("Where `tidegate dev` listens.", valueName: "address")) var address: String = "127.0.0.1:3000"
  @Option(help: ArgumentHelp("The authorizer, if there are several.", valueName: "name")) var authorizer: String?
  @Option(name: .customLong("scope"), help: ArgumentHelp("A scope; may be repeated.", valueName: "scope")) var scopes: [String] = []
  @Option(name: .customLong("claim"), help: ArgumentHelp("A claim, as text or JSON; may be repeated.", valueName: "name=value"))
  var claims: [Assignment] = []
  @Option(help: ArgumentHelp("How long the token is valid.", valueName: "seconds")) var expiresIn: Int = 3600

  func run() throws {
    var command = TokenCommand(address: address)
    (command.authorizer, command.scopes, command.lifetimeSeconds) = (authorizer, scopes, expiresIn)
    command.claims = claims.map { ($0.name, $0.value) }
    throw ExitCode(command.run())
  }
}

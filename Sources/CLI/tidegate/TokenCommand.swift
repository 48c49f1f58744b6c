// The command `token`, with the text of `--help`.
import ArgumentParser
import DevTools

struct Token: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "token", abstract: "Print a test token for a JWT or Cognito authorizer of a running `tidegate dev`.",
    discussion: """
      The token has the issuer, audience and claims that the authorizer requires. Only that `tidegate dev` process accepts it. \
      For Cognito it is an ID token, or with --scope an access token. With --user, the template's user pool issues the token, \
      so functions can verify it too; claims then become the user's attributes.

      Example: tidegate token --user ada --group admins
      """)
  @Option(help: ArgumentHelp("Where `tidegate dev` listens. By default it is looked up.", valueName: "address")) var address: String?
  @Option(help: ArgumentHelp("The authorizer, if there are several.", valueName: "name")) var authorizer: String?
  @Option(name: .customLong("scope"), help: ArgumentHelp("A scope; may be repeated.", valueName: "scope")) var scopes: [String] = []
  @Option(name: .customLong("claim"), help: ArgumentHelp("A claim, as text or JSON; may be repeated.", valueName: "name=value"))
  var claims: [Assignment] = []
  @Option(help: ArgumentHelp("How long the token is valid. The default is 3600.", valueName: "seconds")) var expiresIn: Int?
  @Option(help: ArgumentHelp("Sign in as this user of the local pool. A new user is signed up first.", valueName: "name")) var user: String?
  @Option(help: ArgumentHelp("The user's password, instead of a fixed one.", valueName: "text")) var password: String?
  @Option(name: .customLong("group"), help: ArgumentHelp("Add the user to a group; may be repeated.", valueName: "name")) var groups:
    [String] = []
  @Option(help: ArgumentHelp("The user pool, if there are several.", valueName: "logical-id")) var pool: String?
  @Flag(help: "Print the user's access token instead of the ID token.") var accessToken: Bool = false

  func validate() throws {
    if user == nil, password != nil || !groups.isEmpty || pool != nil || accessToken {
      throw ValidationError("--password, --group, --pool and --access-token need --user")
    }
    if user != nil, expiresIn != nil {
      throw ValidationError("the pool decides the lifetime of a user's token; leave out --user or --expires-in")
    }
  }

  func run() throws {
    var command = TokenCommand(address: address)
    (command.authorizer, command.scopes, command.lifetimeSeconds) = (authorizer, scopes, expiresIn ?? 3600)
    (command.user, command.password, command.groups, command.pool, command.wantsAccessToken) = (user, password, groups, pool, accessToken)
    command.claims = claims.map { ($0.name, $0.value) }
    throw ExitCode(command.run())
  }
}

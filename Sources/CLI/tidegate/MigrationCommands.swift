// The command lines of `tidegate pull` and `tidegate compare`.
import ArgumentParser
import Migration

struct Pull: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "pull", abstract: "Read APIs from an AWS account, and write a project that serves them.",
    discussion: """
      It changes nothing at AWS, and finds credentials and endpoints as the AWS CLI does. Without --api, --stack or --all, it repeats \
      the folder's last pull. In tidegate.yaml and secrets.env it owns only the lines between its two comments. Exit code 1: the \
      project was not written. Exit code 2: it was written, but something could not be taken.

      Example: tidegate pull shop --stack shop-prod
      """)
  @Argument(help: "A new folder, or one with a node's tidegate.yaml.") var folder: String
  @Option(help: ArgumentHelp("An API; may be repeated.", valueName: "id")) var api: [String] = []
  @Option(help: ArgumentHelp("The APIs of a CloudFormation stack; may be repeated.", valueName: "name")) var stack: [String] = []
  @Flag(help: "All APIs of the region.") var all: Bool = false
  @Flag(help: "Download the code, layers and settings of functions, to run them on the nodes.") var functions: Bool = false
  @Flag(help: "Send FALLBACK_PERCENT of each API's requests, by default all, to its address at AWS.") var fallback: Bool = false
  @Option(help: ArgumentHelp("Serve web ACLs without this rule group or action; may be repeated.", valueName: "name"))
  var waive: [String] = []
  @Option(help: "The AWS profile.") var profile: String?
  @Option(help: "The AWS region.") var region: String?
  @Option(help: "Calls per second. AWS allows an account 10.") var rate: Double = 8
  @Flag(help: "Replace your edits, and accept that less can be taken than before.") var force: Bool = false

  func validate() throws {
    if !(0.01...10_000).contains(rate) { throw ValidationError("--rate takes 0.01 to 10000.") }
    if folder.isEmpty { throw ValidationError("The folder's name is empty.") }
  }

  func run() throws {
    var command: PullCommand = PullCommand(folder: folder)
    command.options.apis = api
    command.options.stacks = stack
    command.options.all = all
    command.options.functions = functions
    command.options.fallback = fallback
    command.options.waivers = waive
    command.options.region = region
    command.profile = profile
    command.rate = rate
    command.force = force
    throw ExitCode(command.run())
  }
}

struct Compare: ParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "compare", abstract: "Send the same requests to two addresses, and report the differences.",
    discussion: """
      Identical requests are sent once. If the responses differ, the old side gets the request again, and whatever changes there is \
      ignored. So are request ids and the headers of connections, caches and rate limits. Exit code 1: a response differs or is \
      missing. Exit code 2: the comparison could not be made.

      Example: tidegate compare https://api.example.com http://127.0.0.1:8080/prod requests.har
      """)
  @Argument(help: "The old address, with its stage or base path.") var old: String
  @Argument(help: "The new address, likewise.") var new: String
  @Argument(help: "A HAR file, an access log, the output of `tail --json`, test cases, a document, a template or a configuration.")
  var file: String = "tidegate.yaml"
  @Option(help: ArgumentHelp("The address at which the file was recorded, if it is neither of the two.", valueName: "url")) var from:
    String?
  @Option(help: ArgumentHelp("Also send these methods, such as POST,PUT. A request may run three times.", valueName: "methods"))
  var allow: [String] = []
  @Option(help: ArgumentHelp("A JSON member to ignore: a name, or a path such as '$.items[*].id'; may be repeated.", valueName: "member"))
  var ignore: [String] = []
  @Option(help: ArgumentHelp("A header to ignore. It may end with *, and be repeated.", valueName: "name")) var ignoreHeader: [String] = []
  @Option(name: [.customShort("H"), .long], help: "'Name: value' for both sides, such as a token; may be repeated.")
  var header: [String] = []
  @Option(help: ArgumentHelp("The same for the old side. Host also sets the TLS server name.", valueName: "header"))
  var oldHeader: [String] = []
  @Option(help: ArgumentHelp("The same for the new side.", valueName: "header")) var newHeader: [String] = []
  @Option(help: ArgumentHelp("Sign requests with SigV4 for this region.", valueName: "region")) var sign: String?
  @Option(help: "The AWS profile that signs.") var profile: String?
  @Option(help: ArgumentHelp("Another profile for the new side.", valueName: "profile")) var newProfile: String?
  @Option(help: ArgumentHelp("Certificate authorities to trust instead of the system's.", valueName: "file")) var trust: String?
  @Option(help: "Requests per second to each side.") var rate: Double = 10
  @Option(help: "The most requests to compare.") var limit: Int = 10_000
  @Option(help: ArgumentHelp("How long to wait for a response.", valueName: "seconds")) var timeout: Double = 30
  @Flag(help: "Print JSON.") var json: Bool = false
  @Option(help: ArgumentHelp("Also write an HTML report.", valueName: "file")) var html: String?

  private var methods: [String] { allow.flatMap { $0.split(separator: ",") }.map { $0.uppercased() } }

  func validate() throws {
    if ![rate, timeout].allSatisfy({ (0.01...10_000).contains($0) }) { throw ValidationError("--rate and --timeout take 0.01 to 10000.") }
    if limit < 1 { throw ValidationError("--limit takes a positive number.") }
    if sign == nil, profile != nil || newProfile != nil { throw ValidationError("A profile needs --sign REGION.") }
    if ignore.contains("") { throw ValidationError("--ignore needs a name or a path.") }
    if html == file { throw ValidationError("--html would replace the file of requests.") }
  }

  func run() throws {
    var command: CompareCommand = CompareCommand(
      old: .init(old, headers: header + oldHeader, profile: profile),
      new: .init(new, headers: header + newHeader, profile: newProfile ?? profile), file: file)
    command.recordedAt = from
    command.allowedMethods = methods
    command.ignoredMembers = ignore
    command.ignoredHeaders = ignoreHeader
    command.signingRegion = sign
    command.trustPath = trust
    command.rate = rate
    command.limit = limit
    command.timeoutSeconds = timeout
    command.printsJSON = json
    command.htmlPath = html
    throw ExitCode(command.run())
  }
}

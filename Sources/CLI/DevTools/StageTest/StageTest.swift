// A test case of `tidegate test`: requests, the backend's responses, and the expectations for both.
import APIModel
import AWSWire
import Config
import Gateway
import Runtime

/// What a file of `tidegate test` says.
struct StageTest {
  /// The document's file.
  let api: String
  let flavour: APISettings.Flavour?
  let basePath: DefinitionImportOptions.BasePath
  let stage: StageDefinition
  let cases: [Case]
  /// `api` as a stack, with the file's `parameters` and `values`.
  let stack: Configuration.Stack
  /// The logical id of the API, in a template that has several.
  let resource: String?
  /// Whether the file has `stage`, and its own `variables`. A template supplies the rest.
  let namesStage: Bool
  let variables: [String: String]

  struct Case {
    let name: String
    /// Nil where the file's text does not tell.
    let position: DocumentPosition?
    let request: Request
    /// Nil where the case ends with what the backend gets.
    let backend: StageAnswer?
    /// What the function returns. Nil if the case ends with the event.
    let function: FunctionResult?
    let expected: Expected
  }

  struct Request {
    let method: String
    /// Within the stage, with its query.
    let target: String
    let message: Message
  }

  struct Message {
    let fields: [MessageField]
    let body: [UInt8]
  }

  /// What is not named is not looked at.
  struct Expected {
    var status: Int?
    var content = Content()
    var backend: Sent?
    var function: Call?
  }

  /// How a function is to be called.
  struct Call {
    /// The function's name, followed by `:` and the qualifier if there is one.
    var name: String?
    /// Members that the event must have. It may have others.
    var event: JSONValue?
  }

  /// What the backend is to get.
  struct Sent {
    var method: String?
    var url: String?
    var content: Content
  }

  struct Content {
    /// By name; nil where there must be no such field.
    var fields: [(name: String, value: String?)] = []
    var body: Body?
  }

  enum Body {
    case text(String)
    /// Whatever way it is written.
    case json(JSONValue)
  }
}

/// What is wrong with a test's file; a line each, with its place.
struct StageTestFaults: Error {
  let lines: [String]
}

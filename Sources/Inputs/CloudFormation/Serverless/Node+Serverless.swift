// The short forms that a `serverless.yml` allows in place of maps.

extension Node {
  var uppercased: Node { knownText.map { Node($0.uppercased(), at: origin) } ?? self }

  /// `GET /orders` as a map with `method` and `path`.
  var asRoute: Node {
    guard let words = text?.split(separator: " ").map({ Node(String($0), at: origin) }), words.count == 2 else { return self }
    return Node(members: [("method", words[0]), ("path", words[1])], at: origin)
  }

  /// A name, an ARN or `aws_iam` as a map with `name`, `arn` or `type`.
  var asAuthorizer: Node {
    if Evaluator.call(in: self) != nil { return Node(members: [("arn", self)], at: origin) }
    guard let text else { return self }
    return Node(members: [(text.lowercased() == "aws_iam" ? "type" : text.includes(":") ? "arn" : "name", self)], at: origin)
  }
}

// A warning about what a node serves.
import CloudFormation

/// It keeps a finding whole, because `tidegate dev` omits some findings and words others differently.
public enum DeploymentWarning: Sendable, CustomStringConvertible {
  case finding(TemplateFinding)
  case text(String)

  public var description: String {
    switch self {
    case .finding(let finding): finding.description
    case .text(let text): text
    }
  }
}

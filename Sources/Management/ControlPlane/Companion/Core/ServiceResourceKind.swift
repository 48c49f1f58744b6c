// What is known about the resources that a companion takes besides data resources and roles.

/// A type that is not listed counts as data, so it is retained by default.
enum ServiceResourceKind {
  /// By type: the property that names it.
  static let nameProperties: [String: String] = [
    "AWS::Lambda::Function": "FunctionName", "AWS::Pipes::Pipe": "Name", "AWS::KinesisFirehose::DeliveryStream": "DeliveryStreamName",
    "AWS::Events::Connection": "Name", "AWS::Events::ApiDestination": "Name", "AWS::IoT::TopicRule": "RuleName",
    "AWS::Scheduler::Schedule": "Name", "AWS::Scheduler::ScheduleGroup": "Name",
  ]
  /// AWS's names for these lack the stack's. The node names them, so that an IAM policy can limit a team.
  static let namedHere: Set<String> = [
    "AWS::Events::Connection", "AWS::Events::ApiDestination", "AWS::Pipes::Pipe", "AWS::IoT::TopicRule", "AWS::Scheduler::Schedule",
    "AWS::Scheduler::ScheduleGroup", "AWS::SSM::Parameter", "AWS::CloudWatch::Dashboard",
  ]
  private static let stateless: [String] = [
    "Lambda::", "Pipes::", "KinesisFirehose::", "IoT::TopicRule", "Events::Connection", "Events::ApiDestination", "CloudWatch::",
    "CloudFront::CachePolicy", "CloudFront::OriginRequestPolicy", "CloudFront::ResponseHeadersPolicy", "CloudFront::Function",
    "CloudFront::Distribution", "CloudFront::OriginAccessControl", "CloudFront::CloudFrontOriginAccessIdentity", "ApplicationAutoScaling::",
    "Scheduler::", "Events::EventBusPolicy", "SQS::QueueInlinePolicy", "SNS::TopicInlinePolicy", "Cognito::IdentityPoolRoleAttachment",
    "Cognito::UserPoolUserToGroupAttachment",
  ]

  /// The name of an IoT rule cannot contain a hyphen.
  static func spelled(_ name: String, for type: String) -> String {
    type == "AWS::IoT::TopicRule" ? String(name.map { $0 == "-" ? "_" : $0 }) : name
  }

  static func holdsData(_ type: String) -> Bool { !stateless.contains { type.hasPrefix("AWS::" + $0) } }
}

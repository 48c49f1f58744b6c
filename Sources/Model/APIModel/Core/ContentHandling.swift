// The setting that converts a body between text and binary.

/// `contentHandling` of an integration or of an integration response.
public enum ContentHandling: String, Hashable, Sendable, CaseIterable {
  case convertToText = "CONVERT_TO_TEXT"
  case convertToBinary = "CONVERT_TO_BINARY"
}

"""The scenario `ops/chaos cache`: clients check every response while nodes and the origin fail."""

// This target only defines what CPrograms declares. SwiftPM requires a header here.

// The command line: parsed here, carried out in Node.
import ArgumentParser
import CBuildInfo
import Runtime

Version.commit = String(cString: tg_build_commit())
Tidegate.main()

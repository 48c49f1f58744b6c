// The Python program of the local AWS server: it checks each request, and passes it to MiniStack, Tidegate or the user's own server.
import CPrograms

enum ServerProgram {
  /// The files of Programs/server, by name.
  static let files: [String: String] = [
    "server.py": String(cString: tg_program_aws_server),
    "settings.py": String(cString: tg_program_aws_settings),
    "certificates.py": String(cString: tg_program_aws_certificates),
    "contents.py": String(cString: tg_program_aws_contents),
    "corrections.py": String(cString: tg_program_aws_corrections),
    "custom_resources.py": String(cString: tg_program_aws_custom_resources),
    "emulator.py": String(cString: tg_program_aws_emulator),
    "extensions.py": String(cString: tg_program_aws_extensions),
    "resources.py": String(cString: tg_program_aws_resources),
    "schedules.py": String(cString: tg_program_aws_schedules),
    "storage.py": String(cString: tg_program_aws_storage),
    "table_definitions.py": String(cString: tg_program_aws_table_definitions),
    "tables.py": String(cString: tg_program_aws_tables),
    "users.py": String(cString: tg_program_aws_users),
    "workflows.py": String(cString: tg_program_aws_workflows),
  ]
}

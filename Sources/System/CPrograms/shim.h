// The JavaScript, Python, CSS and shell programs that the binary contains. Each is the UTF-8 text of one file, followed by a zero byte.
#ifndef TIDEGATE_PROGRAMS_H
#define TIDEGATE_PROGRAMS_H

// Sources/Compute/Functions/Programs
extern const unsigned char *_Nonnull const tg_program_node_bootstrap;
extern const unsigned char *_Nonnull const tg_program_python_bootstrap;
extern const unsigned char *_Nonnull const tg_program_java_bootstrap;
extern const unsigned char *_Nonnull const tg_program_dotnet_bootstrap;
extern const unsigned char *_Nonnull const tg_program_ruby_bootstrap;
extern const unsigned char *_Nonnull const tg_program_python_probe;
extern const unsigned char *_Nonnull const tg_program_image_debugger;
extern const unsigned char *_Nonnull const tg_program_guardian;
extern const unsigned char *_Nonnull const tg_program_runtimes;
extern const unsigned char *_Nonnull const tg_program_extension_runner;

// Sources/DataPlane/Gateway/Programs
extern const unsigned char *_Nonnull const tg_program_login_style;

// Sources/Management/Admin/Programs
extern const unsigned char *_Nonnull const tg_program_page_script;
extern const unsigned char *_Nonnull const tg_program_page_style;

// Sources/CLI/Builds/Programs
extern const unsigned char *_Nonnull const tg_program_python_manifest;
extern const unsigned char *_Nonnull const tg_program_gradle_classpath;
extern const unsigned char *_Nonnull const tg_program_wsgi_handler;
extern const unsigned char *_Nonnull const tg_program_serverless_sdk;
extern const unsigned char *_Nonnull const tg_program_serverless_loader;
extern const unsigned char *_Nonnull const tg_program_serverless_files;
extern const unsigned char *_Nonnull const tg_program_serverless_service;
extern const unsigned char *_Nonnull const tg_program_serverless_variable;
extern const unsigned char *_Nonnull const tg_program_chalice_events;
extern const unsigned char *_Nonnull const tg_program_zappa_template;
extern const unsigned char *_Nonnull const tg_program_cdk_node_hook;
extern const unsigned char *_Nonnull const tg_program_cdk_python_hook;
extern const unsigned char *_Nonnull const tg_program_advice;
extern const unsigned char *_Nonnull const tg_program_node_hints;
extern const unsigned char *_Nonnull const tg_program_python_hints;
extern const unsigned char *_Nonnull const tg_program_python_own_code;
extern const unsigned char *_Nonnull const tg_program_python_inputs;
extern const unsigned char *_Nonnull const tg_program_python_project;
extern const unsigned char *_Nonnull const tg_program_python_mistakes;
extern const unsigned char *_Nonnull const tg_program_python_exits;
extern const unsigned char *_Nonnull const tg_program_python_rules;
extern const unsigned char *_Nonnull const tg_program_python_import_steps;
extern const unsigned char *_Nonnull const tg_program_python_packages;
extern const unsigned char *_Nonnull const tg_program_python_services;
extern const unsigned char *_Nonnull const tg_program_lambda_python;
extern const unsigned char *_Nonnull const tg_program_python_tracing;
extern const unsigned char *_Nonnull const tg_program_python_evidence;
extern const unsigned char *_Nonnull const tg_program_redirect_python_hook;
extern const unsigned char *_Nonnull const tg_program_redirect_node_hook;
extern const unsigned char *_Nonnull const tg_program_aws_server;
extern const unsigned char *_Nonnull const tg_program_aws_settings;
extern const unsigned char *_Nonnull const tg_program_aws_storage;
extern const unsigned char *_Nonnull const tg_program_aws_certificates;
extern const unsigned char *_Nonnull const tg_program_aws_contents;
extern const unsigned char *_Nonnull const tg_program_aws_corrections;
extern const unsigned char *_Nonnull const tg_program_aws_custom_resources;
extern const unsigned char *_Nonnull const tg_program_aws_emulator;
extern const unsigned char *_Nonnull const tg_program_aws_extensions;
extern const unsigned char *_Nonnull const tg_program_aws_resources;
extern const unsigned char *_Nonnull const tg_program_aws_schedules;
extern const unsigned char *_Nonnull const tg_program_python_imports;
extern const unsigned char *_Nonnull const tg_program_aws_cli;
extern const unsigned char *_Nonnull const tg_program_terraform_hcl_json;
extern const unsigned char *_Nonnull const tg_program_aws_tables;
extern const unsigned char *_Nonnull const tg_program_aws_table_definitions;
extern const unsigned char *_Nonnull const tg_program_aws_users;
extern const unsigned char *_Nonnull const tg_program_aws_workflows;
extern const unsigned char *_Nonnull const tg_program_terraform_hcl;
extern const unsigned char *_Nonnull const tg_program_terraform_guest;
extern const unsigned char *_Nonnull const tg_program_terraform_main;
extern const unsigned char *_Nonnull const tg_program_terraform_project;
extern const unsigned char *_Nonnull const tg_program_terraform_properties;
extern const unsigned char *_Nonnull const tg_program_terraform_rewrite;
extern const unsigned char *_Nonnull const tg_program_terraform_sources;
extern const unsigned char *_Nonnull const tg_program_terraform_standins;
extern const unsigned char *_Nonnull const tg_program_terraform_template;
extern const unsigned char *_Nonnull const tg_program_terraform_variables;

// Sources/Management/Portal/Programs. The viewer's files are compressed with gzip, so they have a size instead of the zero byte.
extern const unsigned char *_Nonnull const tg_program_portal_script;
extern const unsigned char *_Nonnull const tg_program_portal_style;
extern const unsigned char *_Nonnull const tg_program_viewer_script;
extern const unsigned char *_Nonnull const tg_program_viewer_style;
extern const long tg_program_viewer_script_count;
extern const long tg_program_viewer_style_count;

#endif

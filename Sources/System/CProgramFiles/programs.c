// Embeds the files of the modules' Programs folders. The compiler lists them as dependencies, so an edit to one compiles this file again.
#include "../CPrograms/shim.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

const unsigned char *const tg_program_node_bootstrap = (const unsigned char[]){
#embed "../../Compute/Functions/Programs/lambda-bootstrap.cjs"
  , 0};

const unsigned char *const tg_program_python_bootstrap = (const unsigned char[]){
#embed "../../Compute/Functions/Programs/lambda_bootstrap.py"
  , 0};

const unsigned char *const tg_program_java_bootstrap = (const unsigned char[]){
#embed "../../Compute/Functions/Programs/LambdaBootstrap.java"
  , 0};

const unsigned char *const tg_program_dotnet_bootstrap = (const unsigned char[]){
#embed "../../Compute/Functions/Programs/LambdaBootstrap.cs"
  , 0};

const unsigned char *const tg_program_ruby_bootstrap = (const unsigned char[]){
#embed "../../Compute/Functions/Programs/lambda_bootstrap.rb"
  , 0};

const unsigned char *const tg_program_gradle_classpath = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/classpath.gradle"
  , 0};

const unsigned char *const tg_program_python_probe = (const unsigned char[]){
#embed "../../Compute/Functions/Programs/python_probe.py"
  , 0};

const unsigned char *const tg_program_image_debugger = (const unsigned char[]){
#embed "../../Compute/Functions/Programs/image_debugger.py"
  , 0};

const unsigned char *const tg_program_runtimes = (const unsigned char[]){
#embed "../../CLI/Commands/Programs/runtimes.sh"
  , 0};

const unsigned char *const tg_program_guardian = (const unsigned char[]){
#embed "../../Compute/Functions/Programs/guardian.sh"
  , 0};

const unsigned char *const tg_program_extension_runner = (const unsigned char[]){
#embed "../../Compute/Functions/Programs/extension-runner.sh"
  , 0};

const unsigned char *const tg_program_login_style = (const unsigned char[]){
#embed "../../DataPlane/Gateway/Programs/login.css"
  , 0};

const unsigned char *const tg_program_page_script = (const unsigned char[]){
#embed "../../Management/Admin/Programs/page.js"
  , 0};

const unsigned char *const tg_program_page_style = (const unsigned char[]){
#embed "../../Management/Admin/Programs/page.css"
  , 0};

const unsigned char *const tg_program_portal_script = (const unsigned char[]){
#embed "../../Management/Portal/Programs/portal.js"
  , 0};

const unsigned char *const tg_program_portal_style = (const unsigned char[]){
#embed "../../Management/Portal/Programs/portal.css"
  , 0};

static const unsigned char viewer_script[] = {
#embed "../../Management/Portal/Programs/swagger-ui/swagger-ui-bundle.js.gz"
};
const unsigned char *const tg_program_viewer_script = viewer_script;
const long tg_program_viewer_script_count = sizeof viewer_script;

static const unsigned char viewer_style[] = {
#embed "../../Management/Portal/Programs/swagger-ui/swagger-ui.css.gz"
};
const unsigned char *const tg_program_viewer_style = viewer_style;
const long tg_program_viewer_style_count = sizeof viewer_style;

const unsigned char *const tg_program_python_manifest = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/python_notation.py" suffix(,)
#embed "../../CLI/Builds/Programs/python_manifest.py"
  , 0};

const unsigned char *const tg_program_wsgi_handler = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/tidegate_wsgi.py"
  , 0};

const unsigned char *const tg_program_serverless_sdk = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/serverless_sdk.py"
  , 0};

const unsigned char *const tg_program_serverless_files = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/serverless-files.cjs"
  , 0};

const unsigned char *const tg_program_serverless_service = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/serverless-service.cjs"
  , 0};

const unsigned char *const tg_program_serverless_variable = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/serverless-variable.cjs"
  , 0};

const unsigned char *const tg_program_serverless_loader = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/serverless-loader.cjs"
  , 0};

const unsigned char *const tg_program_chalice_events = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/chalice_events.py"
  , 0};

const unsigned char *const tg_program_zappa_template = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/zappa_template.py"
  , 0};

const unsigned char *const tg_program_cdk_node_hook = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/cdk/cdk.cjs"
  , 0};

const unsigned char *const tg_program_cdk_python_hook = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/cdk/sitecustomize.py"
  , 0};

const unsigned char *const tg_program_advice = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/advice.txt"
  , 0};

const unsigned char *const tg_program_node_hints = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/hints.cjs"
  , 0};

const unsigned char *const tg_program_python_hints = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/hints.py"
  , 0};

const unsigned char *const tg_program_python_evidence = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/tidegate_evidence.py"
  , 0};

const unsigned char *const tg_program_python_inputs = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/tidegate_inputs.py"
  , 0};

const unsigned char *const tg_program_python_project = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/tidegate_project.py"
  , 0};

const unsigned char *const tg_program_python_mistakes = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/tidegate_mistakes.py"
  , 0};

const unsigned char *const tg_program_python_exits = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/tidegate_exits.py"
  , 0};

const unsigned char *const tg_program_python_rules = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/tidegate_rules.py"
  , 0};

const unsigned char *const tg_program_python_import_steps = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/tidegate_imports.py"
  , 0};

const unsigned char *const tg_program_python_packages = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/tidegate_packages.py"
  , 0};

const unsigned char *const tg_program_python_services = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/tidegate_services.py"
  , 0};

const unsigned char *const tg_program_lambda_python = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/lambda-python.sh"
  , 0};

const unsigned char *const tg_program_python_tracing = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/tidegate_tracing.py"
  , 0};

const unsigned char *const tg_program_python_own_code = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/tidegate_own_code.py"
  , 0};

const unsigned char *const tg_program_redirect_python_hook = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/sitecustomize.py"
  , 0};

const unsigned char *const tg_program_redirect_node_hook = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/redirect/redirect.cjs"
  , 0};

const unsigned char *const tg_program_aws_server = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/server.py"
  , 0};

const unsigned char *const tg_program_aws_settings = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/settings.py"
  , 0};

const unsigned char *const tg_program_aws_storage = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/storage.py"
  , 0};

const unsigned char *const tg_program_aws_certificates = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/certificates.py"
  , 0};

const unsigned char *const tg_program_aws_contents = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/contents.py"
  , 0};

const unsigned char *const tg_program_aws_corrections = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/corrections.py"
  , 0};

const unsigned char *const tg_program_aws_custom_resources = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/custom_resources.py"
  , 0};

const unsigned char *const tg_program_aws_emulator = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/emulator.py"
  , 0};

const unsigned char *const tg_program_aws_extensions = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/extensions.py"
  , 0};

const unsigned char *const tg_program_aws_resources = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/resources.py"
  , 0};

const unsigned char *const tg_program_aws_schedules = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/schedules.py"
  , 0};

const unsigned char *const tg_program_aws_cli = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/aws_cli.py"
  , 0};

const unsigned char *const tg_program_python_imports = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/python_imports.py"
  , 0};

const unsigned char *const tg_program_terraform_hcl_json = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/terraform/hcl_json.py"
  , 0};

const unsigned char *const tg_program_aws_table_definitions = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/table_definitions.py"
  , 0};

const unsigned char *const tg_program_aws_tables = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/tables.py"
  , 0};

const unsigned char *const tg_program_aws_users = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/users.py"
  , 0};

const unsigned char *const tg_program_aws_workflows = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/server/workflows.py"
  , 0};

const unsigned char *const tg_program_terraform_hcl = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/terraform/hcl.py"
  , 0};

const unsigned char *const tg_program_terraform_guest = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/terraform/guest.py"
  , 0};

const unsigned char *const tg_program_terraform_main = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/terraform/main.py"
  , 0};

const unsigned char *const tg_program_terraform_project = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/terraform/project.py"
  , 0};

const unsigned char *const tg_program_terraform_properties = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/terraform/properties.py"
  , 0};

const unsigned char *const tg_program_terraform_rewrite = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/terraform/rewrite.py"
  , 0};

const unsigned char *const tg_program_terraform_sources = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/terraform/sources.py"
  , 0};

const unsigned char *const tg_program_terraform_standins = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/terraform/standins.py"
  , 0};

const unsigned char *const tg_program_terraform_template = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/terraform/template.py"
  , 0};

const unsigned char *const tg_program_terraform_variables = (const unsigned char[]){
#embed "../../CLI/Builds/Programs/terraform/variables.py"
  , 0};

"""Derives a next step for a failed import, and for a name that is undefined because of one."""
import ast
import difflib
import os
import pkgutil
import re
import sys
from typing import Any

import tidegate_inputs as inputs
import tidegate_own_code as own_code
import tidegate_project as project
from tidegate_packages import innermost
from tidegate_tracing import source, statements

# Common modules whose package has another name. A package with the module's own name is usually a stranger's. Nothing is installed by this.
PACKAGES: "dict[str, str]" = {
    "bs4": "beautifulsoup4", "Crypto": "pycryptodome", "cv2": "opencv-python-headless", "fitz": "PyMuPDF", "jwt": "PyJWT",
    "mysql": "mysql-connector-python", "MySQLdb": "mysqlclient", "OpenSSL": "pyOpenSSL", "PIL": "Pillow", "psycopg2": "psycopg2-binary",
    "rest_framework": "djangorestframework", "sklearn": "scikit-learn", "strawberry": "strawberry-graphql",
    "telegram": "python-telegram-bot", "yaml": "PyYAML",
    **{name: "python-" + name for name in ("dateutil", "decouple", "docx", "dotenv", "jose", "magic", "multipart", "slugify")},
}


def package_step(error: BaseException) -> str:
    """For a module of `PACKAGES` that is absent, or that the package of the same name has supplied."""
    lacking = re.match(r"(?:module|cannot import name '\w+' from) '(\w+)'", str(error))
    module = lacking[1] if lacking else ""
    file = getattr(sys.modules.get(module), "__file__", None) or ""
    if isinstance(error, SyntaxError):
        file = error.filename or ""
        module = project.release(file)[0]
    if module in PACKAGES and module != "psycopg2" and project.release(file)[0].lower() == module.lower():
        return f"because the package {module} is probably not the one that is meant, require {PACKAGES[module]} in its place"
    module = (error.name or "") if isinstance(error, ModuleNotFoundError) else ""
    if module not in PACKAGES or "TIDEGATE_ZIP" in os.environ or project.holders(module, own_code.PROJECT):
        return ""
    listed = re.findall(r"(?m)^[\w.-]+", "".join(project.lines_of(own_code.ROOT + "requirements.txt")).lower())
    if PACKAGES[module].lower() in listed:
        return ""
    place = f" in place of {module.lower()}" if module.lower() in listed else ""
    other = "pass the --value in the warning above" if "TIDEGATE_LACKS_LAYER" in os.environ else "follow any warning about it above"
    return f"because the package for {module} is {PACKAGES[module]}, require that{place}, or {other}"


def submodule_step(error: BaseException) -> str:
    """For a module that an installed package lacks."""
    parent, _, name = str(error.name).rpartition(".") if isinstance(error, ModuleNotFoundError) else ("", "", "")
    file = getattr(sys.modules.get(parent), "__file__", None) or ""
    owner, version = project.release(file)
    is_own_import = own_code.contains(innermost(error).f_code.co_filename)
    if not owner or not is_own_import or not file.endswith("/__init__.py") or parent.startswith(("aws_cdk", "botocore", "google", "azure")):
        return ""
    present = sorted(each.name for each in pkgutil.iter_modules([os.path.dirname(file)]) if not each.name.startswith("_"))
    choices = ", ".join(difflib.get_close_matches(name, present, 12, 0))
    step = choices and f"import one that it has ({choices}), or "
    return f"because {parent} has no module {name} in {owner} {version}, {step}{project.other_release(owner, version)}"


def is_unused(file: str, node: "Any") -> bool:
    """Whether no other line of the project has a name that this statement imports. An `import` without `as` may be there for its effect."""
    is_renaming = isinstance(node, ast.Import) and len(node.names) == 1 and node.names[0].asname
    if not (is_renaming or isinstance(node, ast.ImportFrom)) or node.col_offset or own_code.shown(file).startswith("/opt/"):
        return False
    module = str(node.names[0].name if is_renaming else node.module)
    names = [each.asname or each.name for each in node.names]
    # The template may name an imported handler. A module of the project may register routes when it is imported.
    is_handler = os.environ.get("_HANDLER", "").split(".")[-1] in names
    if "*" in names or is_handler or getattr(node, "level", None) or project.holders(module.split(".")[0], own_code.PROJECT):
        return False
    return all(len(project.definitions(rf"\b({name})\b")) == 1 for name in names)


def unused_step(file: str, node: "Any") -> str:
    """For the import of an absent module. A layer that is left out probably has further modules that the code needs."""
    if "TIDEGATE_LACKS_LAYER" in os.environ or not is_unused(file, node):
        return ""
    return f"because no other line uses what `{source(file, node)[:120]}` imports, remove that line"


def skipped_import_step(file: str, name: str) -> str:
    """For a name that an import would have defined, had its `try` block not failed before or at that import."""
    for block in [each for each in statements(file) if isinstance(each, ast.Try)]:
        imports = [each for each in block.body if isinstance(each, (ast.Import, ast.ImportFrom))]
        lines = [each.lineno for each in imports for alias in each.names if (alias.asname or alias.name).split(".")[0] in (name, "*")]
        for (path, line), step in inputs.caught.copy().items():
            if lines and path == file and block.lineno < line <= lines[0]:
                return step
    return ""

"""Creates an undeclared table as the project's instructions do, or else at its first write, if the Python code shows the key."""
import ast
import collections
import contextlib
import fnmatch
import functools
import hashlib
import itertools
import json
import os
import pathlib
import re
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from ministack.services import dynamodb
from settings import SETTINGS, current, warn
from table_definitions import FILES_MAX, UNREADABLE, Request, find, loading_step, sources

# Marks a table's record in the server's state, so that it survives a restart.
INFERRED: str = "_has_inferred_key"
INDEXES_MAX: int = 20
CANDIDATES_MAX: int = 12
ENVIRONMENT_READ: re.Pattern[str] = re.compile(r"(?:os\.)?(?:environ\[|environ\.get\(|getenv\()'(\w+)'(?:, '([^']*)')?[\])]")


class KeyUse(NamedTuple):
    """The key attributes in one call or model. There are none if the call only opens or writes a table."""
    # A name, `$NAME=DEFAULT` for an environment variable, `?CODE` for another expression, or empty if the call does not show it.
    table: str
    names: list[str]
    is_ordered: bool = False
    may_lack_sort_key: bool = False


# The model classes of a file, and the keys that it uses.
Keys = tuple[list[ast.ClassDef], list[KeyUse]]

# By absent table: the name and the type of each attribute in the `Key` of its latest call. Helpers often hide that key in the code.
called_keys: dict[str, dict[str, str]] = {}
# By absent table and then by index: the key that a query has used.
called_indexes: dict[str, dict[str, dict[str, str]]] = {}


def create_as_defined(table: str) -> None:
    """A definition whose name is a variable counts only if the code uses its key and no other, and no definition has a name."""
    definitions = list(find(SETTINGS["project"]))
    fitting = [each for each in definitions if fnmatch.fnmatchcase(table, each[0] or "")]
    definitions = [each for each in definitions if "*" not in (each[0] or "")]
    roots = [str(folder) for folder in pathlib.Path(SETTINGS["project"], "_").parents if os.path.exists(folder / ".git")]
    if not fitting and roots and roots[0] != SETTINGS["project"]:
        fitting = [each for each in find(roots[0]) if each[0] == table]
    if not fitting and not SETTINGS.get("declares_tables") and not len(dynamodb._tables):
        used = {name for use in key_uses(table) for name in use.names} if definitions else set()
        used.update(called_keys.get(table, {}))
        schemas = [str(shape["KeySchema"]) for _, shape, _ in definitions if isinstance(shape["KeySchema"], list)]
        uses_other_key = any(repr(name) not in schema for name in used for schema in schemas)
        fitting = [] if not used or uses_other_key or any(name for name, _, _ in definitions) else definitions
    fitting = [each for each in fitting if isinstance(each[1]["KeySchema"], list)] or fitting
    if not fitting or any(shape["KeySchema"] != fitting[0][1]["KeySchema"] for _, shape, _ in fitting):
        return
    defined_name, shape, file = max(fitting, key=lambda each: len(each[1]))
    with contextlib.suppress(LookupError, *UNREADABLE):
        if dynamodb._create_table({**shape, "TableName": table, "BillingMode": "PAY_PER_REQUEST"})[0] == 200:
            dynamodb._tables[table][INFERRED] = defined_name is None
            warn(f"no template creates the table {table}, so it is created as in {file}{loading_step(SETTINGS['project'], file)}")
            return
    warn(f"the definition of the table {table} in {file} is invalid; correct it, or declare the table in a template for --resources")


def table_reference(name: ast.expr) -> str:
    if variable := ENVIRONMENT_READ.fullmatch(ast.unparse(name)):
        return f"${variable[1]}={variable[2] or ''}"
    return str(name.value or "") if isinstance(name, ast.Constant) else "?" + ast.unparse(name)


def key_use(node: ast.AST, variables: dict[str, ast.expr]) -> KeyUse:
    """Reads a `Key={...}` argument, a query of the table itself, or a model class that marks its key."""
    def resolved(value: ast.expr | None) -> ast.expr | None:
        return variables.get(ast.unparse(value)) if isinstance(value, (ast.Name, ast.Attribute)) else value

    if isinstance(node, ast.ClassDef) and not any("Index" in ast.unparse(base) for base in node.bases):
        return KeyUse("?" + node.name if model_key(node) else "", list(model_key(node)), is_ordered=True)
    match node:
        case ast.Call(func=ast.Attribute(attr="Table"), args=[argument]):
            return KeyUse(table_reference(resolved(argument) or argument), [])
    if not isinstance(node, ast.Call) or not any(each.arg in ("Item", "Key", "KeyConditionExpression") for each in node.keywords):
        return KeyUse("", [])
    options = {each.arg: resolved(each.value) or each.value for each in node.keywords}
    table = table_reference(options["TableName"]) if "TableName" in options else ""
    match resolved(getattr(node.func, "value", None)):
        case ast.Call(func=ast.Attribute(attr="Table")) as opening:
            table = key_use(opening, variables).table
    if isinstance(key := options.get("Key"), ast.Dict):
        names = [str(each.value) for each in map(resolved, key.keys) if isinstance(each, ast.Constant)]
        return KeyUse(table, names if len(names) == len(key.keys) else [])
    condition = options.get("KeyConditionExpression")
    may_use_index = "IndexName" in options or None in options
    text = ast.unparse(condition) if condition and not may_use_index else ""
    if only := re.fullmatch(r"'(\w+) ?= ?:\w+'", text):
        return KeyUse(table, [only[1]], is_ordered=True, may_lack_sort_key=True)
    # A partition key can only be compared for equality.
    comparisons = sorted(re.findall(r"\bKey\('([^']{1,255})'\)\.(\w+)", text), key=lambda each: each[1] != "eq")
    is_whole = len(comparisons) == text.count(" & ") + 1
    return KeyUse(table, [attribute for attribute, _ in comparisons if is_whole], is_ordered=True, may_lack_sort_key=len(comparisons) < 2)


def model_key(node: ast.ClassDef) -> dict[str, str]:
    """The name and the type of each attribute in the key of a model or an index."""
    roles = {}
    for field in node.body:
        if isinstance(field, (ast.Assign, ast.AnnAssign)) and isinstance(field.value, ast.Call):
            options = {each.arg: getattr(each.value, "value", None) for each in field.value.keywords}
            name = options.get("attr_name", ast.unparse(field.targets[0] if isinstance(field, ast.Assign) else field.target))
            maker = ast.unparse(field.value.func)
            kind = "N" if re.search("Number|Integer|Float|Timestamp|TTL", maker) else "B" if "Binary" in maker else "S"
            roles.update({role: (str(name), kind) for role in ("hash_key", "range_key") if options.get(role)})
    return dict(roles[role] for role in sorted(roles)) if "hash_key" in roles else {}


@functools.lru_cache(2 * FILES_MAX)
def read_module(file: pathlib.Path, version: tuple[int, int]) -> Keys:
    """`version` makes an edited file miss the cache."""
    with contextlib.suppress(*UNREADABLE):
        text = file.read_bytes()
        nodes = list(ast.walk(ast.parse(text if re.search(rb"_item|hash_key|KeyCondition|\.Table\(", text) else "")))
        # A variable counts only if it gets one value, and no further item.
        targets = [(ast.unparse(node.targets[0]), node.value) for node in nodes if isinstance(node, ast.Assign)]
        counts = collections.Counter(target.partition("[")[0] for target, _ in {(name, ast.dump(value)) for name, value in targets})
        variables = {target: value for target, value in targets if counts[target] == 1}
        keys = [use for node in nodes if len((use := key_use(node, variables)).names) <= 2 and (use.table or use.names)]
        return [node for node in nodes if isinstance(node, ast.ClassDef) and model_key(node)], keys
    return [], []


def modules_with_keys() -> Iterator[Keys]:
    for file in itertools.islice(sources(SETTINGS["project"], ".py"), FILES_MAX):
        with contextlib.suppress(OSError):
            status = file.stat()
            yield read_module(file, (status.st_ctime_ns, status.st_size))


def key_uses(table: str) -> list[KeyUse]:
    """Those that name this table. Those of an unknown table count too, unless they may stand in for a key that the code lacks."""
    variables: dict[str, list[str]] = current().get("variable_digests", {})
    own = hashlib.sha256(table.encode()).hexdigest()

    def targets(reference: str) -> set[str]:
        """The digest of each name, or else `?CODE`. A variable can differ between functions."""
        if reference.startswith("$"):
            name, _, default = reference[1:].partition("=")
            return set(variables.get(name, [own if default == table else "?" + name]))
        return {reference if reference.startswith("?") else hashlib.sha256(reference.encode()).hexdigest()} if reference else set()

    written = [use for _, keys in modules_with_keys() for use in keys]
    # An imported `NAME` is the same table as `config.NAME`.
    qualified = {"?" + use.table.rpartition(".")[2]: use.table for use in written if re.fullmatch(r"\?\w+\.[A-Z_]+", use.table)}
    uses = [(use, targets(qualified.get(use.table, use.table))) for use in written]
    whole_keys = [(frozenset(use.names), found) for use, found in uses if use.names and not use.may_lack_sort_key]
    assigned = {min(found): key for key, found in whole_keys if len(found) == 1}
    spare_keys = {key for key, _ in whole_keys} - set(assigned.values())
    tables = {each for _, found in uses for each in found}
    lacks_keys = len(tables) > 1 and len(tables - set(assigned)) > len(spare_keys)
    possible = [(use, found) for use, found in uses if use.names and (own in found or all(each.startswith("?") for each in found))]
    return [use for use, found in possible if found == {own} or not lacks_keys]


def existing() -> list[str]:
    return list(dynamodb._tables.keys())


def similar(table: str) -> str:
    """The existing table that an absent one probably stands for. Names at AWS often have a stage or a random ending."""
    def folded(name: str) -> str:
        return name.lower().replace("-", "").replace("_", "")

    names: list[str] = [name for name in existing() if folded(name) == folded(table)]
    names = names or [name for name in existing() if table.startswith(name + "-") or name.startswith((table + "-", table + "_"))]
    return names[0] if len(names) == 1 else ""


def schema_words(key: dict[str, str]) -> list[str]:
    return [f"AttributeName={name},KeyType={role}" for name, role in zip(key, ("HASH", "RANGE"), strict=False)]


def index_word(name: str, key: dict[str, str]) -> str:
    return f'"IndexName={name},KeySchema=[{{{"},{".join(schema_words(key))}}}],Projection={{ProjectionType=ALL}}"'


def key_options(table: str) -> str:
    """The options of `create-table` for the one model that names this table, or for a call's only key attribute, or else nothing."""
    classes = [node for nodes, _ in modules_with_keys() for node in nodes]
    models = [node for node in classes if f" table_name = {table!r}\n" in ast.unparse(node) + "\n"]
    has_model = len(models) == 1
    types = model_key(models[0]) if has_model else called_keys.get(table, {})
    if not has_model:
        return called_options(table, types) if len(types) == 1 else ""
    options = {"key-schema": schema_words(types)}
    for field, maker in re.findall(r"(?m)^    (\w+)(?:: \w+)? = (?:\w+\.)*(\w+)\(\)", ast.unparse(models[0])):
        # Of several classes with that name, the last one before the model is meant.
        for index in [node for node in classes + classes[:classes.index(models[0])] if node.name == maker][-1:]:
            types |= model_key(index)
            name = [*re.findall(r" index_name = '([\w.-]+)'", ast.unparse(index)), field][0]
            scope = "local" if "LocalSecondaryIndex" in ast.unparse(index) else "global"
            options.setdefault(scope + "-secondary-indexes", []).append(index_word(name, model_key(index)))
    return joined_options(options, types)


def called_options(table: str, key: dict[str, str]) -> str:
    """The options of `create-table` for this key and for the indexes that the code has queried."""
    options = {"key-schema": schema_words(key)}
    types = dict(key)
    for name, index in called_indexes.get(table, {}).items():
        options.setdefault("global-secondary-indexes", []).append(index_word(name, index))
        types |= index
    return joined_options(options, types)


def joined_options(options: dict[str, list[str]], types: dict[str, str]) -> str:
    options["attribute-definitions"] = [f"AttributeName={name},AttributeType={kind}" for name, kind in types.items()]
    is_plain = all(re.fullmatch(r"(?!None$)[\w.#-]+", name) for name in types)
    return " ".join(f"--{option} {' '.join(words)}" for option, words in options.items()) if is_plain else ""


def keys_in_code(table: str) -> list[list[str]]:
    """The distinct keys that the table may have. The partition key comes first, as a model or query shows it, or else as written."""
    uses = key_uses(table)
    if table in called_keys:
        uses.append(KeyUse(table, list(called_keys[table])))
    partition_keys = {use.names[0] for use in uses if use.is_ordered}
    found: dict[frozenset[str], list[str]] = {}
    for use in uses:
        if not use.may_lack_sort_key:
            found.setdefault(frozenset(use.names), sorted(use.names, key=lambda name: name not in partition_keys))
    return list(found.values())


def create(table: str, item: Request, keys: list[list[str]]) -> None:
    """With a wrong key, items would overwrite each other, so exactly one must fit."""
    fitting = [names for names in keys if all(item.get(name) for name in names)]
    if len(fitting) != 1:
        return
    response = dynamodb._create_table({
        "TableName": table, "BillingMode": "PAY_PER_REQUEST",
        "KeySchema": [{"AttributeName": name, "KeyType": role} for name, role in zip(fitting[0], ("HASH", "RANGE"), strict=False)],
        "AttributeDefinitions": [{"AttributeName": name, "AttributeType": min(item[name])} for name in fitting[0]]})
    if response[0] == 200:
        dynamodb._tables[table][INFERRED] = True
        warn(f"no template creates the table {table}, so it is created with the key in the code ({', '.join(fitting[0])}); "
             "for another key or for indexes, declare it in a template for --resources, and pass --reset")


def with_replacement_warning(put_item: Callable[[Request], Any]) -> Callable[[Request], Any]:
    """If an inferred key belongs to another table, a write can replace an item that AWS would keep."""
    def serve(request: Request) -> Any:
        name = str(request.get("TableName"))
        table = dynamodb._tables.get(name) or {}
        count = table.get("ItemCount")
        response = put_item(request)
        if table.get(INFERRED) and response[0] == 200 and table["ItemCount"] == count:
            warn(f"a write replaced an item of the table {name}, whose key was taken from the code; "
                 "if it should have added one, declare the table with its whole key in a template for --resources, and pass --reset")
        return response
    return serve


def queried_key(request: Request) -> dict[str, str]:
    """The name and the type of each attribute in a query's condition. One that is compared for equality comes first."""
    terms = re.findall(r"(?i)(?<![\w#:])(#?\w+)\s*(=|[<>]=?|,|\bbetween)\s*(:\w+)", str(request.get("KeyConditionExpression")))
    names = request.get("ExpressionAttributeNames") or {}
    values = request.get("ExpressionAttributeValues") or {}
    return {names.get(name, name): min(values.get(value) or "S") for name, _, value in sorted(terms, key=lambda each: each[1] != "=")}


def with_inferred_index(query: Callable[[Request], Any]) -> Callable[[Request], Any]:
    """An inferred table lacks its indexes. Each exists only during a query, because another query may show more of its key."""
    def serve(request: Request) -> Any:
        name = str(request.get("TableName"))
        index = request.get("IndexName")
        table = dynamodb._tables.get(name) or {}
        known = [each["IndexName"] for scope in ("Global", "Local") for each in table.get(scope + "SecondaryIndexes", [])]
        if not table.get(INFERRED) or not index or index in known or not (key := queried_key(request)):
            return query(request)
        schema = [{"AttributeName": each, "KeyType": role} for each, role in zip(key, ("HASH", "RANGE"), strict=False)]
        creation = {"Create": {"IndexName": index, "KeySchema": schema, "Projection": {"ProjectionType": "ALL"}}}
        types = [{"AttributeName": each, "AttributeType": kind} for each, kind in key.items()]
        dynamodb._update_table({"TableName": name, "AttributeDefinitions": types, "GlobalSecondaryIndexUpdates": [creation]})
        warn(f"the index {index} of the table {name} gets its key from the query ({', '.join(key)}), so its items and their order "
             "may differ from AWS; to correct that, declare the table in a template for --resources, and pass --reset")
        # An index with the table's partition key may be a local one, which allows consistent reads.
        may_be_local = schema[0] in table["KeySchema"]
        try:
            return query(request | {"ConsistentRead": False} if may_be_local else request)
        finally:
            dynamodb._update_table({"TableName": name, "GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": index}}]})
    return serve


def remember_key(table: str, key: object) -> None:
    if isinstance(key, dict) and len(key) in (1, 2):
        types = {name: kind for name, value in key.items() for kind in "SNB" if isinstance(value, dict) and kind in value}
        if len(types) == len(key):
            called_keys[table] = types


def remember_index(table: str, request: Request) -> None:
    with contextlib.suppress(LookupError, TypeError, AttributeError):
        name = request["IndexName"]
        key = queried_key(request)
        known = called_indexes.setdefault(table, {})
        is_plain = all(re.fullmatch(r"(?!None$)[\w.#-]+", each) for each in [name, *key, *key.values()])
        if is_plain and len(known) < INDEXES_MAX and len(known.get(name, {})) < len(key) <= 2:
            known[name] = key


def key_candidates(body: bytes) -> str:
    """The end of a step, with the attributes of a call's item or key that can be a key, and their types."""
    with contextlib.suppress(LookupError, TypeError, ValueError, AttributeError):
        request = json.loads(body)
        sent = request.get("Item") or request["Key"]
        types = {name: min(value) for name, value in sent.items() if re.fullmatch(r"[\w.#-]{1,60}", name)}
        if candidates := [f"{name} ({kind})" for name, kind in types.items() if kind in ("S", "N", "B")]:
            return "; the item's attributes include " + ", ".join(candidates[:CANDIDATES_MAX])
    return ""


def omitted_key(body: bytes) -> str:
    """The obstacle for a call whose `Key` has only a part of its table's key."""
    with contextlib.suppress(LookupError, TypeError, ValueError):
        request = json.loads(body)
        roles = {each["KeyType"]: each["AttributeName"] for each in dynamodb._tables[request["TableName"]]["KeySchema"]}
        start = f"a call of the table {request['TableName']} omits the"
        if list(request["Key"]) == [roles["HASH"]]:
            return f"{start} sort key {roles['RANGE']}; add it to the call's key, or find the items with a query by {roles['HASH']}"
        if list(request["Key"]) == [roles["RANGE"]]:
            return f"{start} partition key {roles['HASH']}; add it to the call's key"
    return ""


def mistyped_key(body: bytes) -> str:
    """The obstacle for a query of an inferred index, which the table's description lacks, with a value of the wrong type."""
    with contextlib.suppress(LookupError, TypeError, ValueError, AttributeError):
        request = json.loads(body)
        table = dynamodb._tables[request["TableName"]]
        types = {each["AttributeName"]: each["AttributeType"] for each in table["AttributeDefinitions"]}
        for name, kind in queried_key(request).items():
            if table.get(INFERRED) and types.get(name, kind) != kind:
                return (f"a query of the index {request['IndexName']} gives {name} the type {kind}, but the table {request['TableName']} "
                        f"has it as {types[name]}; convert the value in the code")
    return ""


def absent_among_several(request: Request) -> list[str]:
    """The tables of a batch or a transaction that do not exist."""
    with contextlib.suppress(LookupError, TypeError, AttributeError):
        steps = [step for item in request.get("TransactItems", []) for step in item.values()]
        names = dict.fromkeys([*request.get("RequestItems", {}), *(step["TableName"] for step in steps)])
        return [name for name in names if ":" not in name and name not in dynamodb._tables]
    return []


def with_inferred_table(action: Callable[[Request], Any], empty: Request | None) -> Callable[[Request], Any]:
    """`empty` is the result of a read before the first write."""
    def serve(request: Request) -> Any:
        table = str(request.get("TableName", ":"))
        if table not in dynamodb._tables:
            remember_key(table, request.get("Key"))
            remember_index(table, request)
            if ":" not in table:
                create_as_defined(table)
        for name in absent_among_several(request):
            create_as_defined(name)
        # Beside declared tables, an absent one is probably misspelled.
        is_undeclared = ":" not in table and table not in dynamodb._tables and not SETTINGS.get("declares_tables")
        if is_undeclared and (keys := keys_in_code(table)):
            if empty is not None:
                warn(f"no template creates the table {table}; it is read as empty until the code writes to it; "
                     "to load data with --setup, create it there first")
                return dynamodb.json_response(empty)
            create(table, request.get("Item") or request.get("Key") or {}, keys)
        return action(request)
    return serve


def infer_from_code() -> None:
    dynamodb._put_item = with_replacement_warning(dynamodb._put_item)
    dynamodb._query = with_inferred_index(dynamodb._query)
    no_items: Request = {"Items": [], "Count": 0, "ScannedCount": 0}
    results = {"_put_item": None, "_update_item": None, "_delete_item": None, "_get_item": {}, "_scan": no_items, "_query": no_items}
    several = dict.fromkeys(("_batch_write_item", "_batch_get_item", "_transact_write_items", "_transact_get_items"))
    for name, empty in (results | several).items():
        setattr(dynamodb, name, with_inferred_table(getattr(dynamodb, name), empty))

"""Creates the users that a project declares, and signs a user up and in for `tidegate token --user`."""
import base64
import contextlib
import hmac
import json
import shlex
from typing import Any

from resources import client
from settings import SETTINGS

PASSWORD: str = "Tidegate-local-password-1"


def token(request: dict[str, Any]) -> dict[str, str]:
    try:
        return sign_in(request)
    except client("cognito-idp").exceptions.UserLambdaValidationException as error:
        reason = error.response["Error"]["Message"].split(", 'errorType'")[0].replace("{'errorMessage': ", "")
        claims = {"sub": request["user"], "cognito:username": request["user"], **request["attributes"]}
        if request["groups"]:
            claims["cognito:groups"] = json.dumps(request["groups"])
        options = " ".join("--claim " + shlex.quote(f"{name}={value}") for name, value in claims.items())
        step = "see the trigger's log in `tidegate dev`, and add any attribute that it needs with --claim NAME=VALUE"
        raise RuntimeError(f"{reason}; {step}, or get a test token, which runs no trigger: tidegate token {options}") from error


def create_or_update(user: dict[str, str], attributes: list[dict[str, str]]) -> None:
    """As at AWS, a new user must choose a password at its first sign-in."""
    cognito = client("cognito-idp")
    try:
        # A policy can demand 99 characters.
        cognito.admin_create_user(**user, UserAttributes=attributes, TemporaryPassword=PASSWORD * 4, MessageAction="SUPPRESS")
    except cognito.exceptions.UsernameExistsException:
        cognito.admin_update_user_attributes(**user, UserAttributes=attributes)


def create_from_template(logical_id: str, properties: dict[str, Any]) -> None:
    """For an `AWS::Cognito::UserPoolUser`."""
    user = {"UserPoolId": properties["UserPoolId"], "Username": properties.get("Username", logical_id)}
    create_or_update(user, properties.get("UserAttributes", []))


def create_from_terraform(pool_id: str, arguments: dict[str, Any]) -> None:
    """For an `aws_cognito_user`, whose custom attributes have no prefix."""
    cognito = client("cognito-idp")
    user = {"UserPoolId": pool_id, "Username": arguments["username"]}
    schema = {each["Name"] for each in cognito.describe_user_pool(UserPoolId=pool_id)["UserPool"].get("SchemaAttributes", [])}
    create_or_update(user, [{"Name": f"custom:{name}" if f"custom:{name}" in schema else name, "Value": value}
                            for name, value in arguments.get("attributes", {}).items()])
    if password := arguments.get("password") or arguments.get("temporary_password"):
        cognito.admin_set_user_password(**user, Password=password, Permanent="password" in arguments)
    (cognito.admin_disable_user if arguments.get("enabled") == "false" else cognito.admin_enable_user)(**user)


def with_scopes(access_token: str, scopes: list[str], pool_id: str) -> str:
    """Cognito grants scopes only on its hosted sign-in page, so the token is signed again with the pool's key."""
    if SETTINGS["upstream"]:
        raise RuntimeError("only the built-in AWS server adds scopes to a user's token; leave out --user or --scope")
    from ministack.services import cognito
    claims = cognito._token_claims(access_token)
    claims["scope"] = " ".join(dict.fromkeys(claims.get("scope", "").split() + scopes))
    return str(cognito._signed_jwt(claims, pool_id, "access"))


def sign_in(request: dict[str, Any]) -> dict[str, str]:
    cognito, pool_id, name = client("cognito-idp"), request["pool"], request["user"]
    pool = cognito.describe_user_pool(UserPoolId=pool_id)["UserPool"]
    clients = [item["ClientId"] for item in cognito.list_user_pool_clients(UserPoolId=pool_id, MaxResults=60)["UserPoolClients"]]
    if not clients:
        clients = [cognito.create_user_pool_client(UserPoolId=pool_id, ClientName="tidegate")["UserPoolClient"]["ClientId"]]
    client_id = request["client"] if request["client"] in clients else clients[0]
    secret = cognito.describe_user_pool_client(UserPoolId=pool_id, ClientId=client_id)["UserPoolClient"].get("ClientSecret")
    email = name if "@" in name else name + "@example.com"
    if "email" in (pool.get("UsernameAttributes") or []) and not name.startswith("+"):
        name = email
    proof = secret and base64.b64encode(hmac.digest(secret.encode(), (name + client_id).encode(), "sha256")).decode()
    user, password = {"UserPoolId": pool_id, "Username": name}, request.get("password") or PASSWORD

    def listed(attributes: dict[str, str]) -> list[dict[str, str]]:
        return [{"Name": key, "Value": value} for key, value in attributes.items()]

    defaults = {item["Name"]: "+15555550100" if item["Name"] == "phone_number" else request["user"]
                for item in pool.get("SchemaAttributes", []) if item.get("Required") in (True, "true") and item["Name"] != "sub"}
    defaults["email"] = email
    try:
        known = cognito.admin_get_user(**user)
        is_confirmed = known["UserStatus"] != "UNCONFIRMED"
        if known["UserStatus"] == "FORCE_CHANGE_PASSWORD":
            cognito.admin_set_user_password(**user, Password=password, Permanent=True)
            present = {item["Name"] for item in known["UserAttributes"]}
            if absent := {key: value for key, value in defaults.items() if key not in present}:
                cognito.admin_update_user_attributes(**user, UserAttributes=listed(absent))
        if request["attributes"]:
            cognito.admin_update_user_attributes(**user, UserAttributes=listed(request["attributes"]))
    except cognito.exceptions.UserNotFoundException:
        is_confirmed = cognito.sign_up(
            ClientId=client_id, Username=name, Password=password, **({"SecretHash": proof} if proof else {}),
            UserAttributes=listed(defaults | request["attributes"]))["UserConfirmed"]
    if not is_confirmed:
        cognito.admin_confirm_sign_up(**user)
    for group in request["groups"]:
        with contextlib.suppress(cognito.exceptions.GroupExistsException):
            cognito.create_group(UserPoolId=pool_id, GroupName=group)
        cognito.admin_add_user_to_group(**user, GroupName=group)
    try:
        result = cognito.admin_initiate_auth(
            UserPoolId=pool_id, ClientId=client_id, AuthFlow="ADMIN_USER_PASSWORD_AUTH",
            AuthParameters={"USERNAME": name, "PASSWORD": password, **({"SECRET_HASH": proof} if proof else {})})
    except cognito.exceptions.NotAuthorizedException as error:
        raise RuntimeError(f"{error} If the user has another password, pass it with --password.") from error
    if "AuthenticationResult" not in result:
        raise RuntimeError(f"the pool responds with the challenge {result['ChallengeName']}; use a test token, without --user")
    if request.get("scopes"):
        return {"token": with_scopes(result["AuthenticationResult"]["AccessToken"], request["scopes"], pool_id)}
    return {"token": result["AuthenticationResult"]["AccessToken" if request["access"] else "IdToken"]}

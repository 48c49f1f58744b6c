"""Nodes with public and private TLS listeners, requests to them, and a backend that requires a client certificate."""
import json
import ssl

from support.certificates import Authority
from support.harness import free_port, loopback
from support.tls_contexts import server_context
from support.upstream import Upstream

TLS13 = "SecurityPolicy_TLS13_1_3_2025_09"
PLAIN, PUBLIC, OFFICE, PARTNER = range(4)
REFUSED = "the handshake fails"
ALLOW = {"Effect": "Allow", "Principal": "*", "Action": "execute-api:Invoke", "Resource": "execute-api:/*"}
NO_CRAWLERS = {"Version": "2012-10-17", "Statement": [
    ALLOW, {**ALLOW, "Effect": "Deny", "Condition": {"StringEquals": {"aws:UserAgent": "crawler"}}}]}
CRAWLER = [("User-Agent", "crawler")]


class SecureHosts:
    """`enter` is a test's `enterContext` or `enterClassContext`. The backend responds with the common name of its client."""

    def __init__(self, enter):
        self.authority = enter(Authority())
        self.files = self.authority.issue("server", "DNS:*.example.test", "DNS:*.execute-api.localhost", "IP:127.0.0.1")
        context = server_context(*self.files)
        context.verify_mode = ssl.CERT_OPTIONAL
        context.load_verify_locations(self.authority.certificate)
        self.backend = enter(Upstream(tls=context))
        self.backend.on(None, self.name_client)
        self.url = f"https://127.0.0.1:{self.backend.port}/"
        self.environment = {"SSL_CERT_FILE": str(self.authority.certificate)}

    @staticmethod
    def name_client(exchange):
        certificate = exchange.socket.getpeercert()
        exchange.respond(body=(certificate["subject"][0][0][1] if certificate else "nobody").encode())

    def listeners(self):
        tls = {"tls": {"certificates": [{"certificate": str(self.files[0]), "key": str(self.files[1])}]}}
        private = [{**tls, "private": True, "vpc_endpoint": name} for name in ("vpce-office", "vpce-partner")]
        return [{"address": loopback(free_port()), **more} for more in ({}, tls, *private)]

    def issue(self, name):
        """An entry of `client_certificates`."""
        return dict(zip(("certificate", "key"), map(str, self.authority.issue(name, client=True)), strict=True))

    def trust(self, generated):
        """Lets the backend accept a certificate of the management API, and returns its common name."""
        self.backend.tls.load_verify_locations(cadata=generated["pemEncodedCertificate"])
        return f"Tidegate client {generated['clientCertificateId']}"


def fetch(node, host, target="/", fields=(), listener=PUBLIC, sni=None, tls12=None):
    """The body of a 200, any other status, or REFUSED. `tls12` is a cipher list, and limits the client to that version."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if tls12:
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        context.set_ciphers(tls12)
    try:
        wire = node.wire(listener, tls=None if listener == PLAIN else context, server_name=sni or host, timeout=60)
    except (ssl.SSLError, ConnectionResetError):
        return REFUSED
    with wire:
        response = wire.request("GET", target, [*fields, ("Connection", "close")], host=host)
    return response.body.decode() if response.status == 200 else response.status


def rule(priority, api, stage="prod", headers=(), paths=(), **action):
    """For CreateRoutingRule and for templates."""
    conditions = [{"MatchHeaders": {"AnyOf": [{"Header": name, "ValueGlob": glob}]}} for name, glob in headers]
    conditions += [{"MatchBasePaths": {"AnyOf": list(paths)}}] if paths else []
    return {"Priority": priority, "Conditions": conditions, "Actions": [{"InvokeApi": {"ApiId": api, "Stage": stage, **action}}]}


def private_domain(aws, name, policy=NO_CRAWLERS):
    return aws.create_domain_name(domainName=name, endpointConfiguration={"types": ["PRIVATE"]}, policy=json.dumps(policy))


def associate(aws, domain, endpoint, **more):
    return aws.create_domain_name_access_association(
        domainNameArn=domain["domainNameArn"], accessAssociationSourceType="VPCE", accessAssociationSource=endpoint,
        **more)["domainNameAccessAssociationArn"]

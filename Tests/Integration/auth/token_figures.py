"""Measures the memory of one worker while it accepts a million distinct tokens. `TIDEGATE_BIN` chooses the binary.

    Tests/Runners/python_program.py Tests/Integration/auth/token_figures.py"""
from support.harness import Gateway, configuration
from support.issuers import Issuer, Key, bearer

TOKENS, STEP = 1_000_000, 250_000


def main():
    with Issuer(Key("only", "EdDSA")) as issuer:
        config = configuration(upstreams={}, routes={"GET /": {"mock": 200, "authorizer": "users"}}, node={"workers": 1},
                               authorizers={"users": issuer.authorizer()})
        with Gateway(config) as gateway, gateway.wire(timeout=30) as wire:
            def send(number):
                status = wire.request("GET", "/", bearer(issuer.token(sub=f"user-{number}"))).status
                if status != 200:
                    raise SystemExit(f"token {number} got status {status}")
            send(0)
            before = gateway.memory("VmRSS")
            for number in range(1, TOKENS + 1):
                send(number)
                if number % STEP == 0:
                    growth = (gateway.memory("VmRSS") - before) / 2**20
                    print(f"{number:,} tokens: resident memory grew by {growth:.1f} MiB", flush=True)


if __name__ == "__main__":
    main()

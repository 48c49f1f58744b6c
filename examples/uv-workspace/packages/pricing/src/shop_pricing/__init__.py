TAX_PERCENT = 20


def with_tax(cents: int) -> int:
    return cents + cents * TAX_PERCENT // 100

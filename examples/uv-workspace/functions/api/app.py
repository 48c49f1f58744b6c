from shop_pricing import with_tax


def handler(_event: object, _context: object) -> dict[str, int]:
    return {"cents": with_tax(1000)}

"""Short lives of products and price lists. Each has an entry for each day, and its last one lasts."""

import json

GTIN = "4006381333931"
OTHER_GTIN = "4012345678901"


def offer(price: int, stock: str | None = "InStock", currency: str = "EUR") -> dict[str, str]:
    availability = {"availability": f"https://schema.org/{stock}"} if stock else {}
    return {"@type": "Offer", "price": f"{price}.00", "priceCurrency": currency, **availability}


def html(data: dict[str, object]) -> str:
    return f'<h1>{data["name"]}</h1><script type="application/ld+json">{json.dumps(data)}</script>'


def page(price: int, stock: str | None = "InStock", currency: str = "EUR", **product: str) -> str:
    return html({"@type": "Product", "name": "Hand grinder", "offers": offer(price, stock, currency), **product})


def in_words(stock: str) -> str:
    return f"<h1>Hand grinder</h1><p class=price>100.00 EUR</p>{stock}"


def sizes(small: int, large: int, stock_of_small: str = "InStock", series: str = "R") -> str:
    offers = {"small": offer(small, stock_of_small), "large": offer(large)}
    variants = [
        {"@type": "Product", "name": f"Rug, {size}", "sku": f"{series}-{size}", "offers": offers[size]}
        for size in offers
    ]
    return html({"@type": "ProductGroup", "name": "Rug", "hasVariant": variants})


def table(headings: str, *rows: str) -> str:
    return "".join(f"{line}\n" for line in (headings, *rows))


def goods(*prices: int | str | None) -> str:
    """Returns a list of ten articles. The first have these prices, or are missing."""
    cells = [*prices, *[50] * (10 - len(prices))]
    rows = [f"A{number},Clamp {number},{price},EUR" for number, price in enumerate(cells) if price]
    return table("SKU,Name,Price,Currency", *rows)


# A number is the status of a response without a page. The target of each product is 90 EUR.
PRODUCTS: dict[str, list[str | int]] = {
    "steady": [page(100)],
    "sale": [page(100), page(89), page(80), page(100), page(85)],
    "cheap-at-once": [page(80), page(85), page(82), page(79)],
    "sold-out": [page(100), page(80, "OutOfStock"), page(80), page(80, "PreOrder"), page(80)],
    "stock-unknown": [page(100, "OutOfStock"), page(100, None), page(100)],
    "sold-out-in-words": [in_words("<p class=stock>Sold out</p>"), in_words("<button>Add to cart</button>")],
    "other-currency": [page(100), page(80, currency="USD"), page(85)],
    "outage": [page(100), 403, 403, page(85)],
    "deleted": [page(100), 404, 404, page(85)],
    "new-title": [page(100), page(100), page(85, name="Sale: hand grinder"), page(100)],
    "new-sku": [page(100, sku="7025"), page(100, sku="HG-01"), page(85, sku="HG-01")],
    "new-sku-and-jump": [page(100, sku="7025"), page(20, sku="B-1")],
    "new-sku-and-title": [page(100, sku="7025", name="Grinder S+"), page(80, sku="7024", name="Grinder S")],
    "successor": [page(100, gtin13=GTIN), page(20, gtin13=OTHER_GTIN, name="Brush")],
    "variants": [sizes(100, 120), sizes(100, 105), sizes(100, 105, "OutOfStock"), sizes(85, 105)],
    "one-variant": [sizes(100, 120), sizes(80, 120), sizes(80, 85)],
    "each-variant": [sizes(100, 120), sizes(80, 120), sizes(80, 85)],
    "percentage": [sizes(100, 120), sizes(80, 120), sizes(80, 115), sizes(80, 85)],
    "variant-with-new-sku": [sizes(100, 120), sizes(100, 120, series="N"), sizes(100, 85, series="N")],
}
# The queries of those URLs that name a variant.
QUERIES = dict.fromkeys(["one-variant", "percentage", "variant-with-new-sku"], "?size=large")

LISTS: dict[str, list[str]] = {
    "list-prices": [goods(100), goods(85), goods(85, 60)],
    "list-range": [goods(100, None), goods(None, 40), goods(80, 40)],
    "list-bad-row": [goods(100), goods("1O0", 40), goods(85, 40)],
    "list-cut": [goods(100), goods(85, *[None] * 9), goods(80)],
    "list-stock": [table("SKU;Name;Preis;Bestand", f"007;Zange;9,50 €;{count}") for count in (4, 0, 2)],
    "list-by-gtin": [table("EAN,Name,Price", f"{gtin},Pen,2 EUR") for gtin in ("036000291452", "0036000291452")],
    "list-by-name": [table("Name,Price", f"Saw,{price} EUR", "File,8 EUR") for price in (100, 85)],
    "list-by-size": [table("SKU,Size,Price", f"S1,M,{price} EUR", "S1,L,110 EUR") for price in (100, 85)],
    "list-odd-key": [table("Nr kat.,Name,Price", "K-100,Saw,20 EUR", "K-205,File,8 EUR", "K-317,Vice,60 EUR")],
}
DAYS = max(len(days) for days in [*PRODUCTS.values(), *LISTS.values()])

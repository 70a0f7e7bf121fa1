//! What the names of elements, attributes and members say about the structure of a feed. The lists are in lower case,
//! with letters and digits only.

/// Parts of the name of a price.
const PRICES: &str = "price preis prix precio prijs prezzo preco cena cijena pris cost tarif цена ціна";

/// Names, and ends of names, of what tells one product from another.
const KEYS: &str = "id ref ean upc ean13 gtin mpn artnr artno itemno kod";
const KEY_ENDS: &str = "sku code number nummer nr name title titel bezeichnung reference referencia nom nombre naam nome \
                        nazwa nazev codigo codice productid itemid articleid артикул код наименование название";

/// Usual names of the element of a product.
const PRODUCTS: &str = "product item offer article artikel produkt produit producto prodotto produto entry row record \
                        shopitem";

/// Parts of the name of a product's variants.
const VARIANTS: &str = "varia combination size skus child";

/// Starts of the names of elements with a price that is not the product's.
const OTHER_PRICES: &str = "shipping delivery pickup installment subscription loyalty versand accessor related crosssell \
                            upsell gift";

/// Elements that only group the fields of a product.
const GROUPS: &str = "details detail info data general basic main fields attributes attrs properties identifiers prices \
                      pricing";

/// Elements that take their meaning from an attribute: `<field name="price">`.
const FIELDS: &str = "field column col attribute attr property a";

/// Elements and attributes that hold the value of the element around them.
const VALUES: &str = "value amount language href";

pub(super) const CURRENCIES: &str = "currency currencycode currencyid cur curr waehrung devise moneda valuta";

/// Returns a name in the form of these lists.
pub(super) fn plain(name: &str) -> String {
    name.chars().filter(|char| char.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

pub(super) fn is_in(list: &str, name: &str) -> bool {
    list.split(' ').any(|word| word == name)
}

pub(super) fn is_currency(name: &str) -> bool {
    is_in(CURRENCIES, &plain(name))
}

pub(super) fn is_price(name: &str) -> bool {
    PRICES.split(' ').any(|word| name.contains(word))
}

/// Returns whether a heading is that of a price itself, and not of its unit or currency.
pub(super) fn is_amount(name: &str) -> bool {
    is_price(name) && !["unit", "einheit", "quantity", "currency"].iter().any(|end| name.ends_with(end))
}

pub(super) fn is_key(name: &str) -> bool {
    !is_price(name)
        && !is_in(CURRENCIES, name)
        && (is_in(KEYS, name) || KEY_ENDS.split(' ').any(|it| name.ends_with(it)))
}

pub(super) fn is_product(name: &str) -> bool {
    is_in(PRODUCTS, name)
}

pub(super) fn is_variant(name: &str) -> bool {
    VARIANTS.split(' ').any(|word| name.contains(word))
}

pub(super) fn has_other_price(name: &str) -> bool {
    name == "tax" || OTHER_PRICES.split(' ').any(|word| name.starts_with(word))
}

/// Returns whether a step of a path such as `shop/shipping` has a price that is not the product's.
pub(super) fn has_other_price_in(path: &str) -> bool {
    path.split('/').any(|name| has_other_price(&plain(name)))
}

pub(super) fn is_group(name: &str) -> bool {
    is_in(GROUPS, name)
}

pub(super) fn is_field(name: &str) -> bool {
    is_in(FIELDS, name)
}

pub(super) fn is_value(name: &str) -> bool {
    is_in(VALUES, name)
}

/// Returns whether the elements within this one are the markup of a text.
pub(super) fn is_prose(name: &str) -> bool {
    ["description", "beschreibung", "summary"].iter().any(|end| name.ends_with(end))
}

/// Returns whether an attribute only states a data type, as `type="decimal"` does.
pub(super) fn is_data_type(name: &str, value: &str) -> bool {
    name == "nil" || (name == "type" && is_in("decimal float double integer number string boolean array", value))
}

/// Returns the attributes that can tell an element from others of its name.
pub(super) fn labels(name: &str) -> &'static [&'static str] {
    if is_field(name) || name == "param" {
        &["name", "key", "code"]
    } else if is_price(name) {
        &["type", "kind", "price_type"]
    } else {
        &[]
    }
}

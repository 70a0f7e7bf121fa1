//! The phrases that shops use, from the table `model/src/text/words.txt`, and the names that they give to elements.

use symphony_model::text::Phrases;

/// The text of a button that buys.
pub(crate) static BUY: Phrases = Phrases::from_meanings(&["buy"]);

/// The label of the shop's identifier for a product.
pub(crate) static SKU: Phrases = Phrases::from_meanings(&["sku"]);

/// The label of a barcode number.
pub(crate) static GTIN: Phrases = Phrases::from_meanings(&["gtin"]);

/// The label of a brand.
pub(crate) static BRAND: Phrases = Phrases::from_meanings(&["brand"]);

/// The label of a price.
pub(crate) static PRICE: Phrases = Phrases::from_meanings(&["price"]);

/// The label of a former or recommended price.
pub(crate) static FORMER: Phrases = Phrases::from_meanings(&["former price"]);

/// Words before an amount that is not the price: delivery, savings, instalments, thresholds and totals.
pub(crate) static BEFORE_OTHER_AMOUNT: Phrases =
    Phrases::from_meanings(&["shipping", "threshold", "saving", "instalment", "before other amount"]);

/// Words beside a price that only some customers pay, or that is for something else than one new product.
pub(crate) static CONDITIONAL: Phrases = Phrases::from_meanings(&["member", "with code", "used", "package"]);

/// Words beside a price that only some customers pay.
pub(crate) static RESTRICTED: Phrases = Phrases::from_meanings(&["member", "with code"]);

/// Words for goods that are not new.
pub(crate) static USED: Phrases = Phrases::from_meanings(&["used"]);

/// The label of "new" or "used".
pub(crate) static CONDITION_LABEL: Phrases = Phrases::from_meanings(&["condition label"]);

/// Words beside a converted price.
pub(crate) static APPROXIMATE: Phrases = Phrases::from_meanings(&["approximate"]);

/// The last words before an amount that the customer gets.
pub(crate) static REWARD: Phrases = Phrases::from_meanings(&["reward"]);

/// The text in the place of the price of a giveaway.
pub(crate) static GIVEAWAY: Phrases = Phrases::from_meanings(&["giveaway"]);

/// Words that lift a word of [`CONDITIONAL`], as in "non-member price".
pub(crate) static UNCONDITIONAL: Phrases = Phrases::from_meanings(&["unconditional"]);

/// The name of an element with such a price.
pub(crate) static CONDITIONAL_NAME: Phrases = Phrases::new(
    "member price|members price|club price|clubcard|loyalty|price member|price club|subscription price|used|open box|\
     openbox|refurbished|trade in|bundle|protection|insurance|plan selector|addon*|add on|add ons",
);

/// The title of a box with other products or with services.
pub(crate) static OTHER_OFFERS: Phrases = Phrases::from_meanings(&["other offers"]);

/// A discount or a voucher.
pub(crate) static SAVING: Phrases = Phrases::from_meanings(&["saving"]);

/// The name of an element that marks a product, as with "Sale" or "New".
pub(crate) static STICKER_NAME: Phrases = Phrases::new("badge|flag|sticker|ribbon|onsale");

/// The name of an element with a brand, or of a folder with the pages of brands.
pub(crate) static BRAND_NAME: Phrases =
    Phrases::new("brand|brands|vendor*|manufacturer*|designer*|marken|marques|marcas|merken|znacka|znacky");

/// Postage.
pub(crate) static SHIPPING: Phrases = Phrases::from_meanings(&["shipping"]);

/// What a shop either charges for or advertises, as in "Fast delivery" and "3 years warranty".
pub(crate) static PROMISE: Phrases = Phrases::from_meanings(&["shipping", "service"]);

/// Words that need an amount, unlike those of [`PROMISE`].
pub(crate) static NEEDS_AMOUNT: Phrases =
    Phrases::from_meanings(&["threshold", "saving", "instalment", "before other amount"]);

/// Words between "price" and the postage that it lacks.
pub(crate) static EXCLUDING: Phrases = Phrases::from_meanings(&["excluding"]);

/// Words with which a remark about orders tells their dispatch.
pub(crate) static DISPATCH: Phrases = Phrases::from_meanings(&["dispatch"]);

/// A service that is paid besides the product.
pub(crate) static SERVICE: Phrases = Phrases::from_meanings(&["service"]);

/// Words before or after the least value of an order.
pub(crate) static THRESHOLD: Phrases = Phrases::from_meanings(&["threshold"]);

/// Words beside a price without tax.
pub(crate) static NET: Phrases = Phrases::from_meanings(&["net"]);

/// Words beside a price with tax.
pub(crate) static GROSS: Phrases = Phrases::from_meanings(&["gross"]);

/// Parts of a page that may be "not available", but never "sold out".
pub(crate) static MEDIA: Phrases = Phrases::from_meanings(&["media"]);

/// Words for "sold out" that fit only goods, without accents.
pub(crate) static NONE_LEFT: Phrases = Phrases::from_meanings(&["none left"]);

/// Other offers than the product that may be "not available".
pub(crate) static OTHER_SUBJECT: Phrases = Phrases::from_meanings(&["shipping", "service", "instalment"]);

/// Words with which a stock is that of the online shop.
pub(crate) static ONLINE: Phrases = Phrases::from_meanings(&["online"]);

/// The label of the stock.
pub(crate) static STOCK_LABEL: Phrases = Phrases::from_meanings(&["stock label"]);

/// Words with which a stock is that of a store, of some variants, or of other products.
pub(crate) static ELSEWHERE: Phrases = Phrases::from_meanings(&["elsewhere"]);

/// The text of a button that asks for a notice when the product is back.
pub(crate) static NOTIFY: Phrases = Phrases::from_meanings(&["notify"]);

/// The text of a button for a product that is not on sale yet.
pub(crate) static NOT_YET: Phrases = Phrases::from_meanings(&["not yet"]);

/// Words with which a button neither buys the product nor waits for it, as in "Add to my wishlist".
pub(crate) static OTHER_ACTION: Phrases = Phrases::from_meanings(&["other action"]);

/// Words that ask for the choice of a variant.
pub(crate) static CHOOSE: Phrases = Phrases::from_meanings(&["choose"]);

/// The heading of the results of a search.
pub(crate) static RESULTS: Phrases = Phrases::from_meanings(&["results"]);

/// The name of an element that presents one offer above a list.
pub(crate) static FEATURED_NAME: Phrases =
    Phrases::new("featured|spotlight|promoted|top offer|top pick|top deal|teaser");

/// The whole label of a row of links to variants.
pub(crate) static VARIANT_LABEL: Phrases = Phrases::from_meanings(&["variant label"]);

/// The name of an element or a field with variants.
pub(crate) static VARIANT_NAME: Phrases =
    Phrases::new("variant|variants|variation|variations|swatch|swatches|siblings");

/// The name of an element that may offer something else, or the product on other terms.
pub(crate) static UPSELL_NAME: Phrases = Phrases::new("upsell*|up sell*");

/// Phrases that may stand before the price, although they have a word of [`BEFORE_OTHER_AMOUNT`].
pub(crate) static BADGE: Phrases = Phrases::from_meanings(&["badge"]);

/// The label or name of a price without a reduction.
pub(crate) static REGULAR: Phrases = Phrases::from_meanings(&["regular price"]);

/// The name of an element that shows the total of the cart.
pub(crate) static CART_NAME: Phrases = Phrases::new("cart|basket|bag");

/// Words right after an amount that is not the price.
pub(crate) static AFTER_OTHER_AMOUNT: Phrases = Phrases::from_meanings(&["after other amount"]);

/// The heading of a page that shows a message or a form instead of a product.
pub(crate) static NOTICE: Phrases = Phrases::from_meanings(&["notice"]);

/// The whole heading of the cart.
pub(crate) static CART: Phrases = Phrases::from_meanings(&["cart"]);

/// The name of an element with navigation or with other products.
pub(crate) static FOREIGN_NAME: Phrases = Phrases::new(
    "related|crosssell*|cross sell*|xsell|recommend*|similar*|recently|also bought|also like|\
     also viewed|sponsored|bestsellers|minicart|mini cart|minibasket|mini basket|cart drawer|filter|filters|facet*|\
     breadcrumb*|crumbs|navbar|megamenu|cookie*|newsletter|modal|popover|tooltip",
);

/// The name of an element that presents one product of many.
pub(crate) static CARD_NAME: Phrases = Phrases::new("card|tile|teaser|item|result");

/// The name of an element with a price.
pub(crate) static PRICE_NAME: Phrases =
    Phrases::new("price*|ourprice|saleprice|productprice|preis*|prix|precio|preco|prezzo|prijs|cena|pris|fiyat|cost");

/// The name of an element with the price to pay, where there are several.
pub(crate) static CURRENT_NAME: Phrases =
    Phrases::new("sale|sales|saleprice|special|final|current|now|new|actual|our*|main price");

/// The name of an element with a former price.
pub(crate) static FORMER_NAME: Phrases = Phrases::new(
    "old|oldprice|was|wasprice|original|strike*|crossed|line through|compare at|compare price|price compare|\
     list price|listprice|rrp|msrp|uvp|previous",
);

/// The name of an element with an amount that is not the price.
pub(crate) static OTHER_AMOUNT_NAME: Phrases = Phrases::new(
    "shipping*|delivery|saving*|save|installment*|instalment*|monthly|financ*|klarna|afterpay|affirm|coupon|warranty|\
     per unit|price unit|subtotal",
);

/// The name of a button that buys.
pub(crate) static BUY_NAME: Phrases =
    Phrases::new("add to cart|addtocart|add cart|add to basket|addtobasket|add to bag|addtobag|buy|tocart");

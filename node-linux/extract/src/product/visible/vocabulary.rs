//! The phrases that shops use, in the languages of the larger markets, and the names that they give to elements.

use symphony_model::text::Phrases;

/// The text of a button that buys.
pub(crate) static BUY: Phrases = Phrases::new(
    "add to cart|add to basket|add to bag|add to trolley|add to shopping|add to my|add to order|buy|order now|\
     pre-order|preorder|purchase|in den warenkorb|in den einkaufswagen|zum warenkorb hinzu*|kaufen|bestellen|\
     vorbestellen|ajouter au panier|ajouter à mon panier|acheter|j'achète|commander|añadir a*|agregar a*|comprar|\
     adicionar a*|adicionar à|aggiungi al carrello|acquista|compra|in winkelwagen|in winkelmand*|in mijn winkel*|\
     toevoegen aan winkel*|do koszyka|kup|kupuję|do košíku|do košíka|koupit|kúpiť|kosárba|în coș|in cos|în coş|cumpără|\
     köp|lägg i|kjøp|legg i|køb|læg i|ostoskoriin|osta|lisa ostukorvi|į krepšelį|pirkt|ielikt grozā|u košaricu|\
     u korpu|v košarico|kupi|sepete ekle|satın al|в корзину|купить|купити|в кошик|до кошика|купи|στο καλάθι|αγορά|\
     הוסף לסל|הוספה לסל|קנה|أضف إلى|اضف الى|افزودن به سبد|カートに入れ|カートに追加|かごに追加|購入|加入购物车|加入購物車|放入購物車|\
     购买|購買|장바구니 담기|구매하기|바로구매|mua ngay|thêm vào giỏ|beli|หยิบใส่|ซื้อ",
);

/// The label of the shop's identifier for a product.
pub(crate) static SKU: Phrases = Phrases::new(
    "sku|asin|product code|product id|product number|product no|product #|item code|item id|item number|item no|\
     item #|item#|article number|article no|article code|art. no|art.no|art no|catalogue number|cat no|stock code|\
     stock number|style code|style number|style no|style #|web id|web code|ref|reference|code|artikelnummer|\
     artikel-nr|artikelnr|art.-nr|art.nr|art. nr|art-nr|bestellnummer|bestell-nr|best.-nr|produktnummer|référence|réf|\
     code article|code produit|referencia|referência|código|cód|cod|código del producto|código do produto|codice|\
     codice articolo|codice prodotto|cod produs|artikelcode|productcode|kod produktu|nr ref|nr katalogowy|indeks|kód|\
     kód produktu|kód zboží|kód tovaru|cikkszám|varenummer|varenr|tuotenumero|tuotekoodi|tootekood|produkta kods|\
     preces kods|prekės kodas|šifra|ürün kodu|stok kodu|артикул|арт|код|код товара|код товару|κωδικός|\
     κωδικός προϊόντος|מק\"ט|מק״ט|קוד מוצר|رمز المنتج|商品番号|商品コード|品番|商品编号|商品編號|货号|貨號|상품번호|상품코드|\
     mã sản phẩm|รหัสสินค้า",
);

/// The label of a barcode number.
pub(crate) static GTIN: Phrases =
    Phrases::new("ean|ean13|ean-13|ean code|ean kód|kod ean|gtin|gtin-13|upc|isbn|isbn-13|barcode|штрихкод|janコード");

/// The label of a brand.
pub(crate) static BRAND: Phrases = Phrases::new(
    "brand|brand name|manufacturer|marke|hersteller|marque|marca|merk|marka|producent|značka|výrobce|výrobca|márka|\
     varumärke|бренд|производитель|виробник|מותג|ブランド|品牌|브랜드",
);

/// The label of a price.
pub(crate) static PRICE: Phrases = Phrases::new(
    "price|now|preis|jetzt|prix|precio|preço|por|prezzo|prijs|cena|ár|preț|pret|pris|hinta|hind|kaina|fiyat*|цена|\
     ціна|τιμή|מחיר|السعر|価|价|價|판매가|giá|harga|ราคา",
);

/// The label of a former or recommended price.
pub(crate) static FORMER: Phrases = Phrases::new(
    "was|list price|rrp|msrp|mrp|m.r.p|compare at|old price|original price|previous price|retail price|reg|uvp|statt|\
     vorher|prix conseillé|ancien prix|au lieu de|antes|de:|pvp|precio recomendado|prezzo consigliato|\
     prezzo di listino|adviesprijs|původní cena|pôvodná cena|běžná cena|старая цена|定価|原价|原價|定價|建議售價|市價|정가",
);

/// Words before an amount that is not the price: delivery, savings, instalments, thresholds and totals.
pub(crate) static BEFORE_OTHER_AMOUNT: Phrases = Phrases::new(
    "shipping|delivery|postage|save|saving*|discount|coupon|voucher|over|above|under|spend|deposit|payments|\
     instalment*|installment*|monthly|warranty|subtotal|total|versand*|lieferung|spar*|ersparnis|rabatt|gutschein|\
     grundpreis|pfand|livraison|économi*|dont|envío|ahorr*|cuotas|frete|economi*|spedizione|risparmi*|verzend*|\
     bespaar|dostawa|wysyłka|oszczędz*|taniej|doprava|ušetř*|ušetr*|frakt|kargo|доставка|экономия|скидка|кредит|\
     рассрочк*|משלוח|送料|运费|運費|每期|배송*|할인쿠폰",
);

/// Words beside a price that only some customers pay, or that is for something else than one new product.
pub(crate) static CONDITIONAL: Phrases = Phrases::new(
    "member|members|membership|club|clubcard|clubpreis|loyalty|cardholder*|with card|with code|with coupon|with prime|\
     prime price|vip|subscribe|subscription|subscriber*|autoship|auto-ship|trade-in|trade in|used|pre-owned|preowned|\
     open box|open-box|refurbished|renewed|bundle|mitglied*|kundenkarte|spar-abo|gebraucht*|b-ware|generalüberholt|\
     adhérent*|membre*|abonnement|occasion|reconditionné*|socio*|usado*|reacondicionado*|usato|ricondizionat*|leden*|\
     tweedehands|medlem*|klub*|по карте|会員|会员|會員|中古",
);

/// Words that lift a word of [`CONDITIONAL`], as in "non-member price".
pub(crate) static UNCONDITIONAL: Phrases =
    Phrases::new("non|without|no|new|neu|neuf|nuevo|novo|nuovo|nieuw|ohne|nicht|sans|sin|sem|senza|niet|без|非");

/// The name of an element with such a price.
pub(crate) static CONDITIONAL_NAME: Phrases = Phrases::new(
    "member price|members price|club price|clubcard|loyalty|price member|price club|subscription price|used|open box|\
     openbox|refurbished|trade in|bundle|protection|insurance|plan selector|addon*|add on|add ons",
);

/// The title of a box with other products or with services.
pub(crate) static OTHER_OFFERS: Phrases = Phrases::new(
    "consider this|consider these|similar item*|similar product*|related product*|related item*|alternative*|\
     you may also|you might also|customers also|customers who|also bought|also viewed|bought together|\
     recommended for you|recommended item*|recommended product*|recently viewed|pairs well|pair it with|goes well with|\
     complete the look|complete your|protection plan*|add protection|protect your|extended warranty|service plan*|\
     bundle|buy used|save with used|other sellers|more buying choices|ähnliche|kunden kauften|zusammen gekauft|\
     könnte ihnen|könnte dir|passendes zubehör|garantieverlängerung|geräteschutz|produits similaires|vous aimerez|\
     extension de garantie|productos similares|productos relacionados|también te|produtos relacionados|\
     prodotti simili|prodotti correlati|vergelijkbare|gerelateerde|podobne produkty|похожие товары",
);

/// The label of the stock.
pub(crate) static STOCK_LABEL: Phrases = Phrases::new(
    "availability|stock|stock status|verfügbarkeit|lieferbarkeit|lagerbestand|disponibilité|disponibilidad|\
     disponibilidade|disponibilità|beschikbaarheid|voorraad|dostępność|dostupnost|lagerstatus|наличие|在庫状況",
);

/// Words with which a stock is that of a store, of some variants, or of other products.
pub(crate) static ELSEWHERE: Phrases = Phrases::new(
    "in store|in-store|in stores|store stock|pickup|pick up|pick-up|collect|nearby|your store|filiale*|markt|abholung|\
     magasin*|tienda*|negozio|winkel|other sizes|other colo*|some sizes|similar|alternative*",
);

/// The text of a button that asks for a notice when the product is back.
pub(crate) static NOTIFY: Phrases = Phrases::new(
    "notify me|email me|alert me|waitlist|benachrichtig*|prévenez|prévenir|m'alerter|avísame|avise-me|avvisami|powiadom*",
);

/// The heading of the results of a search.
pub(crate) static RESULTS: Phrases =
    Phrases::new("results|search|suchergebnis*|ergebnisse|treffer|résultats|resultados|risultati|resultaten|wyniki");

/// The name of an element that presents one offer above a list.
pub(crate) static FEATURED_NAME: Phrases =
    Phrases::new("featured|spotlight|promoted|top offer|top pick|top deal|teaser");

/// The whole label of a row of links to variants.
pub(crate) static VARIANT_LABEL: Phrases = Phrases::new(
    "variants|variant|variations|versions|sizes|size|colours|colour|colors|color|other colours|other colors|varianten|\
     variante|variantes|varianti|warianty|варианты|ausführungen|größe|farbe|taille|couleur|talla",
);

/// The name of an element or a field with variants.
pub(crate) static VARIANT_NAME: Phrases =
    Phrases::new("variant|variants|variation|variations|swatch|swatches|siblings");

/// The name of an element that may offer something else, or the product on other terms.
pub(crate) static UPSELL_NAME: Phrases = Phrases::new("upsell*|up sell*");

/// Phrases that may stand before the price, although they have a word of [`BEFORE_OTHER_AMOUNT`].
pub(crate) static BADGE: Phrases = Phrases::new(
    "free delivery|free shipping|discount price|kostenloser versand|versandkostenfrei|livraison gratuite|envío gratis|\
     frete grátis|spedizione gratuita|gratis verzending|darmowa dostawa|doprava zdarma|бесплатная доставка",
);

/// The label or name of a price without a reduction.
pub(crate) static REGULAR: Phrases = Phrases::new("regular|normal*|standard");

/// The name of an element that shows the total of the cart.
pub(crate) static CART_NAME: Phrases = Phrases::new("cart|basket|bag");

/// Words right after an amount that is not the price.
pub(crate) static AFTER_OTHER_AMOUNT: Phrases = Phrases::new(
    "off|shipping|delivery|cashback|or more|per month|a month|/mo|/ mo|/month|/ month|/kg|/ kg|/l|/ l|/100|/ 100|/oz|\
     / oz|/ ounce|/ count|per kg|per 100|versand*|rabatt|gespart|mtl|/monat|pro monat|livraison|/mois|par mois|/mes|\
     /mês|de descuento|de desconto|spedizione|di spedizione|korting|/мес|в месяц|적립*",
);

/// The heading of a page that shows a message or a form instead of a product.
pub(crate) static NOTICE: Phrases = Phrases::new(
    "404|not found|error|oops|sorry|maintenance|back soon|be right back|access denied|unavailable|\
     no longer available|log in|login|sign in|search|results|delivery|shipping|\
     nicht gefunden|fehler|wartung*|anmelden|suche|suchergebnis*|versand*|introuvable|erreur|connexion|recherche|\
     résultats|no encontrad*|não encontrad*|mantenimiento|resultados|non trovat*|risultati|niet gevonden|\
     nie znaleziono|не найден*|ошибка|поиск*|見つかりません|不存在",
);

/// The whole heading of the cart.
pub(crate) static CART: Phrases = Phrases::new(
    "cart|your cart|my cart|shopping cart|your shopping cart|your basket|my basket|shopping basket|your bag|checkout|\
     warenkorb|ihr warenkorb|dein warenkorb|mon panier|votre panier|carrito|carrinho|carrello|winkelwagen|koszyk|корзина",
);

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
    Phrases::new("sale|sales|saleprice|special|final|current|now|new|actual|our*");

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

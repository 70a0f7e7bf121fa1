//! The kind of an amount says whose it is, such as a dealer's price or the recommended one.

use symphony_model::text::Phrases;

/// The words of each kind. If a heading has words of several kinds, the kind that comes first in this table counts.
///
/// `List` has two entries, on either side of the buyer's kinds. So "Dealer base price" is a list price, but "Dealer
/// list price" is a trade price. A final `*` matches any ending of a word.
pub static KINDS: [(MoneyKind, Phrases); 10] = [
    (
        MoneyKind::Recommended,
        Phrases::new(
            "rrp|srp|msrp|map|recommended|suggested|retail|consumer|uvp|evp|empf*|unverbindlich*|endkunden|endverbraucher|\
             laden|public|conseille|pvp|pvpr|ppc|publico|recomendado|sugerido|advies*|consumenten|consigliato|pubblico|\
             sugerowana|detaliczna|ррц|рекоменд*|розни*|роздріб*",
        ),
    ),
    (MoneyKind::Measure, Phrases::new("grund|ppu|comparison")),
    (
        MoneyKind::Sale,
        Phrases::new(
            "sale|special|offer|promo*|deal|discounted|reduced|clearance|angebot*|aktion*|sonder|rabattiert*|reduziert*|\
             solde|reduit|oferta|rebajado|actie|aanbieding*|offerta|scontato|акци*|акці*",
        ),
    ),
    (MoneyKind::List, Phrases::new("base price")),
    (
        MoneyKind::Own,
        Phrases::new(
            "your|customer|contract|agreed|ihr|kunden|votre|client|su|tu|cliente|uw|klant|vostro|tuo|seu|twoja|ваша",
        ),
    ),
    (
        MoneyKind::Trade,
        Phrases::new(
            "trade|dealer|reseller|distributor|ek|hek|handler|haendler|fachhandel*|wiederverkaufer|revendeur|pvd|\
             distribuidor|rivenditore|revenda|revendedor|hurt*|опт*|дилер*|гурт*",
        ),
    ),
    (
        MoneyKind::Purchase,
        Phrases::new(
            "cost|purchase|buying|wholesale|einkauf*|grosshandel*|achat|dachat|compra|coste|costo|custo|mayorista|inkoop|\
             acquisto|ingrosso|atacado|zakupu|закуп*",
        ),
    ),
    (
        MoneyKind::List,
        Phrases::new(
            "list|liste|listen|lista|listino|lijst|catalog*|katalog*|base|basis|original|tabela|before discount|vor rabatt|\
             avant remise|sin descuento|без скидки",
        ),
    ),
    (
        MoneyKind::Selling,
        Phrases::new("selling|sales|vk|vp|verkauf*|vente|venta|verkoop|vendita|venda|sprzedazy|продаж*"),
    ),
    (MoneyKind::Plain, Phrases::new("tarif|tarifa|tariffa|pu|puht|стоимость|вартість")),
];

/// Whose price a column has. The buyer most likely pays the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum MoneyKind {
    /// The price for this buyer.
    Own,
    /// The price for dealers.
    Trade,
    /// A price without a further word.
    Plain,
    /// What the buyer pays, or what the seller has paid.
    Purchase,
    /// A price with a word that is not known.
    Other,
    /// What the seller, or the buyer in turn, asks.
    Selling,
    /// The price before discounts.
    List,
    /// A special offer.
    Sale,
    /// A price for a kilogram or a litre.
    Measure,
    /// The price for consumers.
    Recommended,
}

/// Returns the kind of price that some words name. Of several, the one that comes first in [`KINDS`] counts.
pub fn kind_in(words: &[String]) -> Option<MoneyKind> {
    let text = words.join(" ");
    KINDS.iter().find(|(_, phrases)| phrases.occur_in(&text)).map(|(kind, _)| *kind)
}

//! The phrases that tell the stock, for pages, selectors and lists. They are written as `fold` returns them.

use super::Stock::{self, InStock, OutOfStock, Preorder};
use crate::text::Phrases;

/// Where a phrase tells the stock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// In any short text about a product.
    Anywhere,
    /// Only in a field that holds the stock. Elsewhere on a page, "available" may be said of colours or delivery.
    Field,
}

/// The names of schema.org and OpenGraph, in lower case and without spaces.
pub const TERMS: [(Stock, &[&str]); 3] = [
    (InStock, &["instock", "limitedavailability", "onlineonly", "instoreonly", "madetoorder", "available"]),
    (OutOfStock, &["outofstock", "soldout", "discontinued", "oos", "unavailable"]),
    (Preorder, &["preorder", "presale", "backorder", "availablefororder"]),
];

/// The phrases for people. The first row that occurs in a text counts, because "not in stock" contains "in stock".
pub static PHRASES: [(Stock, Place, Phrases); 7] = [
    (OutOfStock, Place::Anywhere, Phrases::new(SOLD_OUT)),
    (OutOfStock, Place::Field, Phrases::new(UNAVAILABLE)),
    (Preorder, Place::Anywhere, Phrases::new(PREORDER)),
    (Preorder, Place::Field, Phrases::new("pre order*|preorder*|back order|backorder|onbackorder")),
    (InStock, Place::Anywhere, Phrases::new(IN_STOCK)),
    // Shops write "5 in stock (can be backordered)".
    (Preorder, Place::Field, Phrases::new("back order*|backorder*")),
    (InStock, Place::Field, Phrases::new(AVAILABLE)),
];

const SOLD_OUT: &str = "\
    out of stock|sold out|currently unavailable|temporarily unavailable|no longer available|not in stock|discontinued|\
    listing has ended|listing was ended|no longer sold|\
    ausverkauft|nicht verfugbar|nicht mehr verfugbar|nicht lieferbar|nicht auf lager|nicht vorratig|vergriffen|epuise|\
    epuisee|epuises|epuisees|rupture de stock|indisponible|agotado|sin stock|no disponible|esgotado|indisponivel|\
    esaurito|non disponibile|uitverkocht|niet op voorraad|niet leverbaar|niedostepny|wyprzedan*|brak w magazynie|\
    vyprodano|neni skladem|vypredane|nedostupn*|elfogyott|nincs raktaron|stoc epuizat|nu este in stoc|nu e in stoc|\
    slutsald|slut i lager|utsolgt|udsolgt|loppuunmyyty|tukendi|stokta yok|нет в наличии|немає в наявності|εξαντληθηκε|\
    אזל|غير متوفر|在庫切れ|売り切れ|在庫ありません|缺货|缺貨|售罄|售完|没有货|沒有現貨|無現貨|품절|het hang|stok habis";

const UNAVAILABLE: &str = "\
    unavailable|end of life|no stock|rupture|hors stock|indisponib*|niedostepn*|agotad*|esaurit*|ausverkauft*|outofstock|soldout|notavailable|\
    nolongeravailable|notinstock|nostock|horsstock|sinstock|nodisponible|nondisponibile";

const PREORDER: &str =
    "pre order|preorder|vorbestell*|precommande*|preventa|pre venda|preordin*|przedsprzedaz|предзаказ";

const IN_STOCK: &str = "\
    in stock|auf lager|sofort lieferbar|vorratig|en stock|disponibilita immediata|em estoque|op voorraad|w magazynie|\
    skladem|skladom|na sklade|raktaron|in stoc|i lager|pa lager|varastossa|stokta|в наличии|в наявності|במלאי|在庫あり|\
    有货|現貨|con hang";

const AVAILABLE: &str = "\
    available|lieferbar|verfugbar|disponible|disponibles|disponibile|disponibili|disponibil|disponibilite immediate|\
    disponibilidad inmediata|disponivel|leverbaar|beschikbaar|dostepny|dostepna|dostepne|\
    instock|auflager|enstock|opvoorraad";

/// Words that may stand before a short answer, as in "Verfügbarkeit: 5".
pub(super) static LABELS: Phrases =
    Phrases::new("verfugbarkeit|lieferbarkeit|disponibilite|disponibilidad|disponibilita");

/// Words that deny that an item is in stock. Romanian "nu" is missing, because it is "now" in Dutch and Swedish.
pub(super) static DENIALS: Phrases = Phrases::new(
    "no|not|none|false|nicht|kein*|nein|non|pas|aucun*|niet|geen|nee|sin|nao|sem|nie|brak|ne|neni|nejsou|nem|nincs*|\
     inte|ej|ikke|ei|yok|degil|kalmadi|не|нет|немає|לא|אין|אינו|אינה|khong",
);

/// Words that make a condition of any phrase.
pub(super) static CONDITIONS: Phrases =
    Phrases::new("if|when|wenn|sobald|des que|quand|cuando|quando|wanneer|nar|通知");

/// Words with which "in stock" may be about another time. French "plus" is both "more" and "no longer".
pub(super) static OTHER_TIME: Phrases = Phrases::new(
    "soon|from|again|back|expected|bald|ab|wieder|voraussichtlich|bientot|partir|plus en|plus dispo*|proximamente|\
     desde|presto|dal|breve|binnenkort|vanaf|weer|wkrotce|bedzie|od|brzy|bude|hamarosan|curand|nu mai|snart|fran|fra|\
     igen|igjen|pian|yakinda|скоро|будет|буде|בקרוב",
);

/// Words with which "sold out" is not true yet.
pub(super) static ALMOST: Phrases = Phrases::new(
    "almost|nearly|fast|bald|presque|bientot|casi|quasi|quase|bijna|prawie|temer|nastan|snart|sap|即将|即將",
);

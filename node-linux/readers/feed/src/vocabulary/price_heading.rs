//! Reads the words that a price list has about its prices: above all the heading of a column of prices.
//!
//! - The *kind* says whose price it is, such as a dealer's or the recommended one.
//! - The *tax* says whether the price is net or gross.
//! - The *scale* says how an amount relates to the price of one piece: it may be in cents, or for 100 pieces.
//! - A *qualifier* is a word for "with" or "without". A word of `NO_PRICE` refuses a heading only before it.
//! - The *rank* orders the columns of a list, so that the price that the buyer most likely pays comes first.
//!
//! For example, [`words`] splits "Dealer price net per 100" into five words in lower case. [`PriceHeading::parse`]
//! looks them up in the lists below: "dealer" gives the kind `Trade`, "net" the tax, and "per 100" the scale. So the
//! cell `250.00` means 2.50 for one piece. "Old price" and "Price increase" are refused, because they are not today's
//! price.
//!
//! The same lists serve to read three other kinds of text:
//!
//! | text | example | functions |
//! |---|---|---|
//! | the *unit* of a price, in a cell of its own | "per 100 pcs" | [`pieces_of_unit`] |
//! | the *suffix* that follows an amount in its cell | "/100 m net" | [`starts_suffix`], [`pieces_of_suffix`] |
//! | a *sentence* in a title or a note | "All prices incl. VAT" | [`tax_of_sentence`], [`Scale::from_sentence`] |

use std::{collections::HashSet, ops::RangeInclusive, sync::LazyLock};

use symphony_extract::locale::Sign;
use symphony_model::text::{Phrases, fold};

use crate::{
    memo::Memo,
    vocabulary::{MEASURES, OTHER_UNITS, PIECES, WordSet, is_in, is_unit},
};

/// Most words of a heading. A longer text is a sentence.
const WORDS_MAX: usize = 12;

/// Bytes that a heading may have for each of these words. A longer text is refused before it is split.
const BYTES_PER_WORD_MAX: usize = 30;

/// The numbers that a heading means as years, and not as quantities.
const YEARS: RangeInclusive<u32> = 1990..=2100;

/// Words that are also found inside others, as in "Listenpreis". The first that a word contains counts, so "prices"
/// must precede "price".
const ROOTS: [&str; 9] = ["prices", "price", "preise", "preis", "prijzen", "prijs", "prix", "precios", "precio"];

/// Other headings that are written as one word.
const COMPOUNDS: [(&str, &str); 6] =
    [("ek", "netto"), ("vk", "netto"), ("vk", "brutto"), ("unit", "cost"), ("tarif", "ht"), ("pu", "ttc")];

const PRICE: &str = "prices price preise preis prijzen prijs prix precio precios prezzo prezzi preco precos cena ceny \
                     цена цены ціна ціни";

/// Words that can stand for "price", such as "RRP". They count only if no unknown word stands beside them.
const SHORT_FOR_PRICE: &str = "cost tarif tarifa tariffa coste costo custo стоимость вартість ek hek vk vp uvp evp rrp \
                               srp msrp pvp pvpr pvd ppc ррц ht ttc puht";

/// The words of each kind. If a heading has words of several kinds, the kind that comes first in this table counts.
///
/// `List` has two entries, on either side of the buyer's kinds. So "Dealer base price" is a list price, but "Dealer
/// list price" is a trade price. A final `*` matches any ending of a word.
static KINDS: [(PriceKind, Phrases); 10] = [
    (
        PriceKind::Recommended,
        Phrases::new(
            "rrp|srp|msrp|map|recommended|suggested|retail|consumer|uvp|evp|empf*|unverbindlich*|endkunden|endverbraucher|\
             laden|public|conseille|pvp|pvpr|ppc|publico|recomendado|sugerido|advies*|consumenten|consigliato|pubblico|\
             sugerowana|detaliczna|ррц|рекоменд*|розни*|роздріб*",
        ),
    ),
    (PriceKind::Measure, Phrases::new("grund|ppu|comparison")),
    (
        PriceKind::Sale,
        Phrases::new(
            "sale|special|offer|promo*|deal|discounted|reduced|clearance|angebot*|aktion*|sonder|rabattiert*|reduziert*|\
             solde|reduit|oferta|rebajado|actie|aanbieding*|offerta|scontato|акци*|акці*",
        ),
    ),
    (PriceKind::List, Phrases::new("base price")),
    (
        PriceKind::Own,
        Phrases::new(
            "your|customer|contract|agreed|ihr|kunden|votre|client|su|tu|cliente|uw|klant|vostro|tuo|seu|twoja|ваша",
        ),
    ),
    (
        PriceKind::Trade,
        Phrases::new(
            "trade|dealer|reseller|distributor|ek|hek|handler|haendler|fachhandel*|wiederverkaufer|revendeur|pvd|\
             distribuidor|rivenditore|revenda|revendedor|hurt*|опт*|дилер*|гурт*",
        ),
    ),
    (
        PriceKind::Purchase,
        Phrases::new(
            "cost|purchase|buying|wholesale|einkauf*|grosshandel*|achat|dachat|compra|coste|costo|custo|mayorista|inkoop|\
             acquisto|ingrosso|atacado|zakupu|закуп*",
        ),
    ),
    (
        PriceKind::List,
        Phrases::new(
            "list|liste|listen|lista|listino|lijst|catalog*|katalog*|base|basis|original|tabela|before discount|vor rabatt|\
             avant remise|sin descuento|без скидки",
        ),
    ),
    (
        PriceKind::Selling,
        Phrases::new("selling|sales|vk|vp|verkauf*|vente|venta|verkoop|vendita|venda|sprzedazy|продаж*"),
    ),
    (PriceKind::Plain, Phrases::new("tarif|tarifa|tariffa|pu|puht|стоимость|вартість")),
];

/// Words that make a heading that of something else than today's price, unless they follow one of [`WITH`] or
/// [`WITHOUT`].
static NO_PRICE: Phrases = Phrases::new(
    "old|previous|prev|former|was|last|compare|pseudo|strike*|alt|alter|bisher*|vorher*|vorjahr*|statt|streich|\
     ancien|precedent*|barre|anterior|antiguo|antigo|oud|oude|vorige|vecchio|stara|poprzednia|стара*|попередн*|\
     percent|pct|prozent|increase|decrease|change*|diff*|adjust*|margin|markup|factor|index|trend|erhohung|erhoehung|\
     anderung|aenderung|anpassung|steigerung|senkung|aufschlag|zuschlag|nachlass|faktor|hausse|augmentation|evolution|\
     aumento|incremento|variacion|verhoging|wijziging|variazione|zmiana|изменени*|наценк*|зміна|\
     date|datum|fecha|data|дата|group|gruppe|groupe|grupo|groep|gruppo|grupa|группа|код|code|type|typ|id|class|klasse|\
     kennzeichen|view|show|display actual|enabled|measure|basis unit|quantity unit|\
     total|sum|gesamt|summe|totale|totaal|\
     shipping|delivery|freight|deposit|surcharge|installment|subscription|loyalty|versand*|fracht*|pfand|livraison|envio|\
     verzend*|spedizione|frete|dostaw*|доставк*|min price|max price|minimum price|maximum price",
);

const DISCOUNT: &str = "discount rabatt remise descuento korting sconto desconto rabat rabatem rabacie скидка скидкои \
                        знижка знижкою";

const NEW: &str = "new current final neu neuer aktuell aktueller nouveau actuel nuevo actual nieuw nieuwe nuovo novo \
                   atual nowa новая нова";

const NET: &str = "net nett netto neto nette ht puht htva liquido imponibile нетто";
const GROSS: &str = "gross brutto bruto brut ttc lordo брутто";
const TAX: &str = "vat tax taxes gst mwst ust steuer tva taxe iva btw ндс пдв";
const WITH: &str = "incl inc including included inclusive with after inkl inklusive mit nach avec apres con incluido met \
                    na inclusief inclusa incluso com c z po с со з зі";
const WITHOUT: &str = "excl ex exc excluding excluded exclusive without before plus exkl zzgl ohne vor hors sans avant \
                       sin mas exclusief zonder esclusa senza sem s bez без";
const PER: &str = "per pro je par por pour za за /";
const THOUSANDS: &str = "thousand thousands tausend tsd teur milliers miles 000 тыс тис";
const CENTS: &str = "cent cents ct eurocent eurocents pence centimes centimos centavos centesimi centen groszach коп";

/// Words that say nothing about the kind of a price.
const FILLERS: &str = "variant default regular normal standard search product article artikel einzel unitario unitaria \
                       jednostkowa regularer regulier reguliere regolare обычная базовая звичаина amount value \
                       in en em w в of the de d du di da do del al a au ab from";

/// Whose price a column has. The buyer most likely pays the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum PriceKind {
    Own,
    Trade,
    Plain,
    /// What the buyer pays, or what the seller has paid.
    Purchase,
    /// A price with a word that is not known.
    Other,
    Selling,
    List,
    Sale,
    /// A price for a kilogram or a litre.
    Measure,
    Recommended,
}

/// Whether a price includes tax.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Tax {
    Net,
    Unstated,
    Gross,
}

/// The number in a heading. Among otherwise equal columns, the first variant is most likely the buyer's price.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum HeadingNumber {
    Absent,
    /// A year, as in "Price 2027". All years rank the same.
    Year,
    /// The quantity from which the price holds, as in "Price from 10", or a price level, as in "Price 2". The lowest comes
    /// first.
    Tier(u32),
}

/// The meaning of a heading over prices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PriceHeading {
    pub(crate) kind: PriceKind,
    pub(crate) tax: Tax,
    /// Whether it has a word such as "new" or "current".
    pub(crate) is_new: bool,
    /// Whether it may be about something else, as "Net" about a weight, or "PU" about a packing unit.
    pub(crate) is_vague: bool,
    /// The currency that it names.
    pub(crate) sign: Option<Sign>,
    pub(crate) scale: Scale,
    pub(crate) number: HeadingNumber,
    /// Whether it has a filler or a word for pieces, as "Standard price" and "Unit price" do. Among otherwise equal
    /// columns, such a heading ranks last.
    pub(crate) is_wordy: bool,
}

/// How the amounts of a column relate to the price of one piece.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Scale {
    pub(crate) is_in_cents: bool,
    /// The pieces that an amount is for.
    pub(crate) per: Option<u32>,
}

impl PriceHeading {
    /// The meaning of a heading that is not understood.
    pub(crate) const UNKNOWN: Self = Self {
        kind: PriceKind::Other,
        tax: Tax::Unstated,
        is_new: false,
        is_vague: false,
        sign: None,
        scale: Scale { is_in_cents: false, per: None },
        number: HeadingNumber::Absent,
        is_wordy: false,
    };

    /// Reads a heading. Returns none if it is not that of a price which holds today.
    pub(crate) fn parse(heading: &str) -> Option<Self> {
        if heading.len() >= BYTES_PER_WORD_MAX * WORDS_MAX {
            return None;
        }
        let words = words(heading);
        if words.len() > WORDS_MAX {
            return None;
        }

        let has = |list| words.iter().any(|word| is_in(list, word));
        let has_price = has(PRICE);
        let has_unknown = words.iter().any(|word| !is_known(word));
        if has_unknown && !has_price {
            return None;
        }

        let sign = currency_in(heading);
        let scale = Scale::from_words(&words);

        // A word of `NO_PRICE` counts only before "with" or "without", so "Price without shipping" is a price. Beside a
        // tax, a percentage is its rate.
        let qualifier_at =
            words.iter().position(|word| is_in(WITH, word) || is_in(WITHOUT, word)).unwrap_or(words.len());
        let subject = words.iter().take(qualifier_at).filter(|word| *word != "percent" || !has(TAX));
        if NO_PRICE.occur_in(&subject.cloned().collect::<Vec<_>>().join(" ")) {
            return None;
        }

        let mut kind = kind_in(&words);
        // "Price before discount" has the kind `List`, and keeps it.
        if let Some(discount_at) = words.iter().position(|word| is_in(DISCOUNT, word))
            && kind != Some(PriceKind::List)
        {
            // "Discount price", "Price after discount" and "Prix remisé" are prices, but "Price discount" is none. The
            // words have lost their accents, so the adjective "remisé" looks like the noun "remise" here.
            let price_at = words.iter().position(|word| is_in(PRICE, word))?;
            let is_sale = price_at > discount_at || qualifier_at < discount_at || words.get(discount_at)? == "remise";
            if !is_sale {
                return None;
            }
            kind = Some(PriceKind::Sale);
        }

        let tax = Tax::from_words(&words)?;

        // A heading without the word "price" must point to a price in another way. These do not:
        // - a bare one, such as "Amount" or "New", which names no kind, tax or currency;
        // - "Sale", "Customer", "Sales" or "Comparison" without a currency or a short word for a price, because such a
        //   column may have flags, names or counts;
        // - "Net kg", which may head one of weights.
        let is_money = has_price || sign.is_some() || has(SHORT_FOR_PRICE);
        let is_per_measure = has(MEASURES);
        let is_bare = kind.is_none() && tax == Tax::Unstated && sign.is_none() && !has(SHORT_FOR_PRICE);
        let is_flag = !is_money
            && matches!(kind, Some(PriceKind::Sale | PriceKind::Own | PriceKind::Selling | PriceKind::Measure));
        let is_weight = is_per_measure && !is_money;
        if !has_price && (is_bare || is_flag || is_weight) {
            return None;
        }

        // A price of no particular kind ranks lower if its heading names a weight or volume ("Price per kg"), another
        // unit ("Price per box"), or has an unknown word. The foreign half of "Hinta / Price" is no such word.
        let has_unknown = has_unknown && !has_known_half(heading);
        let kind = match kind {
            None | Some(PriceKind::Plain) if is_per_measure => PriceKind::Measure,
            None | Some(PriceKind::Plain) if has_unknown || has(OTHER_UNITS) => PriceKind::Other,
            kind => kind.unwrap_or(PriceKind::Plain),
        };

        // A tier needs a word for a price or for its tax. A currency is not enough: "From 5 €" is a cell, and no
        // heading.
        let number = HeadingNumber::from_words(&words, scale);
        if matches!(number, HeadingNumber::Tier(_)) && !has_price && !has(SHORT_FOR_PRICE) && tax == Tax::Unstated {
            return None;
        }

        let is_wordy = has(FILLERS) || has(PIECES);
        Some(Self { kind, tax, is_new: has(NEW), is_vague: !is_money, sign, scale, number, is_wordy })
    }

    /// Returns a value by which the buyer's price sorts first.
    pub(crate) fn rank(&self) -> impl Ord + use<> {
        (self.kind, !self.is_new, self.tax, self.number, self.scale.per, self.is_wordy)
    }
}

impl HeadingNumber {
    /// Reads the last number of a heading, apart from the pieces of its `scale`.
    fn from_words(words: &[String], scale: Scale) -> Self {
        // The number in "Price incl. 19 % VAT" is a rate.
        if words.iter().any(|word| word == "percent") {
            return Self::Absent;
        }

        let mut numbers = words.iter().rev().filter_map(|word| word.parse::<u32>().ok());
        match numbers.find(|number| Some(*number) != scale.per) {
            None => Self::Absent,
            Some(number) if YEARS.contains(&number) => Self::Year,
            Some(number) => Self::Tier(number),
        }
    }
}

impl Tax {
    /// Reads the words of a heading. Returns none for the heading of the tax itself, such as "VAT".
    fn from_words(words: &[String]) -> Option<Self> {
        let has = |list| words.iter().any(|word| is_in(list, word));
        // "Net" or "gross" decides, unless the heading has both or neither. Then a word for the tax decides: "excl.
        // VAT" is net, and "incl. VAT" is gross. "Price VAT" has no qualifier, and counts as gross too.
        Some(match (has(NET), has(GROSS), has(TAX)) {
            (true, false, _) => Self::Net,
            (false, true, _) => Self::Gross,
            (.., true) if has(WITHOUT) => Self::Net,
            (.., true) if has(WITH) || has(PRICE) => Self::Gross,
            (.., true) => return None,
            _ => Self::Unstated,
        })
    }
}

impl Scale {
    /// Reads the heading of a column of prices.
    pub(crate) fn from_heading(heading: &str) -> Self {
        Self::from_words(&words(heading))
    }

    /// Reads a sentence such as "All prices per 100 pieces". Returns none unless it gives prices a scale.
    pub(crate) fn from_sentence(text: &str) -> Option<Self> {
        let words = words(text);
        Some(Self::from_words(&words)).filter(|it| it.divisor() > 1 && is_about_prices(&words))
    }

    fn from_words(words: &[String]) -> Self {
        let word = |at: usize| words.get(at).map_or("", String::as_str);
        let per = (0..words.len()).find_map(|at| {
            let before = at.checked_sub(1).map_or("", word);
            let after = word(at + 1);
            let count = count_of(word(at)).filter(|count| *count > 1 && !YEARS.contains(count))?;
            // A count needs a word for "per" before it, because "Price 100 pcs" may be a tier. After "/", it must also
            // be at least 100 or have a unit, because "Price 01/10" may name a date. "Per 100 g" counts no pieces.
            let is_per = is_in(PER, before) && (before != "/" || count >= 100 || is_unit(after));
            (is_per && !is_in(MEASURES, after)).then_some(count)
        });
        // "Price per ct" is for a carat.
        let is_in_cents = (0..words.len()).any(|at| is_in(CENTS, word(at)) && !is_in(PER, word(at.wrapping_sub(1))));
        Self { is_in_cents, per }
    }

    /// Returns the number by which an amount is divided.
    pub(crate) fn divisor(self) -> u32 {
        self.per.unwrap_or(1).saturating_mul(if self.is_in_cents { 100 } else { 1 })
    }
}

/// Reads the unit of a price, such as "100", "per 100 pcs" or "m", as a number of pieces. Returns none if it is no
/// unit.
pub(crate) fn pieces_of_unit(text: &str) -> Option<u32> {
    static KNOWN: LazyLock<Memo<Option<u32>>> = LazyLock::new(Memo::default);
    KNOWN.get(text, || parse_unit(text))
}

fn parse_unit(text: &str) -> Option<u32> {
    let words = words(text);
    let words: Vec<_> = words.iter().map(String::as_str).skip_while(|word| is_in(PER, word)).collect();
    let is_word = |word: &&str| word.chars().next().is_some_and(char::is_alphabetic);
    match words.split_first().and_then(|(first, rest)| Some((count_of(first)?, rest))) {
        // "100 g" is the size of one piece, and not 100 pieces.
        Some((_, [unit, ..])) if is_in(MEASURES, unit) => Some(1),
        // Only words may follow the count, as in "100 pcs".
        Some((count, rest)) => rest.iter().all(is_word).then_some(count.max(1)),
        // A unit without a count, such as "m", is one piece.
        None => words.iter().all(is_word).then_some(1),
    }
}

/// Returns whether a word can start what follows the amount of a price, as in "1.20 per m" or "1.20 net".
pub(crate) fn starts_suffix(word: &str) -> bool {
    static WORDS: WordSet = WordSet::new(&[PER, NET, GROSS, WITH, WITHOUT, "each ea"]);
    WORDS.contains(&fold(word.trim_matches(['(', ')', '.'])))
}

/// Reads what follows the amount of a price as a number of pieces. Returns none if it has an unknown word.
pub(crate) fn pieces_of_suffix(suffix: &str) -> Option<u32> {
    static KNOWN: LazyLock<Memo<Option<u32>>> = LazyLock::new(Memo::default);
    KNOWN.get(suffix, || parse_suffix(suffix))
}

fn parse_suffix(suffix: &str) -> Option<u32> {
    // A suffix is a unit and then words about tax, as in "per 100 pcs excl. 19 % VAT". Either part may be missing.
    let words = words(suffix);
    let is_about_tax = |word: &&String| [NET, GROSS, WITH, WITHOUT, TAX].iter().any(|list| is_in(list, word));
    let (unit, tax) = words.split_at(words.iter().position(|word| is_about_tax(&word)).unwrap_or(words.len()));

    // The second part may have a rate, but no other word or number. A currency would begin another price.
    let is_rate = |word: &String| word == "percent" || count_of(word).is_some();
    let has_rate = tax.iter().any(|word| word == "percent");
    let is_only_tax = tax.iter().all(|word| is_about_tax(&word) || (has_rate && is_rate(word)));
    let pieces = pieces_of_unit(&unit.join(" ")).filter(|_| is_only_tax && currency_in(suffix).is_none())?;

    // "5/7" may be two prices. So a count without a word such as "pcs" must be large and round. The divisors of a
    // million serve as the round numbers: 100, 250, 500 and 1000 are among them, but 120 and 199 are not.
    let has_unit = unit.iter().any(|word| is_unit(word));
    let is_round = pieces >= 100 && 1_000_000_u32.is_multiple_of(pieces);
    let is_clear = has_unit || unit.is_empty() || is_round;
    is_clear.then_some(pieces)
}

/// Returns whether a heading says that its amounts are thousands, as "Price in thousands" does. In "Price per
/// thousand", the word counts pieces instead.
pub(crate) fn is_in_thousands(heading: &str) -> bool {
    Scale::from_heading(heading).per.is_none() && words(heading).iter().any(|word| is_in(THOUSANDS, word))
}

/// Returns the first currency that a heading names.
pub(crate) fn currency_in(text: &str) -> Option<Sign> {
    split_words(text).find_map(money_word)
}

/// Returns the currency that a sentence about prices names, as "All prices in CHF" does.
pub(crate) fn currency_of_sentence(text: &str) -> Option<Sign> {
    currency_in(text).filter(|_| is_about_prices(&words(text)))
}

/// Returns whether some words speak of prices.
pub(crate) fn is_about_prices(words: &[String]) -> bool {
    words.iter().any(|word| is_in(PRICE, word))
}

/// Returns what a sentence says about tax.
///
/// The nearest qualifier among the four words before "VAT" counts, as in "incl. VAT, plus shipping". Without one, the
/// nearest among the three words after it counts, as in "VAT not included". Without that, "net" or "gross" decides.
pub(crate) fn tax_of_sentence(words: &[String]) -> Option<Tax> {
    let nearest = || {
        let tax_at = words.iter().position(|word| is_in(TAX, word))?;
        let near = words.iter().enumerate().filter(|(at, _)| (tax_at.saturating_sub(4)..=tax_at + 3).contains(at));
        let qualifiers = near.filter(|(_, word)| {
            is_in(WITH, word) || is_in(WITHOUT, word) || is_in("include includes exclude excludes", word)
        });
        let (at, word) = qualifiers.min_by_key(|(at, _)| (*at > tax_at, at.abs_diff(tax_at)))?;
        let is_negated = words.get(at.wrapping_sub(1)).is_some_and(|before| is_in("not no non nicht", before));
        let is_without = is_in(WITHOUT, word) || word.starts_with("excl");
        // "Included" and "not excluded" are gross. "Excluded" and "not included" are net.
        Some(if is_without == is_negated { Tax::Gross } else { Tax::Net })
    };
    let plain = |word: &String| [(NET, Tax::Net), (GROSS, Tax::Gross)].into_iter().find(|(list, _)| is_in(list, word));
    nearest().or_else(|| Some(words.iter().find_map(plain)?.1))
}

/// Returns whether some words name a tax.
pub(crate) fn is_about_tax(words: &[String]) -> bool {
    words.iter().any(|word| is_in(TAX, word))
}

/// Returns the kind of price that some words name. Of several, the one that comes first in [`KINDS`] counts.
pub(crate) fn kind_in(words: &[String]) -> Option<PriceKind> {
    let text = words.join(" ");
    KINDS.iter().find(|(_, phrases)| phrases.occur_in(&text)).map(|(kind, _)| *kind)
}

/// Returns whether the words of a heading name a sale.
pub(crate) fn is_about_sale(words: &[String]) -> bool {
    let text = words.join(" ");
    KINDS.iter().any(|(kind, phrases)| *kind == PriceKind::Sale && phrases.occur_in(&text))
        || words.iter().any(|word| is_in(DISCOUNT, word))
}

/// Returns whether a heading is about something else than today's price, as "Old cost" is.
///
/// The caller has found a word for a price in it, which [`PRICE`] may lack. With "price" in front, the heading is not
/// refused for that lack, but only for its other words.
pub(crate) fn denies_price(heading: &str) -> bool {
    PriceHeading::parse(&format!("price {heading}")).is_none()
}

/// Returns the parts of a text between spaces and punctuation.
pub(crate) fn split_words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|char: char| char.is_whitespace() || "()[]（）_-/,.:;*".contains(char)).filter(|word| !word.is_empty())
}

/// Returns the currency that a word is. Signs with another meaning, such as "ALL", do not count. Nor do words of one or
/// two ASCII letters, such as "Fr" or "Rs", which may mean anything in a heading.
pub(crate) fn currency_of_word(word: &str) -> Option<Sign> {
    Sign::whole(word).filter(|sign| !sign.is_weak() && (word.len() > 2 || !word.chars().all(char::is_alphabetic)))
}

/// Returns the currency that a word is, unless it also means a weight.
fn money_word(word: &str) -> Option<Sign> {
    currency_of_word(word).filter(|_| !is_in("peso pesos", &fold(word)))
}

/// Returns whether a heading in two languages ends with a known one, as "Hinta / Price" does. That half must have the
/// word for "price", and no unknown word.
fn has_known_half(heading: &str) -> bool {
    let is_price = |half: &str| {
        let words = words(half);
        words.iter().all(|word| is_known(word)) && words.iter().any(|word| is_in(PRICE, word))
    };
    heading.rsplit_once(" / ").is_some_and(|(_, half)| is_price(half))
}

fn is_known(word: &str) -> bool {
    static KNOWN: LazyLock<HashSet<&str>> = LazyLock::new(|| {
        let about_prices = [PRICE, SHORT_FOR_PRICE, NEW, NET, GROSS, TAX, CENTS, DISCOUNT, "percent"];
        let others = [WITH, WITHOUT, PER, FILLERS, PIECES, OTHER_UNITS, MEASURES];
        about_prices.into_iter().chain(others).flat_map(|list| list.split(' ')).collect()
    });
    KNOWN.contains(word) || count_of(word).is_some() || KINDS.iter().any(|(_, phrases)| phrases.strip(word).is_some())
}

fn count_of(word: &str) -> Option<u32> {
    match word {
        "dozen" | "doz" | "dutzend" => Some(12),
        "hundred" | "hundert" => Some(100),
        "thousand" | "tausend" | "tsd" | "mille" => Some(1000),
        _ => word.parse().ok(),
    }
}

/// Returns the folded words of a text, without its currencies. "netPrice" and "Listenpreis" are two words each, "1.000"
/// and "R.R.P." are one, and "/" counts as one.
pub(crate) fn words(text: &str) -> Vec<String> {
    // The headings of a Google Merchant feed begin with "g:", which must not be read as the unit gram.
    let chars: Vec<_> = text.strip_prefix("g:").unwrap_or(text).chars().collect();
    let is_digit = |at: usize| chars.get(at).is_some_and(char::is_ascii_digit);
    let is_letter = |at: usize| chars.get(at).is_some_and(|char| char.is_alphabetic());
    let is_initial = |at: usize| is_letter(at) && !is_letter(at.wrapping_sub(1)) && !is_letter(at + 1);
    let mut spaced = String::new();
    let mut last = ' ';
    for (at, char) in chars.iter().copied().enumerate() {
        let groups_digits = last.is_ascii_digit() && (1..=3).all(|step| is_digit(at + step)) && !is_digit(at + 4);
        match char {
            '.' | ',' | ' ' | '\'' if groups_digits => continue,
            '.' if is_initial(at.wrapping_sub(1)) && is_initial(at + 1) => continue,
            '%' => spaced.push_str(" percent "),
            '/' => spaced.push_str(" / "),
            // The units "m2" and "m³" are one word each.
            '²' | '³' | '2' | '3' if last == 'm' && !is_digit(at + 1) => spaced.push(char),
            // Punctuation separates words, but a combining accent belongs to its letter.
            _ if !char.is_alphanumeric() && !('\u{300}'..='\u{36f}').contains(&char) => spaced.push(' '),
            // "100pcs" is two words.
            _ if char.is_numeric() != last.is_numeric() => spaced.extend([' ', char]),
            // "MwSt" is one word.
            _ if last.is_lowercase() && char.is_uppercase() && !spaced.ends_with("Mw") => spaced.extend([' ', char]),
            _ => spaced.push(char),
        }
        last = char;
    }

    let mut words = Vec::new();
    for word in spaced.split_whitespace().filter(|word| money_word(word).is_none()).map(fold) {
        if let Some(parts) = COMPOUNDS.iter().find(|(first, second)| word.strip_prefix(first) == Some(second)) {
            words.extend([parts.0, parts.1].map(str::to_owned));
            continue;
        }
        match ROOTS.iter().find_map(|root| Some((*root, word.split_once(root)?))) {
            // "Preiseinheit" and "Preiserhöhung" keep their "e".
            Some(("preise", (before, after))) if !after.is_empty() => {
                words.extend([before.to_owned(), "preis".to_owned(), format!("e{after}")]);
            }
            Some((root, (before, after))) => words.extend([before, root, after].map(str::to_owned)),
            None => words.push(word),
        }
    }
    words.retain(|word| !word.is_empty());
    words
}

//! Recognizes a heading over amounts of money, and reads what its words mean.
//!
//! Every table needs this. Such a heading gets no other role, its column holds quantities, and it shows where the rows of
//! JSON and the other sheets of a workbook are.
//!
//! For example, [`words`] splits "Dealer price net per 100" into five words in lower case. [`MoneyHeading::parse`] looks
//! them up: "dealer" gives the [`kind`], "net" the [`tax`], and "per 100" the [`scale`]. So the cell `250.00` means 2.50
//! for one piece. "Old price" and "Price increase" are refused, because they are not today's amount.
//!
//! A *qualifier* is a word for "with" or "without". [`suffix`] reads the same words in a cell.

pub mod kind;
pub mod scale;
pub mod suffix;
pub mod tax;

use std::{collections::HashSet, ops::RangeInclusive, sync::LazyLock};

use symphony_extract::locale::Sign;
use symphony_model::text::Phrases;

use self::{
    kind::{KINDS, MoneyKind, kind_in},
    scale::{CENTS, PER, Scale, count_of},
    tax::{GROSS, NET, TAX, Tax, WITH, WITHOUT},
};
use super::{
    MEASURES, OTHER_UNITS, PIECES, is_in,
    words::{currency_in, words},
};

/// Most words of a heading. A longer text is a sentence.
const WORDS_MAX: usize = 12;

/// Bytes that a heading may have for each of these words. A longer text is refused before it is split.
const BYTES_PER_WORD_MAX: usize = 30;

/// The numbers that a heading means as years, and not as quantities.
const YEARS: RangeInclusive<u32> = 1990..=2100;

/// Words for "price".
pub const PRICE: &str = "prices price preise preis prijzen prijs prix precio precios prezzo prezzi preco precos cena ceny \
                     цена цены ціна ціни";

/// Words that can stand for "price", such as "RRP". They count only if no unknown word stands beside them.
const SHORT_FOR_PRICE: &str = "cost tarif tarifa tariffa coste costo custo стоимость вартість ek hek vk vp uvp evp rrp \
                               srp msrp pvp pvpr pvd ppc ррц ht ttc puht";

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

/// Words for "discount".
pub const DISCOUNT: &str = "discount rabatt remise descuento korting sconto desconto rabat rabatem rabacie скидка скидкои \
                        знижка знижкою";

const NEW: &str = "new current final neu neuer aktuell aktueller nouveau actuel nuevo actual nieuw nieuwe nuovo novo \
                   atual nowa новая нова";

/// Words that say nothing about the kind of a price.
const FILLERS: &str = "variant default regular normal standard search product article artikel einzel unitario unitaria \
                       jednostkowa regularer regulier reguliere regolare обычная базовая звичаина amount value \
                       in en em w в of the de d du di da do del al a au ab from";

/// The number in a heading. Among otherwise equal columns, the first variant is most likely the buyer's price.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum HeadingNumber {
    /// The heading has none.
    Absent,
    /// A year, as in "Price 2027". All years rank the same.
    Year,
    /// The quantity from which the price holds, as in "Price from 10", or a price level, as in "Price 2". The lowest comes
    /// first.
    Tier(u32),
}

/// The meaning of a heading over amounts of money.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MoneyHeading {
    /// Whose amount it is.
    pub kind: MoneyKind,
    /// Whether the amount includes tax.
    pub tax: Tax,
    /// Whether it has a word such as "new" or "current".
    pub is_new: bool,
    /// Whether it may be about something else, as "Net" about a weight, or "PU" about a packing unit.
    pub is_vague: bool,
    /// The currency that it names.
    pub sign: Option<Sign>,
    /// How the amount relates to one piece.
    pub scale: Scale,
    /// The year or the tier that it names.
    pub number: HeadingNumber,
    /// Whether it has a filler or a word for pieces, as "Standard price" and "Unit price" do. Among otherwise equal
    /// columns, such a heading ranks last.
    pub(crate) is_wordy: bool,
}

impl MoneyHeading {
    /// The meaning of a heading that is not understood.
    pub const UNKNOWN: Self = Self {
        kind: MoneyKind::Other,
        tax: Tax::Unstated,
        is_new: false,
        is_vague: false,
        sign: None,
        scale: Scale { is_in_cents: false, per: None },
        number: HeadingNumber::Absent,
        is_wordy: false,
    };

    /// Reads a heading. Returns none if it is not that of a price which holds today.
    pub fn parse(heading: &str) -> Option<Self> {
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
            && kind != Some(MoneyKind::List)
        {
            // "Discount price", "Price after discount" and "Prix remisé" are prices, but "Price discount" is none. The
            // words have lost their accents, so the adjective "remisé" looks like the noun "remise" here.
            let price_at = words.iter().position(|word| is_in(PRICE, word))?;
            let is_sale = price_at > discount_at || qualifier_at < discount_at || words.get(discount_at)? == "remise";
            if !is_sale {
                return None;
            }
            kind = Some(MoneyKind::Sale);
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
            && matches!(kind, Some(MoneyKind::Sale | MoneyKind::Own | MoneyKind::Selling | MoneyKind::Measure));
        let is_weight = is_per_measure && !is_money;
        if !has_price && (is_bare || is_flag || is_weight) {
            return None;
        }

        // A price of no particular kind ranks lower if its heading names a weight or volume ("Price per kg"), another
        // unit ("Price per box"), or has an unknown word. The foreign half of "Hinta / Price" is no such word.
        let has_unknown = has_unknown && !has_known_half(heading);
        let kind = match kind {
            None | Some(MoneyKind::Plain) if is_per_measure => MoneyKind::Measure,
            None | Some(MoneyKind::Plain) if has_unknown || has(OTHER_UNITS) => MoneyKind::Other,
            kind => kind.unwrap_or(MoneyKind::Plain),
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
    pub fn rank(&self) -> impl Ord + use<> {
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

/// Returns whether a heading is about something else than today's price, as "Old cost" is.
///
/// The caller has found a word for a price in it, which [`PRICE`] may lack. With "price" in front, the heading is not
/// refused for that lack, but only for its other words.
pub(crate) fn denies_price(heading: &str) -> bool {
    MoneyHeading::parse(&format!("price {heading}")).is_none()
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

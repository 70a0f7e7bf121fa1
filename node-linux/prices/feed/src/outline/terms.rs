//! Reads what titles and notes say about all prices, as in "Prices in EUR, excl. VAT".

use symphony_extract::locale::Sign;
use symphony_feed::{
    cell::Row,
    values::date,
    vocabulary::{
        hint::translated,
        money_heading::{
            MoneyHeading,
            kind::{MoneyKind, kind_in},
            scale::Scale,
            tax::Tax,
        },
        words::{currency_in, words},
    },
};
use symphony_model::lists::outline::{AmountTerm, TermSubject};

use crate::vocabulary::sentence::{is_about_prices, is_about_tax, scale_of_sentence, tax_of_sentence};

/// Most characters of a row that are read, and that are quoted.
const SENTENCE_LEN_MAX: usize = 300;
const QUOTE_LEN_MAX: usize = 120;

/// Most statements of a sheet.
const TERMS_MAX: usize = 12;

/// Most notes of a sheet that are read. A shop's export has a short row for each picture.
const NOTES_MAX: usize = 100;

/// Most cells of a note. A wider row is about a product.
const NOTE_CELLS_MAX: usize = 3;

/// Most words of a note that is about the prices without naming them, such as "Currency: EUR".
const LABEL_WORDS_MAX: usize = 4;

/// The statements of a sheet, each once.
#[derive(Debug, Default)]
pub(crate) struct Terms {
    pub(crate) list: Vec<AmountTerm>,
    currencies: Vec<Sign>,
    /// The first and the latest notes, until they are read.
    notes: Vec<String>,
}

impl Terms {
    /// Reads the rows above the headings, and the name of the sheet.
    pub(crate) fn from_titles(titles: &[Row], sheet: Option<&str>) -> Self {
        let mut terms = Self::default();
        for title in titles.iter().map(sentence).chain(sheet.map(str::to_owned)) {
            terms.add(&title, &words(&translated(&title)));
        }
        terms
    }

    /// Takes a row between or below the items.
    pub(crate) fn add_note(&mut self, row: &Row) {
        if row.filled().count() > NOTE_CELLS_MAX {
            return;
        }
        if self.notes.len() == NOTES_MAX {
            // Removing from the middle keeps the first notes and the latest ones.
            self.notes.remove(NOTES_MAX / 2);
        }
        self.notes.push(sentence(row));
    }

    /// Reads the notes. "Net curtains" is the title of a section, and says nothing.
    pub(crate) fn read_notes(&mut self) {
        for text in std::mem::take(&mut self.notes) {
            let words = words(&translated(&text));
            let is_label =
                words.len() <= LABEL_WORDS_MAX && text.contains([':', ' ']) && stated_currency(&text).is_some();
            if is_about_prices(&words) || is_about_tax(&words) || is_label {
                self.add(&text, &words);
            }
        }
    }

    /// Reads the heading of the price.
    pub(crate) fn add_heading(&mut self, heading: &str) {
        self.add_tax(MoneyHeading::parse(heading).map(|it| it.tax), heading);
    }

    /// Returns the currency, unless the statements name none or several.
    pub(crate) fn currency(&self) -> Option<Sign> {
        self.currencies.first().copied().filter(|_| self.currencies.len() == 1)
    }

    fn add(&mut self, text: &str, words: &[String]) {
        if let Some(sign) = stated_currency(text)
            && self.insert(TermSubject::Currency, &format!("in {}", sign.usual_currency()), text)
        {
            self.currencies.push(sign);
        }

        // Neither "acme.net" nor "Payment 30 days net" is about tax.
        let counts_days = words.iter().any(|word| word.parse::<u8>().is_ok()) && date::find_all(text).is_empty();
        if is_about_prices(words) || is_about_tax(words) || !(counts_days || text.contains(".net")) {
            self.add_tax(tax_of_sentence(words), text);
        }

        // "Prices per 15 May" names a day, so a scale starts at 32 pieces. In "Price list 2026/100", the 100 is the
        // number of an issue.
        let is_issue = words
            .windows(2)
            .any(|pair| matches!(pair, [number, slash] if slash == "/" && number.parse::<u32>().is_ok()));
        let scale = match scale_of_sentence(text) {
            Some(Scale { is_in_cents: true, .. }) => Some("in cents".to_owned()),
            Some(Scale { per: Some(per @ 32..), .. }) if !is_issue => Some(format!("per {per}")),
            _ => None,
        };
        if let Some(meaning) = scale {
            self.insert(TermSubject::Scale, &meaning, text);
        }

        let audience = match kind_in(words).filter(|_| is_about_prices(words)) {
            Some(MoneyKind::Recommended) => "for consumers",
            Some(MoneyKind::Trade | MoneyKind::Purchase) => "for dealers",
            _ => return,
        };
        self.insert(TermSubject::Audience, audience, text);
    }

    fn add_tax(&mut self, tax: Option<Tax>, text: &str) {
        let meaning = match tax {
            Some(Tax::Net) => "net",
            Some(Tax::Gross) => "gross",
            Some(Tax::Unstated) | None => return,
        };
        self.insert(TermSubject::Tax, meaning, text);
    }

    /// Returns whether the statement is new.
    fn insert(&mut self, subject: TermSubject, meaning: &str, text: &str) -> bool {
        let is_new = self.list.len() < TERMS_MAX && self.list.iter().all(|term| term.meaning != meaning);
        if is_new {
            self.list.push(AmountTerm {
                subject,
                meaning: meaning.to_owned(),
                quote: format!("{text:.QUOTE_LEN_MAX$}"),
            });
        }
        is_new
    }
}

/// Returns the first currency that is no part of an amount, as it is in "Free delivery from 100 EUR".
fn stated_currency(text: &str) -> Option<Sign> {
    let parts: Vec<_> = text.split(' ').collect();
    let is_amount = |at: usize| {
        let number = parts.get(at).and_then(|part| part.trim_end_matches(",-").replace(',', ".").parse::<f64>().ok());
        let ends_clause = parts.get(at).is_some_and(|part| part.ends_with([',', '.']));
        !ends_clause && number.is_some_and(|number| !(2001.0..2100.0).contains(&number))
    };
    let currencies = || parts.iter().enumerate().filter_map(|(at, part)| Some((at, currency_in(part)?)));
    let alone = currencies().find(|(at, _)| !is_amount(at.wrapping_sub(1)) && !is_amount(at + 1));
    // In "Price list 12 EUR", the number is that of the issue.
    let in_title =
        || currencies().next().filter(|_| parts.len() <= 2 * LABEL_WORDS_MAX && is_about_prices(&words(text)));
    alone.or_else(in_title).map(|(_, sign)| sign)
}

fn sentence(row: &Row) -> String {
    let chars = row.filled().flat_map(|(_, cell)| [' '].into_iter().chain(cell.text.chars()));
    chars.skip(1).take(SENTENCE_LEN_MAX).collect()
}

//! A supplier with its goods, its way to write a list, and its mishaps.

use std::collections::BTreeMap;

use rand::{RngExt as _, SeedableRng as _, rngs::SmallRng, seq::SliceRandom as _};
use serde_json::{Value, json};

use crate::buyer::{name, workbook};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Mishap {
    NumberedAnew,
    LostZeros,
    NextYearsColumn,
    SaleColumn,
    InsertedColumn,
    NextSheet,
    Dollars,
    Gross,
    Cents,
    CutOff,
}

#[derive(Clone, Copy, PartialEq)]
enum Numbering {
    Codes,
    Padded,
    Positions,
}

#[derive(Clone, Copy, PartialEq)]
enum Format {
    Text,
    WithoutLastLineEnd,
    WithoutHeadings,
    NamedSheet,
    AllSheets,
}

#[derive(Clone)]
struct Article {
    number: usize,
    /// The net price.
    cents: u64,
}

#[derive(Clone)]
pub(super) struct Supplier {
    random: SmallRng,
    goods: Vec<Article>,
    next_number: usize,
    day: u32,
    numbering: Numbering,
    format: Format,
    is_german: bool,
    has_terms_below: bool,
    has_export_time: bool,
    has_keyless_row: bool,
    is_price_set: bool,
    mishap: Option<Mishap>,
}

impl Supplier {
    pub(super) fn new(seed: u64) -> Self {
        use Format::*;
        let mut random = SmallRng::seed_from_u64(seed);
        let len = random.random_range(12..60);
        Self {
            goods: (0..len).map(|number| Article { number, cents: random.random_range(100..30_000) }).collect(),
            next_number: len,
            day: 1,
            numbering: [Numbering::Codes, Numbering::Padded, Numbering::Positions][random.random_range(0..3)],
            format: [Text, Text, WithoutLastLineEnd, WithoutHeadings, NamedSheet, AllSheets][random.random_range(0..6)],
            is_german: random.random(),
            has_terms_below: random.random_bool(0.3),
            has_export_time: random.random_bool(0.3),
            has_keyless_row: random.random_bool(0.3),
            is_price_set: random.random(),
            mishap: None,
            random,
        }
    }

    pub(super) fn settings(&self) -> Value {
        let mut settings = match self.format {
            Format::WithoutHeadings => return json!({"key": ["A"], "columns": {"sku": "A", "name": "B", "price": "C"}}),
            Format::NamedSheet => json!({"key": ["A"], "sheet": "May"}),
            Format::AllSheets => json!({"key": ["A"], "sheet": "*"}),
            Format::Text | Format::WithoutLastLineEnd if self.has_keyless_row => json!({"key": ["A"]}),
            Format::Text | Format::WithoutLastLineEnd => json!({}),
        };
        if self.is_price_set {
            settings["columns"] = json!({"price": self.say("Price", "Preis")});
        }
        settings
    }

    /// Changes none, some or all prices, and lets goods come and go. A list that counts its rows only grows at its end.
    pub(super) fn trade(&mut self) {
        self.day += 1;
        let share = [0.0, 0.1, 0.5, 1.0][self.random.random_range(0..4)];
        for article in &mut self.goods {
            if self.random.random_bool(share) {
                article.cents = article.cents * self.random.random_range(60..140) / 100;
            }
        }

        let has_own_numbers = self.numbering != Numbering::Positions;
        for _ in 0..self.random.random_range(0..=self.goods.len() / 5) {
            if has_own_numbers && self.random.random() {
                self.goods.remove(self.random.random_range(0..self.goods.len()));
            } else {
                let place =
                    if has_own_numbers { self.random.random_range(0..=self.goods.len()) } else { self.goods.len() };
                self.add_article(place);
            }
        }
        if has_own_numbers && self.random.random_bool(0.1) {
            self.goods.shuffle(&mut self.random);
        }
    }

    /// Returns a mishap that can happen to the next list, the supplier after it, and that list.
    pub(super) fn next_with_mishap(&mut self) -> (Mishap, Self, String) {
        use Mishap::*;
        let all = [
            NumberedAnew,
            LostZeros,
            NextYearsColumn,
            SaleColumn,
            InsertedColumn,
            NextSheet,
            Dollars,
            Gross,
            Cents,
            CutOff,
        ];
        let possible: Vec<_> = all.into_iter().filter(|mishap| self.can_have(*mishap)).collect();
        let mishap = possible[self.random.random_range(0..possible.len())];
        let mut next = Self { mishap: Some(mishap), ..self.clone() };
        next.trade();
        if mishap == NumberedAnew {
            let place = self.random.random_range(0..self.goods.len() - 1);
            if self.random.random() { next.add_article(place) } else { _ = next.goods.remove(place) }
        }

        let mut file = next.file();
        if mishap == CutOff {
            let reach = if self.random.random() { 30 } else { file.len() / 2 };
            file.truncate(file.len() - self.random.random_range(1..reach));
        }
        (mishap, next, file)
    }

    pub(super) fn true_prices(&self) -> BTreeMap<String, String> {
        let currency = if self.mishap == Some(Mishap::Dollars) { "USD" } else { "EUR" };
        self.goods.iter().map(|it| (name(it.number), format!("{} {currency}", decimal(self.true_cents(it))))).collect()
    }

    pub(super) fn file(&self) -> String {
        let rows: Vec<_> = self.goods.iter().enumerate().map(|(place, it)| self.row(place, it, it.cents)).collect();
        let table = self.table(&rows);
        match self.format {
            Format::Text | Format::WithoutHeadings => table,
            Format::WithoutLastLineEnd => table.trim_end().to_owned(),
            Format::NamedSheet if self.mishap == Some(Mishap::NextSheet) => {
                let rows = self.goods.iter().enumerate().map(|(place, it)| self.row(place, it, self.true_cents(it)));
                workbook(&[("May", &table), ("June", &self.table(&rows.collect::<Vec<_>>()))])
            }
            Format::NamedSheet => workbook(&[("Cover", "Acme tools"), ("May", &table)]),
            Format::AllSheets => {
                let (house, garden) = rows.split_at(rows.len() / 2);
                workbook(&[("House", &self.table(house)), ("Garden", &self.table(garden))])
            }
        }
    }

    fn can_have(&self, mishap: Mishap) -> bool {
        match mishap {
            Mishap::NumberedAnew => self.numbering == Numbering::Positions,
            Mishap::LostZeros => self.numbering == Numbering::Padded,
            Mishap::NextYearsColumn | Mishap::SaleColumn => self.format != Format::WithoutHeadings,
            Mishap::InsertedColumn => self.format == Format::WithoutHeadings,
            Mishap::NextSheet => self.format == Format::NamedSheet,
            Mishap::Dollars | Mishap::Gross | Mishap::Cents | Mishap::CutOff => true,
        }
    }

    fn add_article(&mut self, place: usize) {
        self.goods.insert(place, Article { number: self.next_number, cents: self.random.random_range(100..30_000) });
        self.next_number += 1;
    }

    fn true_cents(&self, Article { number, cents }: &Article) -> u64 {
        match self.mishap {
            Some(Mishap::NextYearsColumn | Mishap::NextSheet) => cents * 105 / 100,
            Some(Mishap::SaleColumn) if number % 5 == 0 => cents * 80 / 100,
            _ => *cents,
        }
    }

    fn table(&self, rows: &[String]) -> String {
        let currency = if self.mishap == Some(Mishap::Dollars) { "USD" } else { "EUR" };
        let tax = if self.mishap == Some(Mishap::Gross) {
            self.say("gross", "inkl. MwSt.")
        } else {
            self.say("net", "zzgl. MwSt.")
        };
        let terms = format!("{} in {currency} {tax}", self.say("All prices", "Alle Preise"));
        let rival = match self.mishap {
            Some(Mishap::NextYearsColumn) => self.say(";Price 2027", ";Preis ab 01.01.2027"),
            Some(Mishap::SaleColumn) => self.say(";Special price", ";Aktionspreis"),
            _ => "",
        };
        let time = if self.has_export_time { self.say(";Generated", ";Stand") } else { "" };

        let mut lines = vec![format!(
            "{} {} {} 2026",
            self.say("Price list of", "Preisliste vom"),
            self.day,
            self.say("May", "Mai")
        )];
        lines.extend((!self.has_terms_below).then(|| terms.clone()));
        if self.format != Format::WithoutHeadings {
            lines
                .push(format!("{}{rival}{time}", self.say("Item No.;Description;Price", "Art.-Nr.;Bezeichnung;Preis")));
        }
        lines.extend_from_slice(rows);
        if self.has_keyless_row {
            let padding = ";".repeat(rows[0].matches(';').count() - 2);
            lines.insert(lines.len() - 2, format!(";Wrapping;{}{padding}", self.amount(250)));
        }
        lines.extend(self.has_terms_below.then_some(terms));
        lines.join("\n") + "\n"
    }

    fn row(&self, place: usize, article: &Article, cents: u64) -> String {
        let number = 37 * article.number + 700;
        let key = match self.numbering {
            Numbering::Codes => format!("K-{number}"),
            Numbering::Padded if self.mishap == Some(Mishap::LostZeros) => number.to_string(),
            Numbering::Padded => format!("{number:04}"),
            Numbering::Positions => (place + 1).to_string(),
        };
        let price = self.amount(cents);
        let prices = match self.mishap {
            Some(Mishap::SaleColumn) if self.true_cents(article) == cents => format!("{price};"),
            Some(Mishap::NextYearsColumn | Mishap::SaleColumn) => {
                format!("{price};{}", self.amount(self.true_cents(article)))
            }
            Some(Mishap::InsertedColumn) => format!("{};{price}", self.amount(cents * 3 / 2)),
            Some(Mishap::Gross) => self.amount(cents * 119 / 100),
            Some(Mishap::Cents) => cents.to_string(),
            _ => price,
        };
        let time = if self.has_export_time {
            format!(";2026-05-{:02} 06:00:{:02}", self.day, place / 10)
        } else {
            String::new()
        };
        format!("{key};{};{prices}{time}", name(article.number))
    }

    fn amount(&self, cents: u64) -> String {
        decimal(cents).replace('.', self.say(".", ","))
    }

    fn say(&self, english: &'static str, german: &'static str) -> &'static str {
        if self.is_german { german } else { english }
    }
}

fn decimal(cents: u64) -> String {
    format!("{}.{:02}", cents / 100, cents % 100)
}

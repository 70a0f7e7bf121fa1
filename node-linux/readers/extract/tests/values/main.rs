//! Reads text, numbers and money from small pages.

#![cfg(test)]

mod encoding;
mod locale;
mod money;
mod number;
mod text;

use std::time::Duration;

use scraper::{ElementRef, Html, Selector};
use symphony_extract::{
    html::{Deadline, parse},
    locale::{Locale, Settings},
    money::{Reading, from_matches},
};
use url::Url;

/// A page whose values have the class `v`.
struct Page {
    html: Html,
    url: Url,
    settings: Settings,
}

impl Page {
    fn new(markup: &str) -> Self {
        let html = parse(markup, Deadline::after(Duration::from_secs(3600))).unwrap();
        Self { html, url: "https://shop.example/".parse().unwrap(), settings: Settings::default() }
    }

    fn around(value: &str) -> Self {
        Self::new(&format!("<div class=v>{value}</div>"))
    }

    fn locale(&self) -> Locale<'_> {
        Locale::from_page(&self.html, &self.url, self.settings)
    }

    fn matches(&self) -> Vec<ElementRef<'_>> {
        self.html.select(&Selector::parse(".v").unwrap()).collect()
    }

    fn price(&self) -> String {
        show(&from_matches(self.matches().into_iter(), &self.locale()))
    }
}

fn show(reading: &Reading) -> String {
    let parts = [
        reading.price.as_ref().map(|it| format!("{} {}", it.amount, it.currency)),
        reading.old_price.as_ref().map(|it| format!("was {}", it.amount)),
        reading.doubt.map(|it| format!("{it:?}")),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(" ")
}

/// Fails with all inputs whose result is not the expected one.
fn compare(cases: &[(&str, &str)], read: impl Fn(&str) -> String) {
    let results = cases.iter().map(|&(input, expected)| (input, expected, read(input)));
    let wrong = results.filter(|(_, expected, found)| expected != found);
    let lines: String =
        wrong.map(|(input, expected, found)| format!("\n{input:?}: {found:?}, not {expected:?}")).collect();
    assert!(lines.is_empty(), "{lines}");
}

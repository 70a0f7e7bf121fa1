//! Lists the amounts of a page, each with a selector, so that a user can point at the price.

use scraper::{ElementRef, Html, Selector};
use symphony_extract::{
    html::{Deadline, Unreadable},
    locale::Locale,
    money::{self, is_crossed_out},
};
use symphony_model::{item::Money, preview::ShownAmount};
use url::Url;

use super::{amounts::VisibleAmount, outline::Part, page::Page};
use crate::{metadata::Metadata, page_urls::PageUrls};

/// Most amounts that are offered, and most that are tried for that.
const CHOICES_MAX: usize = 20;
const TRIED_MAX: usize = 60;

/// Ancestors whose names may tell an element from similar ones.
const ANCESTORS_MAX: usize = 6;

/// Classes of an element that are used.
const CLASSES_MAX: usize = 4;

/// Characters of the text before and after an amount.
const CONTEXT_LEN: usize = 40;

/// Returns the amounts that a selector can read, the nearest to the heading first.
pub fn shown_amounts(
    html: &Html,
    url: &Url,
    locale: &Locale<'_>,
    deadline: Deadline,
) -> Result<Vec<ShownAmount>, Unreadable> {
    let metadata = Metadata::new(html);
    let page = Page::new(html, &metadata, &PageUrls::new(url, &metadata), locale, deadline)?;
    let mut amounts: Vec<_> = page.amounts.iter().collect();
    amounts.sort_by_cached_key(|it| page.own.iter().position(|piece| *piece == it.piece).unwrap_or(usize::MAX));
    let mut choices = Vec::new();
    for amount in amounts.into_iter().take(TRIED_MAX) {
        deadline.check()?;
        choices.extend(choice(html, &page, amount, locale));
        if choices.len() == CHOICES_MAX {
            break;
        }
    }
    Ok(choices)
}

/// Returns none if a field with the selector would read anything but this amount.
fn choice(html: &Html, page: &Page<'_>, amount: &VisibleAmount, locale: &Locale<'_>) -> Option<ShownAmount> {
    let outline = &page.outline;
    let pieces = &amount.pieces;
    let holds_it = |part: &&Part<'_>| part.pieces.start <= pieces.start && pieces.end <= part.pieces.end;
    let element = outline.around(amount.piece).find(holds_it)?.element;
    let price =
        money::from_matches([element].into_iter(), locale).price.filter(|price| *price == amount.price.money)?;
    let is_only_match = |text: &String| {
        Selector::parse(text).is_ok_and(|selector| html.select(&selector).take(2).map(|it| it.id()).eq([element.id()]))
    };
    let (selector, is_positional) = match by_names(element).find(is_only_match) {
        Some(selector) => (selector, false),
        None => (by_position(element).find(is_only_match)?, true),
    };

    let before = outline.text(&(pieces.start.saturating_sub(1)..pieces.start));
    let before: String = before.chars().skip(before.chars().count().saturating_sub(CONTEXT_LEN)).collect();
    let after = outline.text(&(pieces.end..outline.pieces.len().min(pieces.end + 1)));
    let after: String = after.chars().take(CONTEXT_LEN).collect();
    Some(ShownAmount {
        price: Money { amount: price.amount, currency: price.currency.code().to_owned() },
        context: [before.trim(), outline.text(pieces).trim(), after.trim()].join(" ").trim().to_owned(),
        selector,
        is_positional,
        is_crossed_out: upwards(element).take(3).any(is_crossed_out),
    })
}

/// Returns selectors from the names of an element and of one ancestor, the nearest first.
fn by_names(element: ElementRef<'_>) -> impl Iterator<Item = String> {
    let own = names(element);
    let tag = element.value().name().to_owned();
    let inner = own.last().cloned().unwrap_or(tag);
    let outer = upwards(element).skip(1).take(ANCESTORS_MAX).flat_map(names);
    own.into_iter().chain(outer.map(move |outer| format!("{outer} {inner}")))
}

/// Returns paths to an element that count siblings, from ever farther ancestors. Each begins at one with a name.
fn by_position(element: ElementRef<'_>) -> impl Iterator<Item = String> {
    let mut path = String::new();
    let paths = upwards(element).zip(upwards(element).skip(1)).take(4 * ANCESTORS_MAX).map(move |(inner, outer)| {
        let tag = inner.value().name();
        let is_like = |other: &ElementRef<'_>| other.value().name() == tag;
        let place = 1 + inner.prev_siblings().filter_map(ElementRef::wrap).filter(is_like).count();
        path = format!(" > {tag}:nth-of-type({place}){path}");
        let anchor = names(outer).pop().or_else(|| (outer.value().name() == "body").then(|| "body".to_owned()));
        Some(format!("{}{path}", anchor?))
    });
    paths.flatten()
}

/// Returns the ways to name an element, the one with its classes last. Generated names are left out, because the next
/// version of the shop has others.
fn names(element: ElementRef<'_>) -> Vec<String> {
    let is_lasting = |name: &&str| {
        name.starts_with(|char: char| char.is_ascii_alphabetic())
            && name.chars().all(|char| char.is_ascii_alphabetic() || matches!(char, '-' | '_'))
    };
    let element = element.value();
    let mut names = Vec::from_iter(element.id().filter(is_lasting).map(|id| format!("#{id}")));
    for attribute in ["itemprop", "data-testid"] {
        names.extend(element.attr(attribute).filter(is_lasting).map(|value| format!("[{attribute}={value}]")));
    }
    let classes: Vec<_> = element.classes().filter(is_lasting).take(CLASSES_MAX).collect();
    names.extend((!classes.is_empty()).then(|| format!("{}.{}", element.name(), classes.join("."))));
    names
}

fn upwards(element: ElementRef<'_>) -> impl Iterator<Item = ElementRef<'_>> {
    std::iter::once(element).chain(element.ancestors().filter_map(ElementRef::wrap))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use symphony_extract::locale::Settings;

    fn choices(body: &str) -> Vec<(String, String, bool)> {
        let deadline = Deadline::after(Duration::from_secs(600));
        let url = Url::parse("https://a.example/p").unwrap();
        let html = symphony_extract::html::parse(body, deadline).unwrap();
        let amounts =
            shown_amounts(&html, &url, &Locale::from_page(&html, &url, Settings::default()), deadline).unwrap();
        amounts.into_iter().map(|it| (it.price.amount, it.selector, it.is_positional)).collect()
    }

    #[test]
    fn each_amount_gets_a_selector_that_matches_it_alone() {
        let found = choices(
            r#"<h1>Lamp</h1><div class="buy"><span class="price css-1x9">€49<sup>95</sup></span></div>
            <p id="member">€44.00</p><div class="delivery"><span class="price">€4.90</span></div>
            <ul class="tiers"><li>€42.00</li><li>€40.00</li></ul>"#,
        );
        let expected = [
            ("49.95", "div.buy span.price", false),
            ("44.00", "#member", false),
            ("4.90", "div.delivery span.price", false),
            ("42.00", "ul.tiers > li:nth-of-type(1)", true),
            ("40.00", "ul.tiers > li:nth-of-type(2)", true),
        ];
        for (amount, selector, is_positional) in expected {
            assert!(found.contains(&(amount.into(), selector.into(), is_positional)), "{amount}: {found:?}");
        }
    }

    #[test]
    fn an_amount_that_its_selector_would_not_read_is_not_offered() {
        let found = choices("<h1>Lamp</h1><p>€49.00<br>or for members<br>€44.00</p>");
        assert!(found.len() < 2, "{found:?}");
    }
}

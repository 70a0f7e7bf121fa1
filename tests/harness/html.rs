//! Reads pages and their forms as a browser without scripts does.

use scraper::{ElementRef, Selector};

/// Returns the elements below `parent` that match a CSS selector.
#[must_use]
pub fn select<'a>(parent: ElementRef<'a>, selector: &str) -> Vec<ElementRef<'a>> {
    parent.select(&Selector::parse(selector).unwrap()).collect()
}

/// Returns all text of an element.
#[must_use]
pub fn text(element: ElementRef<'_>) -> String {
    element.text().collect()
}

/// Returns the names and values that a form sends if the user changes nothing.
#[must_use]
pub fn default_entries(form: ElementRef<'_>) -> Vec<(String, String)> {
    select(form, "input, select, textarea").into_iter().filter_map(default_entry).collect()
}

fn default_entry(field: ElementRef<'_>) -> Option<(String, String)> {
    let value = match (field.value().name(), field.attr("type")) {
        ("textarea", _) => text(field),
        ("select", _) => {
            let option = *[select(field, "[selected]"), select(field, "option")].concat().first()?;
            option.attr("value").map_or_else(|| text(option), str::to_owned)
        }
        (_, Some("checkbox" | "radio")) if field.attr("checked").is_none() => return None,
        _ => field.attr("value").unwrap_or_default().to_owned(),
    };
    Some((field.attr("name")?.to_owned(), value))
}

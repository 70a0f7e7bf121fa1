//! The parts that all lists have: filters, links to further pages, and links to exports.

use maud::{Markup, html};
use serde::Deserialize;
use symphony_routes::export::ExportFormat;
use url::form_urlencoded::Serializer;

use super::overview::MANY_SITES;
use crate::application::Navigation;

/// The query of a list that has only pages.
#[derive(Deserialize)]
pub(crate) struct Cursor {
    pub(crate) cursor: Option<String>,
}

/// Returns a path with a query.
pub fn url<'a>(path: &str, parameters: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    let query = Serializer::new(String::new()).extend_pairs(parameters).finish();
    if query.is_empty() { path.to_owned() } else { format!("{path}?{query}") }
}

/// Returns the choice of a site, if there is one to make. With very many sites, it is a text input instead of a list.
pub(crate) fn site_field(sites: &[String], chosen: Option<&String>) -> Markup {
    html! {
        @if sites.len() > MANY_SITES {
            div.field {
                label for="site" { "Site" }
                input #site type="text" name="site" value=[chosen] placeholder="All sites";
            }
        } @else if sites.len() > 1 || chosen.is_some() {
            div.field {
                label for="site" { "Site" }
                select #site name="site" {
                    option value="" { "All sites" }
                    @for site in sites.iter().chain(chosen.filter(|site| !sites.contains(site))) {
                        option value=(site) selected[chosen == Some(site)] { (site) }
                    }
                }
            }
        }
    }
}

/// Returns the active filters. Each is a text, and the URL of the list without this filter.
pub(crate) fn chips(chips: &[(String, String)]) -> Markup {
    html! {
        @if !chips.is_empty() {
            ul.chips aria-label="Filters" {
                @for (text, remove) in chips {
                    li { a href=(remove) { span.text { (text) } span.lift aria-label="Remove" { "×" } } }
                }
            }
        }
    }
}

/// Returns the links that export all pages of a list.
pub fn exports(list: &str, parameters: &[(&str, &str)]) -> Markup {
    html! {
        p.exports {
            "Export this list:"
            @for format in ExportFormat::ALL {
                @let path = format!("/app/export/{list}.{}", format.extension());
                " " a href=(url(&path, parameters.iter().copied())) rel="nofollow" { (format.label()) }
            }
        }
    }
}

/// Returns the form that exports the history of an `item` or a `site` for a period.
pub(crate) fn history_export(kind: &str, name: &str) -> Markup {
    html! {
        details.history-export {
            summary { "Export the history as a table" }
            form.search action="/app/export/history.csv" method="get" {
                input type="hidden" name=(kind) value=(name);
                div.field { label for="since" { "First day (UTC)" } input #since type="date" name="since"; }
                div.field { label for="until" { "Last day (UTC)" } input #until type="date" name="until"; }
                @for format in ExportFormat::ALL {
                    button.quiet formaction={ "/app/export/history." (format.extension()) } { (format.label()) }
                }
            }
        }
    }
}

/// Returns the links to the first and the next page.
pub fn pages(path: &str, parameters: &[(&str, &str)], is_first: bool, next: Option<&str>) -> Markup {
    let at = |cursor| url(path, parameters.iter().copied().chain(cursor));
    html! {
        nav.pages aria-label="Pages" {
            @if !is_first { a.button.quiet href=(at(None)) { "← First page" } }
            @if let Some(next) = next {
                a.button rel="next" href=(at(Some(("cursor", next)))) { "Next page →" }
            } @else {
                p.muted { "End of the list" }
            }
        }
    }
}

/// Returns none for an empty input of a form.
pub fn filled(text: Option<String>) -> Option<String> {
    text.filter(|text| !text.trim().is_empty())
}

/// Returns the button that leads to the application's page for a new site, if there is an application.
pub(crate) fn add_button(navigation: Option<&Navigation>) -> Markup {
    html! { @if let Some(Navigation { add, .. }) = navigation { a.button href=(add.path) { (add.label) } } }
}

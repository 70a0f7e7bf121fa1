//! The page `/app/sites/{name}` of one site, and the form that edits it.

use axum::{
    extract::{Path, Query},
    response::{IntoResponse as _, Response},
};
use maud::{Markup, html};
use serde_json::json;
use symphony_adapters::http::Problem;
use symphony_model::{
    definition::{Kind, SettingsRequest, SiteTable, State},
    listing::ItemSelection,
};
use symphony_routes::problem::read_failed;

use super::site_card;
pub use super::site_card::url;
use crate::ui::{
    account::settings,
    forms::{
        actions::{self, Action, Done},
        form::{self, Control, FormData, INTERVALS, Input},
        operator::{Operator, Submitted},
    },
    frame::{layout::Section, response::Page},
    stored_items::{items, record_table},
    widgets::{list, rule_summary, time, value},
};

/// Items on the page.
const ITEMS_SHOWN: Option<u32> = Some(10);

/// Time after a check or a change for which the page waits for the run, in milliseconds.
const WAIT_MAX_MS: i64 = 120_000;

const INPUTS: [Input; 8] = [
    Input::new("start", "Addresses", Control::Lines, "One on each line."),
    Input::new("name", "Name", Control::Text, "Letters, digits, `.`, `_` and `-`. The items keep their history."),
    Input::new("every", "How often", Control::Choice(INTERVALS), ""),
    Input::new("tags", "Tags", Control::Words, "With commas between them."),
    Input::new(
        "currency",
        "Currency",
        Control::Text,
        "Only for prices whose page does not make it clear, such as CAD.",
    ),
    Input::new(
        "products_only",
        "Each address is one product",
        Control::Checkbox,
        "Otherwise an address without a product leads to the whole shop.",
    ),
    Input::new(
        "browser",
        "Read the pages with a browser",
        Control::Checkbox,
        "For shops that need JavaScript. The server must have Chromium.",
    ),
    Input::new(
        "reports",
        "Write reports",
        Control::Checkbox,
        "After each run with changes, all items go to the FTP server as JSON and CSV, and appear under Files.",
    ),
];

fn breadcrumb(name: &str) -> Markup {
    html! { nav.path aria-label="Breadcrumb" { a href="/app/sites" { "Sites" } " / " a href=(url(name)) { (name) } } }
}

/// `GET /app/sites/{name}`. It loads itself again while a run is expected or under way.
pub(crate) async fn page(operator: Operator, Path(name): Path<String>, Query(done): Query<Done>) -> Page {
    match Box::pin(content(&operator, &name, &done)).await {
        Ok((main, reloads)) => Page { reloads, ..operator.page(Section::Sites, &name, main, None).await },
        Err(problem) => operator.failure(&problem).await,
    }
}

async fn content(operator: &Operator, name: &str, done: &Done) -> Result<(Markup, bool), Problem> {
    let site = operator.definition(Kind::Site, name).await?;
    let web = &operator.console.web;
    let now_ms = time::now_ms();
    let selection = ItemSelection { site: Some(name.to_owned()), ..items::present() };
    let found = tokio::try_join!(web.database.items(&selection, None, ITEMS_SHOWN), web.definitions.current());
    let (items, defined) = found.map_err(|error| read_failed(&error))?;
    // A version is the time of the last change.
    let asked_at_ms = done.since_ms.unwrap_or_default().max(site.version.try_into().unwrap_or_default());
    let is_served = site.last_run.as_ref().is_some_and(|run| run.finished_at_ms >= asked_at_ms);
    let is_expected = !is_served && now_ms < asked_at_ms.saturating_add(WAIT_MAX_MS);
    let reloads = site.state == State::Active && (is_expected || site.running_since_ms.is_some());
    let is_own = site.declared_by.is_empty() && site.state != State::Undefined;
    let table = SiteTable::from(&site.settings);
    let edit = html! { @if is_own { a.button.small href={ (url(name)) "/edit" } { "Edit" } } };
    let links = web.application.site_buttons(&site, defined.is_managed(name), edit);
    let rules: Vec<_> = defined.rules_of(name).collect();
    let main = html! {
        nav.path aria-label="Breadcrumb" { a href="/app/sites" { "Sites" } }
        div.heading { h1 { (name) } }
        @if reloads || done.since_ms.is_none() { (done.notice()) }
        (actions::toolbar(&operator.csrf, &url(name), &site, &links))
        ul.sites { (site_card::card(&site, site_card::Place::Alone, now_ms)) }
        @if !items.rows.is_empty() {
            section.part {
                h2 { "Items" }
                @if record_table::suits(&items.rows) { (record_table::stored(&items.rows, now_ms)) } @else { (items::table(&items.rows, false, now_ms)) }
            }
        }
        section.part {
            h2 { "Alerts" }
            @for rule in &rules { p { (rule_summary::link(rule)) } }
            @if rules.is_empty() { p.muted { "No rule is for this site alone." } } @else { (settings::missing_mail_server(operator).await) }
            p.action { a.button.small href=(list::url("/app/rule", [("site", name)])) { "Add a rule" } }
        }
        @if let Some(start) = &table.start { section.part { h2 { "Addresses" } (value::full(&json!(start))) } }
    };
    Ok((main, reloads))
}

/// `GET /app/sites/{name}/edit`.
pub(crate) async fn edit(operator: Operator, Path(name): Path<String>) -> Page {
    match operator.definition(Kind::Site, &name).await {
        Ok(site) => {
            let mut data = FormData::from_settings(&site.settings, &INPUTS);
            data.set("version", site.version.to_string());
            show_form(&operator, &name, &data, None).await
        }
        Err(problem) => operator.failure(&problem).await,
    }
}

/// `POST /app/sites/{name}/edit`.
pub(crate) async fn save(Path(name): Path<String>, Submitted(operator, data): Submitted) -> Response {
    let saved = async {
        let before = operator.definition(Kind::Site, &name).await?;
        let request = SettingsRequest(data.apply_to(&before.settings, &INPUTS));
        operator.save(Kind::Site, &name, Some(data.get("version")), &request).await
    };
    match saved.await {
        Ok(site) => Action::Save.redirect(&url(&site.name)),
        Err(problem) => show_form(&operator, &name, &data, Some(&problem)).await.into_response(),
    }
}

async fn show_form(operator: &Operator, name: &str, data: &FormData, refusal: Option<&Problem>) -> Page {
    let main = html! {
        (breadcrumb(name))
        div.heading { h1 { "Edit the site" } }
        (form::refusal(refusal, &INPUTS))
        form.card.panel method="post" action={ (url(name)) "/edit" } {
            (operator.csrf)
            (data.hidden(&["version"]))
            (form::inputs(&INPUTS, data))
            p.hint { (value::prose("Other keys, such as selectors and headers, stay as they are. `symphony site edit` changes them.")) }
            div.toolbar { button { "Save" } a.button.quiet href=(url(name)) { "Cancel" } }
        }
    };
    operator.page(Section::Sites, "Edit the site", main, refusal).await
}

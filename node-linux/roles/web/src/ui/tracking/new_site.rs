//! The page `/app/site`: adds a site that is read by selectors, after a preview.

use axum::{
    Extension,
    extract::Query,
    response::{IntoResponse as _, Response},
};
use maud::{Markup, html};
use serde_json::{Map, Value, json};
use symphony_adapters::http::Problem;
use symphony_config::Mistake;
use symphony_model::{
    definition::{Kind, SettingsRequest, SiteTable},
    preview::SitePreview,
};

use super::site;
use crate::ui::{
    forms::{
        actions::Action,
        background::Jobs,
        form::{self, Control, FormData, INTERVALS, Input},
        operator::{Operator, Submitted},
    },
    frame::{layout::Section, response::Page},
    stored_items::record_table,
    widgets::{list, value},
};

pub(crate) const PATH: &str = "/app/site";

const TITLE: &str = "Add a site with selectors";

const FIELDS: Input = Input::new(
    "fields",
    "Fields",
    Control::Lines,
    "On each line a name and a CSS selector, such as `deadline = .due`. A type may follow the name: `value money = .sum`.",
);

const INPUTS: [Input; 9] = [
    Input::new("start", "Addresses", Control::Lines, "One on each line."),
    Input::new("name", "Name", Control::Text, "Letters, digits, `.`, `_` and `-`."),
    Input::new(
        "item",
        "Selector of an item",
        Control::Text,
        "Such as `article.tender`. Without it, each page is one item.",
    ),
    Input::new("next", "Selector of the next page", Control::Text, "Such as `a[rel=next]`."),
    Input::new("follow", "Links to follow", Control::Text, "A regular expression, such as `/tenders/`."),
    FIELDS,
    Input::new("key", "Field that identifies an item", Control::Text, "A page with several items needs it."),
    Input::new("title", "Field with the title", Control::Text, ""),
    Input::new("every", "How often", Control::Choice(INTERVALS), ""),
];

/// Returns the URL of the form, with an address filled in.
pub fn url(start: &str) -> String {
    list::url(PATH, [("start", start)])
}

/// `GET /app/site`.
pub(crate) async fn page(operator: Operator, Query(query): Query<Vec<(String, String)>>) -> Page {
    let mut data = FormData(query.into_iter().filter(|(key, _)| key == "start").collect());
    data.set("every", "1h");
    show(&operator, &data, Ok(html! {})).await
}

/// `POST /app/site`.
pub(crate) async fn submit(Extension(jobs): Extension<Jobs>, Submitted(operator, data): Submitted) -> Response {
    let settings = match settings(&data) {
        Ok(settings) => settings,
        Err(mistake) => return show(&operator, &data, Err(mistake.into())).await.into_response(),
    };
    if data.get("action") == "save" {
        return match operator.save(Kind::Site, data.get("name"), None, &SettingsRequest(settings)).await {
            Ok(site) => Action::Save.redirect(&site::url(&site.name)),
            Err(problem) => show(&operator, &data, Err(problem)).await.into_response(),
        };
    }

    let back = url(data.get("start"));
    let preview = jobs.respond(&operator, &back, async move |previewer| {
        let preview = previewer.read(&SiteTable::from(&Value::Object(settings))).await;
        show(&previewer.operator, &data, preview.map(|preview| findings(&preview))).await.into_response()
    });
    preview.await
}

fn settings(data: &FormData) -> Result<Map<String, Value>, Mistake> {
    let mut fields = Map::new();
    for line in data.get(FIELDS.key).lines().filter(|line| !line.trim().is_empty()) {
        let (head, selector) = line.split_once('=').unwrap_or_default();
        let selector = selector.trim();
        let (name, field) = match head.split_whitespace().collect::<Vec<_>>()[..] {
            [name] => (name, json!({"selector": selector})),
            [name, kind] => (name, json!({"selector": selector, "type": kind})),
            _ => {
                return Err(Mistake::new(
                    FIELDS.key,
                    format!("expected `NAME = SELECTOR`, but found “{}”", line.trim()),
                ));
            }
        };
        if fields.insert(name.to_owned(), field).is_some() {
            return Err(Mistake::new(FIELDS.key, format!("two fields have the name “{name}”")));
        }
    }
    if fields.is_empty() {
        return Err(Mistake::new(FIELDS.key, "name at least one"));
    }

    let mut settings = data.apply_to(&Value::Null, &INPUTS);
    settings.insert(FIELDS.key.to_owned(), fields.into());
    Ok(settings)
}

fn findings(SitePreview { items, warnings, failure, .. }: &SitePreview) -> Markup {
    let sentence = |text: &str| value::prose(&format!("{}.", value::capitalized(text).trim_end_matches('.')));
    html! {
        section #preview {
            @match failure {
                Some(failure) => p.banner.bad role="alert" { (sentence(failure)) },
                None => (form::success("These are the first items. Nothing is saved yet.")),
            }
            @if !items.is_empty() { (record_table::preview(items)) }
            @for warning in warnings { p.remark { (sentence(warning)) } }
        }
    }
}

async fn show(operator: &Operator, data: &FormData, outcome: Result<Markup, Problem>) -> Page {
    let main = html! {
        nav.path aria-label="Breadcrumb" { a href="/app/sites" { "Sites" } }
        div.heading { h1 { (TITLE) } p.muted { "For pages that are no shop, such as tenders or notices." } }
        @match &outcome { Ok(preview) => (preview), Err(problem) => (form::refusal(Some(problem), &INPUTS)) }
        form.card.panel method="post" action=(PATH) {
            (operator.csrf)
            (form::inputs(&INPUTS, data))
            div.toolbar {
                button name="action" value="preview" { "Preview" }
                button.quiet name="action" value="save" { "Save" }
            }
        }
    };
    operator.page(Section::Sites, TITLE, main, outcome.as_ref().err()).await
}

//! The page `/app/rules`, and the form that creates, edits and tries a rule.

use axum::{
    extract::{Path, Query},
    http::Method,
    response::{IntoResponse as _, Response},
};
use maud::{Markup, html};
use serde_json::Value;
use symphony_adapters::http::Problem;
use symphony_model::{
    alert::destination,
    definition::{DefinitionView, Kind, SettingsRequest, State},
    secret::PLACEHOLDER,
};
use symphony_notify::many;
use symphony_routes::previews::SampleRequest;

use crate::{
    api::previews::RuleTrial,
    ui::{
        forms::{
            actions::{self, Action, Done},
            form::{self, Control, FormData, Input},
            operator::{Operator, Submitted},
        },
        frame::{layout::Section, response::Page},
        stored_items::changes,
        tracking::money_inputs,
        widgets::{
            list::{self, Cursor},
            rule_summary::{details, events, url},
            time,
        },
    },
};

const NAME: [Input; 1] = [Input::new("name", "Name", Control::Text, "")];

/// The events that need prices or stock, besides those of `cheaper`.
const OFFER_EVENTS: [Input; 4] = [
    Input::new("price_rose", "The price rises by at least", Control::Text, "In percent. With 0, any rise counts."),
    Input::new(
        "cheaper_than",
        "Another site undercuts",
        Control::Text,
        "The name of a site or list. Products match as on the page Compare.",
    ),
    Input::new("back_in_stock", "An item is back in stock", Control::Checkbox, ""),
    Input::new("out_of_stock", "An item runs out of stock", Control::Checkbox, ""),
];

const EVENTS: [Input; 5] = [
    Input::new(
        "changed",
        "One of these fields changes",
        Control::Words,
        "Such as `title, payment.state`, or `*` for all.",
    ),
    Input::new(
        "limits",
        "A number crosses a limit",
        Control::Lines,
        "One on each line, such as `temperature above 30` or `battery.volts below 3.1`.",
    ),
    Input::new("silent", "An item or a feed sends nothing for", Control::Text, "Such as `2h` or `26h`."),
    Input::new("new", "An item is new", Control::Checkbox, ""),
    Input::new("gone", "An item leaves its site", Control::Checkbox, ""),
];

const CHOICES: [Input; 4] = [
    Input::new("site", "Site or list", Control::Text, "Its name; empty for all."),
    Input::new("text", "Words", Control::Text, "The title or the fields must have all of them."),
    Input::new("field", "Field", Control::Text, "Such as `brand`."),
    Input::new("value", "Value of that field", Control::Text, ""),
];

const CHANNELS: Input = Input::new(
    "notify",
    "Channels",
    Control::Lines,
    "A URL on each line, such as `ntfy://TOPIC` or `tgram://BOT_TOKEN/CHAT_ID`. It is hidden once it is saved.",
);

const HEADERS: Input = Input::new(
    "headers",
    "Headers for the webhook",
    Control::Pairs,
    "One on each line, such as `Authorization: Bearer TOKEN`. The values are hidden once they are saved.",
);

const RECIPIENTS: [Input; 5] = [
    Input::new(
        "to",
        "Mail addresses",
        Control::Words,
        "Without any recipient here, those of the page Settings get the alerts.",
    ),
    Input::new("webhook", "Or a webhook", Control::Secret, "A URL that gets the alerts as JSON."),
    HEADERS,
    Input::new(
        "digest",
        "Collect alerts",
        Control::Choice(&[("", "No, send them at once"), ("1h", "For an hour"), ("1day", "For a day")]),
        "",
    ),
    CHANNELS,
];

fn all_inputs() -> Vec<Input> {
    [&NAME[..], &money_inputs::INPUTS, &OFFER_EVENTS, &EVENTS, &CHOICES, &RECIPIENTS].concat()
}

/// `GET /app/rules`.
pub(crate) async fn page(
    operator: Operator,
    Query(Cursor { cursor }): Query<Cursor>,
    Query(done): Query<Done>,
) -> Page {
    let rules = match operator.definitions(Kind::Rule, cursor.as_deref()).await {
        Ok(rules) => rules,
        Err(problem) => return operator.failure(&problem).await,
    };
    let cards = html! {
        ul.sites {
            @for rule in &rules.rows {
                li.card.plain {
                    header {
                        h2 { (actions::checkbox(rule)) a href=(url(&rule.name)) { (rule.name) } }
                        @if rule.state == State::Paused { span.badge { "paused" } }
                    }
                    p.finding { (events(&rule.settings)) " " span.muted { (details(&rule.settings)) } }
                }
            }
        }
    };
    let main = html! {
        div.heading { h1 { "Rules" } a.button href="/app/rule" { "New rule" } }
        (done.notice())
        @if rules.rows.is_empty() {
            div.notice { h2 { "No rules yet" } p { "A rule says which changes are worth an alert, such as a new item, or a number that crosses a limit." } }
        } @else {
            (actions::list_form(&operator.csrf, "/app/rules", Kind::Rule, &cards))
        }
        @if cursor.is_some() || rules.next.is_some() { (list::pages("/app/rules", &[], cursor.is_none(), rules.next.as_deref())) }
    };
    operator.page(Section::Rules, "Rules", main, None).await
}

/// `GET /app/rule`: the form of a new rule. The query may name its site.
pub(crate) async fn new(operator: Operator, Query(query): Query<Vec<(String, String)>>) -> Page {
    let data = FormData(query.into_iter().filter(|(key, _)| key == "site").collect());
    show(&operator, &data, None, Ok(html! {})).await
}

/// `GET /app/rules/{name}`.
pub(crate) async fn edit(operator: Operator, Path(name): Path<String>, Query(done): Query<Done>) -> Page {
    match operator.definition(Kind::Rule, &name).await {
        Ok(rule) => show(&operator, &form_data(&rule), Some(&rule), Ok(done.notice())).await,
        Err(problem) => operator.failure(&problem).await,
    }
}

fn form_data(rule: &DefinitionView) -> FormData {
    let mut data = FormData::from_settings(&rule.settings, &all_inputs());
    money_inputs::fold_any_fall(&mut data);
    data.set("saved_as", &rule.name);
    data.set("version", rule.version.to_string());
    data
}

/// `POST /app/rule`.
pub(crate) async fn submit(Submitted(operator, mut data): Submitted) -> Response {
    let action = data.get("action").to_owned();
    let mut stored = None;
    // The outcome is a notice to show above the form, or none if the rule was only saved.
    let outcome = async {
        if let Some(name) = data.filled("saved_as") {
            stored = Some(operator.definition(Kind::Rule, name).await?);
        }
        let before = stored.as_ref().map_or(&Value::Null, |rule| &rule.settings);
        let request = SettingsRequest(money_inputs::unfold_any_fall(&data, before).apply_to(before, &all_inputs()));
        if action == "try" {
            return Ok(Some(trial(&operator.send(Method::POST, "/v1/previews/rule", &request).await?)));
        }
        // The rule of a file can only be tried and tested.
        if action != "test" || stored.as_ref().is_none_or(|rule| rule.declared_by.is_empty()) {
            let name = data.filled("saved_as").unwrap_or(data.get("name"));
            data = form_data(stored.insert(operator.save(Kind::Rule, name, data.filled("version"), &request).await?));
        }
        if action != "test" {
            return Ok(None);
        }
        let sample = SampleRequest { rule: Some(data.get("saved_as").to_owned()), channel: None };
        let outcome = operator.send_sample(sample).await.map_err(form::saved_but_not_sent)?;
        Ok(Some(form::success(&format!("Saved. A test was {outcome}."))))
    };
    match Box::pin(outcome).await.transpose() {
        None => Action::Save.redirect("/app/rules"),
        Some(outcome) => {
            // A URL that is not saved must be typed again, because no page shows a token.
            let hide =
                |url: &str| if url.contains(PLACEHOLDER) { url.to_owned() } else { destination::hidden(url, None) };
            data.set(CHANNELS.key, data.get(CHANNELS.key).split_whitespace().map(hide).collect::<Vec<_>>().join("\n"));
            show(&operator, &data, stored.as_ref(), outcome).await.into_response()
        }
    }
}

fn trial(RuleTrial { tried, reported, changes }: &RuleTrial) -> Markup {
    html! {
        section #trial {
            (form::success(&format!("It would have reported {reported} of the latest {}. Nothing is saved yet.", many(*tried as u64, "change"))))
            @if !changes.is_empty() { (changes::table(changes, true, true, time::now_ms())) }
        }
    }
}

async fn show(
    operator: &Operator,
    data: &FormData,
    stored: Option<&DefinitionView>,
    outcome: Result<Markup, Problem>,
) -> Page {
    let title = stored.map_or("New rule", |rule| &rule.name);
    let has_prices = operator.console.frames.read(Section::Rules).await.has_prices;
    let of_offers = money_inputs::shown(data).chain(OFFER_EVENTS).filter(|input| has_prices || data.has(input.key));
    let conditions: Vec<_> = of_offers.chain(EVENTS).collect();
    let is_own = stored.is_none_or(|rule| rule.declared_by.is_empty());
    let main = html! {
        nav.path aria-label="Breadcrumb" { a href="/app/rules" { "Rules" } }
        div.heading { h1 { (title) } @if stored.is_some_and(|rule| rule.state == State::Paused) { span.badge.plain { "paused" } } }
        @match &outcome { Ok(notice) => (notice), Err(problem) => (form::refusal(Some(problem), &all_inputs())) }
        @if let Some(rule) = stored { (actions::toolbar(&operator.csrf, &url(&rule.name), rule, &html! {})) }
        form.card.panel method="post" action="/app/rule" {
            (operator.csrf)
            (data.hidden(&["saved_as", "version"]))
            (form::inputs(&NAME, data))
            fieldset { legend { "Tell me when…" } (form::inputs(&conditions, data)) }
            fieldset { legend { "Only for these items" } (form::inputs(&CHOICES, data)) }
            fieldset { legend { "Send to" } (form::inputs(&RECIPIENTS, data)) }
            div.toolbar {
                @if is_own { button name="action" value="save" { "Save" } }
                button.quiet name="action" value="try" { "Try it on recent changes" }
                button.quiet name="action" value="test" { @if is_own { "Save and send a test" } @else { "Send a test" } }
            }
        }
    };
    operator.page(Section::Rules, title, main, outcome.as_ref().err()).await
}

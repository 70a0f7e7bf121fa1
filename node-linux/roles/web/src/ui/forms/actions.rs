//! `POST /app/actions`: the buttons that check, pause, resume or remove sites, feeds and rules, also several at once.

use axum::{
    http::Method,
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use serde::{Deserialize, de::IgnoredAny};
use symphony_adapters::http::Problem;
use symphony_model::definition::{DefinitionView, Kind, State};

use super::{
    form::{self, FormData},
    next_page::own_page,
    operator::{Operator, Submitted, definition_path},
};
use crate::ui::{
    frame::layout::Section,
    widgets::{list, time},
};

/// Most definitions in one request. A page lists no more.
const CHOSEN_MAX: usize = 200;

/// What a button does.
#[derive(Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Action {
    Check,
    Pause,
    Resume,
    Remove,
    Save,
}

/// The query of the page that follows an action.
#[derive(Default, Deserialize)]
pub(crate) struct Done {
    done: Option<Action>,
    /// When a check was asked for.
    pub(crate) since_ms: Option<i64>,
}

impl Action {
    /// Returns the word in forms and paths.
    fn name(self) -> &'static str {
        match self {
            Self::Check => "check",
            Self::Pause => "pause",
            Self::Resume => "resume",
            Self::Remove => "remove",
            Self::Save => "save",
        }
    }

    /// Returns the label of the button.
    fn label(self) -> &'static str {
        match self {
            Self::Check => "Check now",
            Self::Pause => "Pause",
            Self::Resume => "Resume",
            Self::Remove => "Remove",
            Self::Save => "Save",
        }
    }

    /// Returns the notice on the next page.
    fn notice(self) -> &'static str {
        match self {
            Self::Check => "A run begins in a moment.",
            Self::Pause => "Paused.",
            Self::Resume => "Resumed.",
            Self::Remove => "Removed.",
            Self::Save => "Saved.",
        }
    }

    /// Returns the redirect to a page that reports the action.
    pub(crate) fn redirect(self, page: &str) -> Response {
        let since = if self == Self::Check { format!("&since_ms={}", time::now_ms()) } else { String::new() };
        let separator = if page.contains('?') { '&' } else { '?' };
        Redirect::to(&format!("{page}{separator}done={}{since}", self.name())).into_response()
    }
}

impl Done {
    pub(crate) fn notice(&self) -> Markup {
        html! { @if let Some(action) = self.done { (form::success(action.notice())) } }
    }
}

/// Returns a form around a list whose entries have a [`checkbox`]. It leads `back` to its page.
pub(crate) fn list_form(csrf: &Markup, back: &str, kind: Kind, list: &Markup) -> Markup {
    let actions = [Action::Check, Action::Pause, Action::Resume, Action::Remove];
    html! {
        form method="post" action="/app/actions" {
            (csrf)
            input type="hidden" name="back" value=(back);
            div.toolbar {
                span.muted { "With the chosen:" }
                @for action in actions.into_iter().filter(|action| kind == Kind::Site || *action != Action::Check) { (button(action)) }
            }
            (list)
        }
    }
}

/// Returns the checkbox that chooses a definition.
pub(crate) fn checkbox(definition: &DefinitionView) -> Markup {
    html! { input.choice type="checkbox" name=(definition.kind.name()) value=(definition.name) aria-label={ "Choose " (definition.name) }; }
}

/// Returns the buttons for one definition.
pub(crate) fn toolbar(csrf: &Markup, back: &str, definition: &DefinitionView, more: &Markup) -> Markup {
    html! {
        form.toolbar method="post" action="/app/actions" {
            (csrf)
            input type="hidden" name="back" value=(back);
            input type="hidden" name=(definition.kind.name()) value=(definition.name);
            @if definition.state == State::Active && definition.kind == Kind::Site { (button(Action::Check)) }
            @if definition.state == State::Active { (button(Action::Pause)) }
            @if definition.state == State::Paused { (button(Action::Resume)) }
            (more)
            @if definition.declared_by.is_empty() { (button(Action::Remove)) }
        }
        @if let Some(file) = definition.declared_by.first() {
            p.banner.plain { "It comes from the configuration file of " (file.label) ". Edit or remove it there, and restart." }
        }
    }
}

fn button(action: Action) -> Markup {
    html! { button.small name="action" value=(action.name()) { (action.label()) } }
}

pub(crate) async fn run(Submitted(operator, data): Submitted) -> Response {
    let back = own_page(data.filled("back"));
    let chosen = Kind::ALL.into_iter().flat_map(|kind| data.all(kind.name()).map(move |name| (kind, name)));
    let chosen: Vec<_> = chosen.take(CHOSEN_MAX).collect();
    let Ok(action) = Action::deserialize(serde_json::json!(data.get("action"))) else {
        return operator.failure(&Problem::bad_request("there is no such button")).await.into_response();
    };
    if action == Action::Remove && !data.has("confirmed") && !chosen.is_empty() {
        return operator
            .page(Section::Other, "Remove", question(&operator, &data, &chosen), None)
            .await
            .into_response();
    }
    let mut failures =
        Vec::from_iter(chosen.is_empty().then(|| Problem::unprocessable("tick at least one entry first")));
    for &(kind, name) in &chosen {
        let failure = Box::pin(execute(&operator, action, kind, name)).await.err();
        failures.extend(failure.map(|problem| {
            let detail = format!("“{name}”: {}", problem.detail.as_ref().unwrap_or(&problem.title));
            problem.with_detail(detail)
        }));
    }
    if let Some(first) = failures.first() {
        let main = html! {
            div.heading { h1 { "That did not work" @if failures.len() < chosen.len() { " for all" } } }
            @for problem in &failures { (form::refusal(Some(problem), &[])) }
            p { a.button href=(back) { "Back" } }
        };
        return operator.page(Section::Other, "That did not work", main, Some(first)).await.into_response();
    }
    // The page of a removed definition is gone, and its list is one step up.
    let list = back.rsplit_once('/').map(|(list, _)| list).filter(|list| action == Action::Remove && *list != "/app");
    action.redirect(list.unwrap_or(back))
}

async fn execute(operator: &Operator, action: Action, kind: Kind, name: &str) -> Result<(), Problem> {
    let path = definition_path(kind, name);
    match action {
        Action::Check if kind != Kind::Site => Err(Problem::unprocessable("only a site can be checked")),
        Action::Remove => {
            let rule = own_rule(operator, kind, name).await;
            operator.request::<IgnoredAny>(Method::DELETE, &path).await?;
            if let Some(rule) = rule {
                operator.request::<IgnoredAny>(Method::DELETE, &definition_path(Kind::Rule, &rule)).await?;
            }
            Ok(())
        }
        _ => operator.request::<IgnoredAny>(Method::POST, &format!("{path}/{}", action.name())).await.map(drop),
    }
}

/// Returns the name of the rule that a site owns.
async fn own_rule(operator: &Operator, kind: Kind, name: &str) -> Option<String> {
    let (Kind::Site, Ok(defined)) = (kind, operator.console.web.definitions.current().await) else { return None };
    defined.own_rule(name).map(|rule| rule.name.clone())
}

fn question(operator: &Operator, data: &FormData, chosen: &[(Kind, &str)]) -> Markup {
    html! {
        div.heading { h1 { "Remove" } }
        form.card.panel method="post" action="/app/actions" {
            (operator.csrf)
            (data.hidden(&["back"]))
            input type="hidden" name="confirmed" value="true";
            ul { @for (kind, name) in chosen { li { (name) input type="hidden" name=(kind.name()) value=(name); } } }
            @if chosen.iter().any(|(kind, _)| kind.has_items()) {
                p {
                    "The items are no longer tracked, and the alert that was added with a site goes too. Their history "
                    "stays: " a href=(list::url("/app/", [("gone", "true")])) { "see it under gone items" } "."
                }
            }
            div.toolbar {
                button name="action" value="remove" { "Remove" }
                a.button.quiet href=(own_page(data.filled("back"))) { "Cancel" }
            }
        }
    }
}

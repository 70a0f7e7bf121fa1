//! The page `/app/settings`: channels, the mail server, the time zone, the tokens of programs, and the password.

use axum::{
    http::Method,
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use serde_json::{Value, json};
use symphony_adapters::http::Problem;
use symphony_model::{
    api::TokenScope,
    pipeline::{StageName, StageState},
};
use symphony_notify::{
    encoded,
    preferences::{General, MailServer},
};

use super::{channels, mail};
use crate::{
    api::settings::{NewToken, PasswordRequest, TokenView},
    ui::{
        forms::{
            form::{self, Control, FormData, Input},
            operator::{Operator, Submitted},
        },
        frame::{layout::Section, response::Page},
        widgets::time,
    },
};

const CATCHER_NOTE: &str = "With Docker Compose, a local mailbox catches all mails by default, and delivers none.";

const GENERAL_PATH: &str = "/v1/settings/general";

const GENERAL: [Input; 2] = [
    Input::new("time_zone", "Time zone", Control::Text, ""),
    Input::new(
        "public_url",
        "Address of these pages",
        Control::Text,
        "For the links in mails, unless `web.public_url` is set.",
    ),
];

const SCOPES: &[(&str, &str)] =
    &[("read", "Only read"), ("send", "Only send items"), ("all", "Read and change everything")];

const TOKEN: [Input; 2] = [
    Input::new("name", "Name of a new token", Control::Text, ""),
    Input::new("scope", "What it may do", Control::Choice(SCOPES), ""),
];

const PASSWORD: [Input; 2] = [
    Input::new("current", "Present password", Control::Secret, ""),
    Input::new("new", "New password", Control::Secret, ""),
];

/// The form that was sent, with the notice of its success or the reason of its refusal.
struct SentForm<'a> {
    part: Part,
    data: &'a FormData,
    outcome: Result<Markup, Problem>,
}

/// One of the forms on the page.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    Channels,
    Mail,
    General,
    Tokens,
    Password,
}

/// Returns a warning if no alert can reach the usual recipients.
pub async fn missing_mail_server(operator: &Operator) -> Markup {
    let database = &operator.console.web.database;
    let (stored, channels) =
        tokio::join!(database.preference::<MailServer>(MailServer::NAME), database.usual_channels());
    let has_channel = channels.is_ok_and(|channels| channels.iter().any(|channel| channel.alerts));
    html! {
        @if matches!(stored, Ok(None)) && !has_channel && !has_configured_server(operator).await {
            (no_recipient())
        }
    }
}

/// Returns the advice for a user whom no alert can reach.
pub fn no_recipient() -> Markup {
    html! {
        p.remark {
            "To get alerts, " a href="/app/settings#channels" { "add a channel" } " for your phone, or "
            a href="/app/settings#mail" { "name a mail server" } "."
        }
    }
}

async fn has_configured_server(operator: &Operator) -> bool {
    let report = operator.console.managers.pipeline().await;
    report.stage(StageName::Mails).is_some_and(|stage| stage.state != StageState::Unknown)
}

/// `GET /app/settings`.
pub(crate) async fn page(operator: Operator) -> Page {
    Box::pin(show(&operator, None)).await
}

/// `POST /app/settings`.
pub(crate) async fn submit(Submitted(operator, mut data): Submitted) -> Response {
    let part = match data.get("action") {
        _ if channels::is_own(&data) => Part::Channels,
        "general" => Part::General,
        // The button "Revoke" sends no `action`.
        "add_token" | "" => Part::Tokens,
        "password" => Part::Password,
        _ => Part::Mail,
    };
    match Box::pin(execute(&operator, part, &mut data)).await {
        Ok(_) if part == Part::Password => Redirect::to("/app/login").into_response(),
        outcome => Box::pin(show(&operator, Some(SentForm { part, data: &data, outcome }))).await.into_response(),
    }
}

/// Sends a form to the API, and returns the notice of the success.
async fn execute(operator: &Operator, part: Part, data: &mut FormData) -> Result<Markup, Problem> {
    match (part, data.get("action")) {
        (Part::Channels, _) => return channels::execute(operator, data).await,
        (Part::Mail, _) => return mail::execute(operator, data).await,
        (Part::General, _) => {
            let request = General {
                time_zone: data.filled("time_zone").map(str::to_owned),
                public_url: data.filled("public_url").map(str::to_owned),
            };
            operator.send::<()>(Method::PUT, GENERAL_PATH, &request).await?;
        }
        (Part::Tokens, "add_token") => return add_token(operator, data).await,
        (Part::Tokens, _) => {
            operator.request::<()>(Method::DELETE, &format!("/v1/tokens/{}", encoded(data.verbatim("revoke")))).await?;
            return Ok(form::success("The token is revoked."));
        }
        (Part::Password, _) => {
            let request =
                PasswordRequest { current: data.verbatim("current").to_owned(), new: data.verbatim("new").to_owned() };
            operator.send::<()>(Method::PUT, "/v1/password", &request).await?;
        }
    }
    Ok(form::success("Saved."))
}

async fn add_token(operator: &Operator, data: &FormData) -> Result<Markup, Problem> {
    let request = json!({"name": data.get("name"), "scope": data.get("scope")});
    let NewToken { token } = operator.send(Method::POST, "/v1/tokens", &request).await?;
    Ok(html! {
        p.banner.good role="status" { "Copy the token now, as it is not shown again: " code #new-token { (token) } }
    })
}

async fn show(operator: &Operator, sent: Option<SentForm<'_>>) -> Page {
    let stored = tokio::try_join!(
        operator.request::<Value>(Method::GET, mail::PATH),
        operator.request::<Value>(Method::GET, GENERAL_PATH),
        operator.request::<Vec<TokenView>>(Method::GET, "/v1/tokens"),
        channels::read(operator),
    );
    let refusal = sent.as_ref().and_then(|sent| sent.outcome.as_ref().err());
    let (mail, general, tokens, known) = match stored {
        Ok(stored) => stored,
        Err(_) if refusal.is_some() => Default::default(),
        Err(problem) => return operator.failure(&problem).await,
    };

    // A refused form keeps what the user has entered.
    let data = |part, stored: &Value, inputs: &[Input]| match &sent {
        Some(sent) if sent.part == part && sent.outcome.is_err() => sent.data.clone(),
        _ => FormData::from_settings(stored, inputs),
    };
    let section = |part: Part, id: &str, title: &str, inputs: &[Input], content: Markup| {
        html! {
            section.part id=(id) {
                h2 { (title) }
                @match sent.as_ref().filter(|sent| sent.part == part).map(|sent| &sent.outcome) {
                    Some(Ok(notice)) => (notice),
                    Some(Err(problem)) => (form::refusal(Some(problem), inputs)),
                    None => {}
                }
                form.card.panel method="post" action={ "/app/settings#" (id) } { (operator.csrf) (content) }
            }
        }
    };

    let uses_configured_server = mail.is_null() && has_configured_server(operator).await;
    let uses = json!({"alerts": true, "problems": true, "instead_of_mail": mail.is_null() && !uses_configured_server});
    let channels_form = channels::form(&known, data(Part::Channels, &uses, &channels::INPUTS));
    let mail_form = html! {
        @if uses_configured_server && !operator.console.web.is_standalone { p { (CATCHER_NOTE) } }
        (mail::form(&data(Part::Mail, &mail::shown(&mail), &mail::INPUTS), !mail.is_null(), uses_configured_server))
    };
    let general = data(Part::General, &general, &GENERAL);
    let general_form = general_form(&general);
    let tokens_form = tokens_form(&data(Part::Tokens, &json!({"scope": TokenScope::Read}), &TOKEN), &tokens);
    let web = &operator.console.web;
    // On a public server, a login with the API token outlasts the password.
    let password_button = if web.config.api.private { "Change it, and log out everywhere" } else { "Change it" };
    let password_form = password_form(&data(Part::Password, &Value::Null, &PASSWORD), password_button);

    let has_password = web.config.api.private || matches!(web.database.password_hash().await, Ok(Some(_)));
    let main = html! {
        div.heading { h1 { "Settings" } form method="post" action="/app/logout" { (operator.csrf) button.small { "Log out" } } }
        (section(Part::Channels, "channels", "Channels", &channels::INPUTS, channels_form))
        (section(Part::Mail, "mail", "Mail", &mail::INPUTS, mail_form))
        (section(Part::General, "general", "Times and links", &GENERAL, general_form))
        (section(Part::Tokens, "tokens", "Tokens for programs", &TOKEN, tokens_form))
        @if has_password { (section(Part::Password, "login", "Password", &PASSWORD, password_form)) }
    };
    operator.page(Section::Settings, "Settings", main, refusal).await
}

fn general_form(general: &FormData) -> Markup {
    html! {
        div.inputs { (time::zone_choice(general.get("time_zone"))) @for input in GENERAL.iter().skip(1) { (input.render(general)) } }
        div.toolbar { button name="action" value="general" { "Save" } }
    }
}

fn tokens_form(data: &FormData, tokens: &[TokenView]) -> Markup {
    html! {
        p { "A program sends a token as " code { "Authorization: Bearer TOKEN" } " to " a href="/app/api" { "the API" } "." }
        (form::inputs(&TOKEN, data))
        div.toolbar { button name="action" value="add_token" { "Make a token" } }
        ul.entries {
            @for TokenView { name, scope, created_at_ms } in tokens {
                li {
                    div { b { (name) } " " span.badge.plain { (rights(*scope)) } }
                    (time::ago(*created_at_ms, time::now_ms()))
                    button.small name="revoke" value=(name) aria-label={ "Revoke " (name) } { "Revoke" }
                }
            }
        }
    }
}

fn rights(scope: TokenScope) -> &'static str {
    match scope {
        TokenScope::All => "all rights",
        TokenScope::Send => "only sends items",
        TokenScope::Read => "only reads",
    }
}

fn password_form(data: &FormData, password_button: &str) -> Markup {
    html! {
        (form::inputs(&PASSWORD, data))
        div.toolbar { button name="action" value="password" { (password_button) } }
    }
}

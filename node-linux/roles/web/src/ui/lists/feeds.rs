//! The page `/app/lists`: the suppliers' lists, and the first step to a new one.

mod columns;

use axum::{
    extract::{Path, Query},
    http::Method,
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use serde_json::Value;
use symphony_adapters::http::Problem;
use symphony_model::{
    definition::{DefinitionView, Kind, SettingsRequest, State},
    feed::ListState,
};
use symphony_notify::{describe_list_state, describe_pages, encoded, list_page};
use symphony_routes::{previews::Upload, problem::read_failed};

pub(crate) use self::columns::{edit, submit};
use crate::ui::{
    forms::{
        actions::{self, Done},
        form::{self, Control, FormData, Input},
        operator::{ChosenFile, Operator, SubmittedFile},
    },
    frame::{layout::Section, response::Page},
    widgets::{
        list::{self, Cursor},
        time, value,
    },
};

const LINK: [Input; 3] = [
    Input::new("url", "Address of the list", Control::Text, "It is fetched again and again."),
    Input::new("user", "User", Control::Text, "Only if the supplier wants a login."),
    Input::new("password", "Password", Control::Secret, ""),
];

/// Returns the URL of the page of a feed.
pub(crate) fn url(name: &str) -> String {
    format!("/app/lists/{}", encoded(name))
}

/// `GET /app/lists`.
pub(crate) async fn page(
    operator: Operator,
    Query(Cursor { cursor }): Query<Cursor>,
    Query(done): Query<Done>,
) -> Page {
    show(&operator, cursor.as_deref(), &FormData::default(), Ok(done.notice())).await
}

/// `POST /app/lists`: stores a file or fetches a link, and shows how it is read.
pub(crate) async fn begin(SubmittedFile { operator, mut data, file }: SubmittedFile) -> Response {
    let stored = async {
        match (file?, data.has("url")) {
            (Some(file), false) => store(&operator, None, file).await,
            (None, true) => {
                operator
                    .send(Method::POST, "/v1/previews/link", &SettingsRequest(data.apply_to(&Value::Null, &LINK)))
                    .await
            }
            _ => Err(Problem::unprocessable("choose a file, or give an address, but not both")),
        }
    };
    match stored.await {
        Ok(Upload { sha256, path, pages }) => {
            let file_name = path.rsplit('/').next().unwrap_or_default();
            // Suggest a name for the feed: `Acme_2026-03.csv` gives `acme`.
            let start = file_name.split(|char: char| char.is_ascii_digit() || char == '.').next().unwrap_or_default();
            data.set("name", start.trim_end_matches(|char: char| !char.is_alphabetic()).to_lowercase());
            data.set("file_name", file_name);
            data.set("sha256", sha256);
            data.set("every", "1day");
            let notice = html! { @if let Some(pages) = pages { p.muted { (describe_pages(pages)) } } };
            Box::pin(columns::show(&operator, &data, None, Ok(notice))).await.into_response()
        }
        Err(problem) => show(&operator, None, &data, Err(problem)).await.into_response(),
    }
}

/// `POST /app/lists/{name}`: the next list of a feed.
pub(crate) async fn upload(Path(name): Path<String>, form: SubmittedFile) -> Response {
    let SubmittedFile { operator, file, .. } = form;
    let stored =
        async { store(&operator, Some(&name), file?.ok_or_else(|| Problem::unprocessable("choose a file"))?).await };
    match stored.await {
        Ok(Upload { sha256, .. }) => Redirect::to(&list_page(&sha256)).into_response(),
        Err(problem) => operator.failure(&problem).await.into_response(),
    }
}

async fn store(operator: &Operator, feed: Option<&str>, file: ChosenFile) -> Result<Upload, Problem> {
    let query = feed.map(|feed| ("feed", feed)).into_iter().chain([("name", file.name.as_str())]);
    let path = list::url("/v1/uploads", query);
    operator.upload(&path, file).await
}

async fn show(operator: &Operator, cursor: Option<&str>, data: &FormData, outcome: Result<Markup, Problem>) -> Page {
    let feeds = Box::pin(feeds(operator, cursor)).await.unwrap_or_else(|problem| form::refusal(Some(&problem), &[]));
    let main = html! {
        div.heading { h1 { "Lists" } }
        @match &outcome { Ok(notice) => (notice), Err(problem) => (form::refusal(Some(problem), &LINK)) }
        (feeds)
        section.part {
            h2 { "Add a supplier’s price list" }
            form.card.panel method="post" action="/app/lists" enctype="multipart/form-data" {
                (operator.csrf)
                (file_input("Upload its file"))
                fieldset { legend { "Or fetch it" } (form::inputs(&LINK, data)) }
                div.toolbar { button { "Show its first rows" } }
            }
        }
    };
    operator.page(Section::Lists, "Lists", main, outcome.as_ref().err()).await
}

fn file_input(label: &str) -> Markup {
    html! {
        div.field {
            label for="upload" { (label) }
            input #upload type="file" name="upload" aria-describedby="upload-hint";
            p.hint #upload-hint { "CSV, a workbook, XML or JSON, also in a ZIP file, of up to 64 MiB." }
        }
    }
}

async fn feeds(operator: &Operator, cursor: Option<&str>) -> Result<Markup, Problem> {
    let feeds = operator.definitions(Kind::Feed, cursor).await?;
    let mut cards = Vec::new();
    for feed in &feeds.rows {
        cards.push(card(operator, feed).await?);
    }
    let cards = html! { ul.sites { @for card in cards { (card) } } };
    Ok(html! {
        @if !feeds.rows.is_empty() { (actions::list_form(&operator.csrf, "/app/lists", Kind::Feed, &cards)) }
        @if cursor.is_some() || feeds.next.is_some() { (list::pages("/app/lists", &[], cursor.is_none(), feeds.next.as_deref())) }
    })
}

async fn card(operator: &Operator, feed: &DefinitionView) -> Result<Markup, Problem> {
    let database = &operator.console.web.database;
    let found = tokio::try_join!(database.latest_received_list(&feed.name), database.failing_links());
    let (latest, links) = found.map_err(|error| read_failed(&error))?;
    let failing = links.into_iter().find(|link| link.feed == feed.name);
    let (tone, word) = match latest.as_ref().map(|list| list.state) {
        _ if feed.state == State::Paused => ("plain", "paused"),
        _ if failing.is_some() => ("bad", "cannot be fetched"),
        Some(ListState::Stored) => ("good", "works"),
        Some(ListState::Held | ListState::Refused) => ("bad", "needs you"),
        _ => ("plain", "waiting"),
    };
    Ok(html! {
        li.card.(tone) {
            header { h2 { (actions::checkbox(feed)) a href=(url(&feed.name)) { (feed.name) } } span.badge { (word) } }
            @if let Some(link) = failing { p.finding.alarm { (value::prose(&value::capitalized(&link.error))) "." } }
            p.finding {
                @match &latest {
                    Some(list) => {
                        a href=(list_page(&list.sha256)) { (list.file_name()) } ", " (time::ago(list.modified_at_ms, time::now_ms()))
                        ": " (value::prose(&describe_list_state(list)))
                    }
                    None => "No list has been read yet.",
                }
            }
            footer { a href=(list::url("/app/", [("site", feed.name.as_str())])) { "Items of " (feed.name) } }
        }
    })
}

//! The page `/app/problems`: everything that needs a person, and the dead letters, mails and files one by one.
//!
//! Everybody sees the numbers of the dead. Their entries need a login, as they need the token in the API: a reason can
//! quote a message or a mail address.

use axum::{
    Form,
    extract::{Query, State},
    http::{HeaderMap, Method, StatusCode, header},
    response::{IntoResponse, Redirect},
};
use maud::{Markup, html};
use serde::{Deserialize, de::DeserializeOwned};
use symphony_adapters::http::{ClientError, Problem};
use symphony_model::{
    api::{DeadKind, DeadLetterInfo, DeadList},
    pipeline::StageName,
    records::{DeadFile, DeadMail},
};
use symphony_routes::access::session::Session;

use super::problem_list;
use crate::{
    api::held_lists::{self, Decision},
    api::replicas::LOST_REPLICAS_PATH,
    problems,
    ui::{
        account::login,
        forms::{
            console::Console,
            form,
            operator::{self, Submitted},
        },
        frame::{
            layout::{self, Section},
            response::Page,
        },
        widgets::{time, value},
    },
};

/// Most entries of each kind on the page.
const ENTRIES_MAX: usize = 50;

/// One of the three lists.
struct Category {
    kind: DeadKind,
    stage: StageName,
    name: &'static str,
    meaning: &'static str,
}

const LETTERS: Category = Category {
    kind: DeadKind::Letters,
    stage: StageName::Queue,
    name: "letters",
    meaning: "Messages that cannot be stored",
};
const MAILS: Category = Category {
    kind: DeadKind::Mails,
    stage: StageName::Mails,
    name: "mails",
    meaning: "Mails and messages that cannot be sent",
};
const FILES: Category = Category {
    kind: DeadKind::Files,
    stage: StageName::Files,
    name: "files",
    meaning: "Files and folders that cannot be fetched or stored",
};
const CATEGORIES: [Category; 3] = [LETTERS, MAILS, FILES];

/// A dead letter, mail or file.
struct DeadEntry {
    /// Empty for a message without an id, which cannot be retried.
    id: String,
    title: String,
    reason: String,
    at_ms: Option<i64>,
}

#[derive(Deserialize)]
pub(crate) struct ProblemsQuery {
    retried: Option<u64>,
}

/// `GET /app/problems`.
pub(crate) async fn page(
    State(console): State<Console>,
    headers: HeaderMap,
    Query(query): Query<ProblemsQuery>,
) -> impl IntoResponse {
    let banner = html! {
        @if let Some(retried) = query.retried {
            p.banner.good role="status" { "Retried " (value::count(retried)) ". Entries that fail again come back here." }
        }
    };
    ([(header::CACHE_CONTROL, "no-store")], render(&console, &headers, banner).await)
}

#[derive(Deserialize)]
pub(crate) struct RetryForm {
    csrf: String,
    category: String,
    /// None for all.
    id: Option<String>,
}

/// `POST /app/problems/retry`.
pub(crate) async fn retry(
    State(console): State<Console>,
    headers: HeaderMap,
    Form(form): Form<RetryForm>,
) -> Result<Redirect, Page> {
    authorize(&console, &headers, &form.csrf).await?;
    match retry_at_manager(&console, &form).await {
        Ok(retried) => Ok(Redirect::to(&format!("/app/problems?retried={retried}"))),
        Err((status, reason)) => Err(failure(&console, &headers, status, &format!("The retry failed: {reason}")).await),
    }
}

/// Returns the page with status 403 unless [`Session::check`] accepts a form.
pub(crate) async fn authorize(console: &Console, headers: &HeaderMap, csrf: &str) -> Result<(), Page> {
    match Session::check(&console.web.bearer, headers, csrf) {
        Ok(()) => Ok(()),
        Err(reason) => Err(failure(console, headers, StatusCode::FORBIDDEN, reason).await),
    }
}

/// Returns the page with an error at its top.
pub(crate) async fn failure(console: &Console, headers: &HeaderMap, status: StatusCode, reason: &str) -> Page {
    let banner = html! { p.banner.bad role="alert" { (reason) } };
    Page { status, ..render(console, headers, banner).await }
}

async fn retry_at_manager(console: &Console, form: &RetryForm) -> Result<u64, (StatusCode, String)> {
    let category = CATEGORIES.into_iter().find(|category| category.name == form.category);
    let category = category.ok_or_else(|| (StatusCode::BAD_REQUEST, "there is no such list".to_owned()))?;
    let (manager, _) = console.managers.first_report().await.map_err(|reason| (StatusCode::BAD_GATEWAY, reason))?;
    match console.managers.client.retry_dead(manager, category.kind, form.id.as_deref()).await {
        Ok(retried) => Ok(retried.changed),
        Err(ClientError::Refused { status: 404, .. }) => {
            Err((StatusCode::NOT_FOUND, "the entry was already retried or deleted".to_owned()))
        }
        Err(error) => Err((StatusCode::BAD_GATEWAY, format!("{manager}: {error}"))),
    }
}

async fn render(console: &Console, headers: &HeaderMap, banner: Markup) -> Page {
    let session = Session::from_headers(&console.web.bearer, headers);
    let reaches_database = *console.web.reaches_database.borrow();
    let content = match &session {
        // Each list would wait for its timeout.
        _ if !reaches_database => html! { p.muted { "Other problems are shown when the database is back." } },
        Some(session) => lists(console, session).await,
        None => numbers_and_login(console).await,
    };
    let mut entries = problems::read(&console.web).await;
    if symphony_routes::access::has_proof(&console.web.bearer, headers) {
        entries.iter_mut().for_each(problems::ProblemEntry::reveal_reason);
    }
    // A missing leader becomes an entry only when it has lasted, but the outage page leads here at once.
    let lacks_leader = !console.web.is_standalone && console.web.leadership.current().leader.is_none();
    let is_all_well = entries.is_empty() && !lacks_leader && is_queue_clear(console).await;
    let main = html! {
        div.heading {
            h1 { "Problems" }
            @if let Some(session) = &session {
                form method="post" action="/app/logout" { (session.csrf_field()) button.small { "Log out" } }
            }
        }
        (banner)
        @if lacks_leader {
            p.banner.bad #no-leader { "No node leads at this moment. " a href="/app/cluster" { "The Cluster page" } " says why." }
        }
        @if is_all_well { p.banner.good #no-problems { "Nothing needs your attention." } }
        (problem_list::sections(&entries, session.as_ref()))
        (content)
    };
    Page::ok(layout::page(&console.frames.read(Section::Problems).await, "Problems", &main))
}

/// Returns whether a manager reports no dead letters. Those of its embedded queue are not in the database.
async fn is_queue_clear(console: &Console) -> bool {
    let report = console.managers.pipeline().await;
    report.stage(StageName::Queue).and_then(|stage| stage.dead) == Some(0)
}

async fn numbers_and_login(console: &Console) -> Markup {
    let report = console.managers.pipeline().await;
    html! {
        ul.members.part {
            @for category in CATEGORIES {
                @let dead = report.stage(category.stage).and_then(|stage| stage.dead);
                li.card.bad[dead > Some(0)] id=(category.name) {
                    h2 { "Dead " (category.name) }
                    p.muted { (category.meaning) }
                    p.rate { b { (dead.map_or_else(|| "unknown".to_owned(), value::count)) } }
                }
            }
        }
        section.part {
            h2 { "Log in to see the reasons and to retry" }
            (login::form(console, None))
        }
    }
}

async fn lists(console: &Console, session: &Session<'_>) -> Markup {
    let manager = match console.managers.first_report().await {
        Ok((manager, _)) => manager,
        Err(reason) => return html! { p.banner.bad { "Start a manager to see the entries: " (reason) } },
    };
    let (letters, mails, files) = tokio::join!(
        fetch(console, manager, &LETTERS, |letter: DeadLetterInfo| DeadEntry {
            title: format!(
                "Message {}",
                if letter.message_id.is_empty() { "without an id" } else { &letter.message_id }
            ),
            id: letter.message_id,
            reason: letter.reason,
            at_ms: letter.rejected_at_ms,
        }),
        fetch(console, manager, &MAILS, |mail: DeadMail| DeadEntry {
            id: mail.id.to_string(),
            title: mail.subject,
            reason: mail.error,
            at_ms: Some(mail.given_up_at_ms)
        }),
        fetch(console, manager, &FILES, |dead: DeadFile| DeadEntry {
            id: dead.file.path.clone(),
            title: dead.file.path,
            reason: dead.reason,
            at_ms: Some(dead.given_up_at_ms)
        }),
    );
    let are_empty = [&letters, &mails, &files].iter().all(|list| list.as_ref().is_ok_and(|list| list.total == 0));
    let sections = html! {
        @for (category, entries) in [(LETTERS, letters), (MAILS, mails), (FILES, files)] {
            section.part id=(category.name) {
                h2 { "Dead " (category.name) }
                @match entries {
                    Ok(entries) => (list(&category, &entries, session)),
                    Err(error) => p.banner.bad { "The manager cannot list them: " (error) },
                }
            }
        }
    };
    html! {
        @if are_empty { details.part { summary.muted { "For operators" } (sections) } } @else { (sections) }
    }
}

async fn fetch<T: DeserializeOwned>(
    console: &Console,
    manager: &str,
    category: &Category,
    entry: fn(T) -> DeadEntry,
) -> Result<DeadList<DeadEntry>, ClientError> {
    let DeadList { total, entries } = console.managers.client.list_dead(manager, category.kind, ENTRIES_MAX).await?;
    Ok(DeadList { total, entries: entries.into_iter().map(entry).collect() })
}

fn list(category: &Category, DeadList { total, entries }: &DeadList<DeadEntry>, session: &Session<'_>) -> Markup {
    html! {
        form.card method="post" action="/app/problems/retry" {
            (session.csrf_field())
            input type="hidden" name="category" value=(category.name);
            header {
                p.muted {
                    (category.meaning) ": "
                    @if *total == 0 { "none" } @else { (value::count(*total)) }
                    @if *total > entries.len() as u64 { ". These are the oldest " (entries.len()) "." }
                }
                @if *total > 0 { button.small { "Retry all " (category.name) } }
            }
            ul.entries {
                @for entry in entries {
                    li {
                        div { b { (entry.title) } p.alarm { (value::capitalized(&entry.reason)) } }
                        @if let Some(at_ms) = entry.at_ms { (time::ago(at_ms, time::now_ms())) }
                        @if !entry.id.is_empty() {
                            button.small name="id" value=(entry.id) aria-label={ "Retry " (entry.title) } { "Retry" }
                        }
                    }
                }
            }
        }
    }
}

/// The pressed button has the id of its list.
#[derive(Deserialize)]
pub(crate) struct DecisionForm {
    csrf: String,
    accept: Option<i64>,
    retry: Option<i64>,
    dismiss: Option<i64>,
}

/// `POST /app/problems/lists`.
pub(crate) async fn decide_list(
    State(console): State<Console>,
    headers: HeaderMap,
    Form(form): Form<DecisionForm>,
) -> Result<Redirect, Page> {
    authorize(&console, &headers, &form.csrf).await?;
    let buttons = [(form.accept, Decision::Accept), (form.retry, Decision::Retry), (form.dismiss, Decision::Dismiss)];
    let decided = match buttons.into_iter().find_map(|(id, decision)| Some((id?, decision))) {
        Some((id, decision)) => held_lists::decide(&console.web, id, decision).await,
        None => Err(Problem::not_found("the form names no list")),
    };

    let Err(problem) = decided else { return Ok(Redirect::to("/app/problems")) };
    let status = operator::status(&problem);
    let reason = match status {
        StatusCode::NOT_FOUND => "The list no longer waits for a decision.".to_owned(),
        _ => format!("{} Try again.", form::reason(&problem, &[])),
    };
    Err(failure(&console, &headers, status, &reason).await)
}

/// `POST /app/problems/replicas`.
pub(crate) async fn forget_replicas(Submitted(operator, _): Submitted) -> Result<Redirect, Page> {
    match operator.request(Method::DELETE, LOST_REPLICAS_PATH).await {
        Ok(()) => Ok(Redirect::to("/app/problems")),
        Err(problem) => Err(operator.failure(&problem).await),
    }
}

//! `/v1/sites`, `/v1/feeds` and `/v1/rules`. Every node answers reads, and the leader accepts changes in any term.

use std::time::Duration;

use axum::{
    Extension, Json,
    extract::{Path, Query, State},
    handler::Handler as _,
    http::{HeaderMap, StatusCode, header},
    response::{IntoResponse, Response},
};
use serde_json::json;
use symphony_adapters::{
    http::{BodyLimit, Problem},
    task,
};
use symphony_config::definition::{checked, hide_secrets};
use symphony_model::{
    definition::{
        Catalog, Definition, DefinitionQuery, DefinitionView, Expected, Kind, Refusal, RuleTable, SettingsRequest,
        name_in,
    },
    records::Page,
    secret::PLACEHOLDER,
};
use symphony_routes::access::has_proof;
use symphony_routes::{paging::link_to_next, previews::SETTINGS_SIZE_MAX, problem::read_failed};
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};
use symphony_store::DatabaseError;

use super::{authority, failure};
use crate::WebState;

/// Size of the settings on a page, in bytes, after which the next page follows.
const PAGE_SIZE_FULL: usize = 1 << 20;

/// Most sites of one host or tag in a response.
const FILTERED_SITES_MAX: usize = 200;

/// `Retry-After` while a rename is being carried out.
const RETRY_AFTER: Duration = Duration::from_secs(1);

pub(crate) fn routes() -> Routes<WebState> {
    Kind::ALL.into_iter().map(routes_for_kind).fold(Routes::new(), Routes::merge)
}

fn routes_for_kind(kind: Kind) -> Routes<WebState> {
    let word = kind.name();
    let path = kind.path();
    let named = |operation: Operation| operation.segment::<String>("name", &format!("Name of the {word}."));
    let change = |method, action: &str, summary: String| {
        named(Operation::change::<DefinitionView>(method, &format!("{path}/{{name}}{action}"), &summary))
            .fails(409, "The change contradicts a file or another definition.")
            .fails(421, "This node does not lead. The response names the leader that it knows.")
    };
    let guarded = |operation: Operation| {
        operation
            .optional_header("If-Match", "The `ETag` that the definition must have.")
            .fails(412, "The condition does not hold: somebody else has made a change.")
    };

    let list_operation = Operation::get::<Page<DefinitionView>>(&path, &format!("List {word}s by name"));
    let put_operation = guarded(change(HttpMethod::Put, "", format!("Add or replace a {word}")))
        .optional_header("If-None-Match", "`*` only adds.")
        .takes::<SettingsRequest>()
        .returns::<DefinitionView>(201, "It was added.");
    let mut routes = Routes::new()
        .route(list_operation.query::<DefinitionQuery>(), list)
        .route(named(Operation::get::<DefinitionView>(&format!("{path}/{{name}}"), &format!("Get a {word}"))), one)
        .route(put_operation, put.layer(BodyLimit(SETTINGS_SIZE_MAX).layer()))
        .route(guarded(change(HttpMethod::Delete, "", format!("Remove a {word}"))), remove)
        .route(change(HttpMethod::Post, "/pause", format!("Pause a {word}")), set_paused::<true>)
        .route(change(HttpMethod::Post, "/resume", format!("Resume a {word}")), set_paused::<false>);
    if kind == Kind::Site {
        routes = routes.route(change(HttpMethod::Post, "/check", "Ask for a run now".into()), check);
    }
    routes.map_router(|router| router.layer(Extension(kind)))
}

async fn list(
    State(web): State<WebState>,
    Extension(kind): Extension<Kind>,
    headers: HeaderMap,
    Query(query): Query<DefinitionQuery>,
) -> Result<(HeaderMap, Json<Page<DefinitionView>>), Problem> {
    let page = match (&query.host, &query.tag) {
        (None, None) => web.database.for_reader(has_proof(&web.bearer, &headers)).definitions(kind, &query).await,
        _ if kind != Kind::Site => return Err(Problem::bad_request("only sites have a host and tags")),
        (Some(_), Some(_)) => return Err(Problem::bad_request("give either a host or a tag")),
        (Some(host), None) => with_host(&web, host).await,
        (None, Some(tag)) => with_tag(&web, tag, query.cursor.as_deref(), query.limit).await,
    };
    let mut page = page.map_err(|error| read_failed(&error))?;
    let mut size = 0;
    let full = page.rows.iter().position(|row| {
        size += row.settings.to_string().len();
        size > PAGE_SIZE_FULL
    });
    if let Some(last) = full.filter(|last| last + 1 < page.rows.len() && query.host.is_none()) {
        page.rows.truncate(last + 1);
        page.next = page.rows.last().map(|row| row.name.clone());
    }
    page.rows.iter_mut().for_each(|row| hide(row, has_proof(&web.bearer, &headers)));
    web.scheduler.add_progress(&mut page.rows).await;
    let link = link_to_next(&kind.path(), page.next.as_deref(), |link| {
        link.extend_pairs(query.tag.iter().map(|tag| ("tag", tag)));
        link.extend_pairs(query.limit.map(|limit| ("limit", limit.to_string())));
    });
    Ok((link, Json(page)))
}

async fn with_host(web: &WebState, host: &str) -> Result<Page<DefinitionView>, DatabaseError> {
    let defined = web.definitions.current().await?;
    let is_same = |own: &String| own.eq_ignore_ascii_case(host.trim_start_matches("www."));
    let sites = defined.sites().filter(|site| site.hosts.iter().any(is_same));
    let names: Vec<_> = sites.map(|site| site.name.as_str()).take(FILTERED_SITES_MAX).collect();
    Ok(Page { rows: views(web, &names).await?, next: None })
}

/// Returns a page of the sites with a tag, by name.
pub(crate) async fn with_tag(
    web: &WebState,
    tag: &str,
    after: Option<&str>,
    limit: Option<u32>,
) -> Result<Page<DefinitionView>, DatabaseError> {
    let limit = limit.unwrap_or(50) as usize;
    if !(1..=FILTERED_SITES_MAX).contains(&limit) {
        return Err(DatabaseError::Invalid(format!("the limit must be 1 to {FILTERED_SITES_MAX}")));
    }
    let defined = web.definitions.current().await?;
    let sites = defined.sites().filter(|site| site.tags.iter().any(|own| own == tag));
    let mut names: Vec<_> = sites.map(|site| site.name.as_str()).filter(|name| Some(*name) > after).collect();
    names.sort_unstable();
    let next = names.get(limit - 1).filter(|_| names.len() > limit).map(|name| (*name).to_owned());
    names.truncate(limit);
    Ok(Page { rows: views(web, &names).await?, next })
}

async fn views(web: &WebState, names: &[&str]) -> Result<Vec<DefinitionView>, DatabaseError> {
    let catalog = web.database.catalog(Kind::Site, names).await?;
    let found = names.iter().filter_map(|name| catalog.get(Kind::Site, name).cloned()).collect();
    web.database.with_runs(found).await
}

async fn one(
    State(web): State<WebState>,
    Extension(kind): Extension<Kind>,
    Path(name): Path<String>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let catalog = web.database.catalog(kind, &[&name]).await.map_err(|error| read_failed(&error))?;
    let found = catalog.get(kind, &name).cloned().or_else(|| catalog.undefined(&name).filter(|_| kind == Kind::Site));
    respond(&web, found.ok_or_else(|| refused(catalog.missing(kind, &name)))?, has_proof(&web.bearer, &headers)).await
}

async fn put(
    State(web): State<WebState>,
    Extension(kind): Extension<Kind>,
    Path(name): Path<String>,
    headers: HeaderMap,
    JsonBody(SettingsRequest(mut keys)): JsonBody<SettingsRequest>,
) -> Result<Response, Problem> {
    authority::leading(&web.leadership.current())?;
    let catalog = web.database.catalog(kind, &[&name]).await.map_err(|error| read_failed(&error))?;
    let found = catalog.get(kind, &name);
    expected(&headers)?.check(kind, &name, found).map_err(refused)?;
    found.map_or(Ok(()), |found| found.check_own("edit")).map_err(refused)?;
    // The secrets that are kept must be those of the version that is replaced.
    let expected = found.map_or(Expected::Absent, |found| Expected::Version(found.version));
    keys.entry("name").or_insert_with(|| name.clone().into());
    let before = found.map(|found| found.settings.clone()).unwrap_or_default();
    let config = web.config.clone();
    // Compiling patterns may take long.
    let settings = task::blocking(move || checked(kind, keys, &before, &config)).await;
    let settings = settings.map_err(|_| Problem::unprocessable("the settings cannot be read"))??;
    let new_name = name_in(&settings).unwrap_or_default().to_owned();
    let response = change(&web, kind, &[&name, &new_name], |it| it.put(kind, &name, settings, expected)).await?;
    let status = if expected == Expected::Absent { StatusCode::CREATED } else { StatusCode::OK };
    Ok((status, response).into_response())
}

async fn remove(
    State(web): State<WebState>,
    Extension(kind): Extension<Kind>,
    Path(name): Path<String>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let expected = expected(&headers)?;
    let silent = web.silent_sources();
    change(&web, kind, &[&name], |catalog| catalog.remove(kind, &name, expected, &silent)).await
}

async fn set_paused<const IS_PAUSED: bool>(
    State(web): State<WebState>,
    Extension(kind): Extension<Kind>,
    Path(name): Path<String>,
) -> Result<Response, Problem> {
    change(&web, kind, &[&name], |catalog| catalog.set_paused(kind, &name, IS_PAUSED)).await
}

async fn check(State(web): State<WebState>, Path(name): Path<String>) -> Result<Response, Problem> {
    change(&web, Kind::Site, &[&name], |catalog| catalog.check_now(&name)).await
}

/// Carries out a decision about the definitions with some names, and answers with its result.
async fn change(
    web: &WebState,
    kind: Kind,
    names: &[&str],
    decide: impl FnOnce(&mut Catalog) -> Result<Definition, Refusal>,
) -> Result<Response, Problem> {
    let fence = authority::leading(&web.leadership.current())?;
    let decision = web.database.edit_definitions(&fence, kind, names, decide).await;
    let definition = decision.map_err(|error| failure::write_failed(web, &fence, &error))?.map_err(refused)?;
    let Definition { name, state, version, .. } = &definition;
    tracing::info!(kind = kind.name(), name, state = state.name(), version, "a request has steered a definition");
    respond(web, definition, true).await
}

async fn respond(web: &WebState, definition: Definition, is_owner: bool) -> Result<Response, Problem> {
    // A change is committed by now, so its response must not be an error.
    let database = web.database.for_reader(is_owner);
    let with_run = database.with_runs(vec![definition.clone()]).await.ok().and_then(|mut views| views.pop());
    let mut view = with_run.unwrap_or_else(|| definition.into());
    hide(&mut view, is_owner);
    web.scheduler.add_progress(std::slice::from_mut(&mut view)).await;
    let headers = [(header::ETAG, format!("\"{}\"", view.version)), (header::CACHE_CONTROL, "no-store".into())];
    Ok((headers, Json(view)).into_response())
}

/// Hides secrets from everybody. A visitor gets neither the settings of a source, nor the mail addresses of a rule.
fn hide(view: &mut DefinitionView, is_owner: bool) {
    hide_secrets(&mut view.settings);
    match view.kind {
        _ if is_owner => {}
        Kind::Site | Kind::Feed => view.settings = serde_json::Value::Null,
        Kind::Rule => {
            let mut rule = RuleTable::from(&view.settings);
            rule.to.iter_mut().flatten().for_each(|address| *address = PLACEHOLDER.into());
            view.settings = json!(rule);
        }
    }
}

/// Reads the condition of a request (RFC 9110, section 13.1).
fn expected(headers: &HeaderMap) -> Result<Expected, Problem> {
    let [present, absent] = [header::IF_MATCH, header::IF_NONE_MATCH].map(|name| headers.get(name));
    let version = |tag: &str| tag.trim_matches('"').parse().ok().map(Expected::Version);
    match (present, absent) {
        (None, None) => Some(Expected::Anything),
        (None, Some(tag)) => (tag == "*").then_some(Expected::Absent),
        (Some(tag), None) if tag == "*" => Some(Expected::Present),
        // A tag that is no number stands for version 0, which no stored definition has, so that the condition fails.
        (Some(tag), None) => Some(tag.to_str().ok().and_then(version).unwrap_or(Expected::Version(0))),
        (Some(_), Some(_)) => None,
    }
    .ok_or_else(|| Problem::bad_request("send either If-Match with an ETag, or If-None-Match: *"))
}

/// Returns the response to a refused change of the definitions.
pub fn refused(refusal: Refusal) -> Problem {
    match refusal {
        Refusal::Missing(text) => Problem::not_found(text),
        Refusal::Changed(text) => Problem::new(StatusCode::PRECONDITION_FAILED).with_detail(text),
        Refusal::Conflict(text) => Problem::new(StatusCode::CONFLICT).with_detail(text),
        Refusal::Busy(text) => Problem::unavailable(text, RETRY_AFTER),
    }
}

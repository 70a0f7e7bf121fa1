//! Shows what a feed or a rule would do, before it is saved.

use std::collections::HashMap;

use axum::{
    Json,
    extract::State,
    response::{IntoResponse as _, Response},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::Value;
use symphony_adapters::{http::Problem, task};
use symphony_config::{AlertSettings, definition::checked};
use symphony_feed::Scope;
use symphony_model::lists::{FeedMemory, LastList, ListReport};
use symphony_model::{
    alert::Rule,
    change::{Change, ChangeQuery},
    definition::{Kind, SettingsRequest},
    feed::FeedSettings,
    item::weight::Weight,
};
use symphony_notify::dry_run;
use symphony_routes::problem::read_failed;
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};
use symphony_store::{DatabaseError, with_heavy_permit};

use super::files::UPLOADS;
use crate::{WebState, api::uploads};

/// The latest changes that a rule is tried on. They are fewer if they or their items are large.
const TRIED_MAX: usize = 1000;

/// Most changes in the response.
const SHOWN_MAX: usize = 50;

/// Changes that are read at once.
const PAGE_LEN: u32 = 100;

/// The keys that say where lists come from, and where alerts go. A preview needs neither.
const UNUSED_KEYS: [&str; 10] =
    ["name", "path", "url", "every", "user", "password", "headers", "private_network", "webhook", "notify"];

/// A stored file, and how to read it.
#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct ListRequest {
    /// SHA-256 of the file.
    pub(crate) sha256: String,
    /// The keys of a feed.
    pub(crate) settings: SettingsRequest,
}

/// What a rule would have reported.
#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct RuleTrial {
    /// Number of the latest changes that were tried.
    pub(crate) tried: usize,
    /// Number of the tried changes that the rule reports.
    pub(crate) reported: usize,
    /// The latest of the reported changes, the latest first.
    pub(crate) changes: Vec<Change>,
}

pub(crate) fn routes() -> Routes<WebState> {
    Routes::new()
        .route(
            Operation::change::<ListReport>(
                HttpMethod::Post,
                "/v1/previews/list",
                "Read a stored file as a feed would",
            )
            .takes::<ListRequest>()
            .fails(404, "The file is not stored."),
            list,
        )
        .route(
            Operation::change::<RuleTrial>(HttpMethod::Post, "/v1/previews/rule", "Try a rule on the latest changes")
                .takes::<SettingsRequest>(),
            rule,
        )
}

async fn list(
    State(web): State<WebState>,
    JsonBody(request): JsonBody<ListRequest>,
) -> Result<Json<ListReport>, Problem> {
    let ListRequest { sha256, mut settings } = request;
    let feed = settings.0.get("name").and_then(Value::as_str).unwrap_or_default();
    let memory = memory(&web, feed).await.map_err(|error| read_failed(&error))?;
    settings.0.insert("upload".into(), true.into());
    let settings: FeedSettings = read(&web, Kind::Feed, settings)?;
    let permit = UPLOADS.acquire().await;
    let reader = web.application.table_reader();
    let content = uploads::stored(&web, &sha256).await?;
    // The reading goes on if the client hangs up, so it keeps the permit.
    let report = task::blocking(move || {
        let _permit = permit;
        symphony_feed::check_next(reader, content, &settings, Scope::Whole, &memory).0
    })
    .await;
    let report = report.map_err(|_| Problem::unprocessable("the file is damaged"))?;
    Ok(Json(ListReport { reading: None, ..report }))
}

/// Returns what a feed remembers, so that a preview shows the columns and the key that the feed keeps.
async fn memory(WebState { database, .. }: &WebState, feed: &str) -> Result<FeedMemory, DatabaseError> {
    // No name has a NUL, and PostgreSQL refuses one.
    if feed.contains('\0') || !database.feed_has_items(feed).await? {
        return Ok(FeedMemory::New);
    }
    let last = match database.last_list(feed).await? {
        Some(last) => Some(last),
        None => database.last_stored_list(feed).await?.map(|list| LastList::new(&list, None)),
    };
    Ok(last.map_or(FeedMemory::Items, |last| FeedMemory::Reading(last.reading)))
}

async fn rule(State(web): State<WebState>, JsonBody(keys): JsonBody<SettingsRequest>) -> Result<Response, Problem> {
    let rule = read::<AlertSettings>(&web, Kind::Rule, keys)?.rule(0);
    // The trial holds parsed changes, so it becomes text before the permit is returned.
    let respond = || Box::pin(async { try_rule(&web, rule.clone()).await.map(|trial| Json(trial).into_response()) });
    with_heavy_permit(respond).await.map_err(|error| read_failed(&error))
}

/// Checks settings as if they were saved.
fn read<T: DeserializeOwned>(
    web: &WebState,
    kind: Kind,
    SettingsRequest(mut keys): SettingsRequest,
) -> Result<T, Problem> {
    keys.retain(|key, _| !UNUSED_KEYS.contains(&key.as_str()));
    keys.insert("name".into(), "preview".into());
    let settings = checked(kind, keys, &Value::Null, &web.config)?;
    T::deserialize(settings).map_err(|error| Problem::unprocessable(error.to_string()))
}

async fn try_rule(web: &WebState, mut rule: Rule) -> Result<RuleTrial, DatabaseError> {
    web.definitions.current().await?.follow_renames(&mut rule);
    let mut query = ChangeQuery { site: rule.site.clone(), limit: Some(PAGE_LEN), ..ChangeQuery::default() };
    let mut changes = Vec::new();
    let mut weight = Weight::default();
    while changes.len() < TRIED_MAX && !weight.exceeds(Weight::PAGE_MAX) {
        let page = web.database.latest_changes(&query).await?;
        weight += Weight::from_json(&serde_json::to_vec(&page.rows).unwrap_or_default());
        changes.extend(page.rows);
        query.cursor = page.next;
        if query.cursor.is_none() {
            break;
        }
    }
    changes.reverse();

    let observer = web.database.extension().observer();
    let needed = dry_run::needed_items(&rule, &changes, &*observer);
    let (items, is_cut) = web.database.first_items_with_ids(&needed).await?;
    let items: HashMap<_, _> = items.into_iter().map(|item| (item.id.clone(), item)).collect();
    // Not all needed items were read, because they are too large. Leave out the changes whose item is missing.
    if is_cut {
        changes.retain(|change| items.contains_key(&change.item_id) || !needed.contains(&change.item_id));
    }

    let alerts = dry_run::alerts(&rule, &changes, &items, &*observer);
    let tried = changes.len();
    let reported = alerts.len();
    Ok(RuleTrial {
        tried,
        reported,
        changes: alerts.into_iter().rev().take(SHOWN_MAX).map(|alert| alert.change).collect(),
    })
}

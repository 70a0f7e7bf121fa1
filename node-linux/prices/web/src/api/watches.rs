//! `/v1/items/{id}/watches`: alerts for one item, with one watch for each recipient.
//!
//! The URL of a channel contains a secret, so no response repeats it. Paths name a watch by a hash of its recipient.

use axum::{
    Json,
    extract::{Path, State},
    http::StatusCode,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use symphony_adapters::{http::Problem, smtp};
use symphony_model::{
    alert::{Destination, Watch, destination},
    item::{Item, Money},
    text::fnv,
};
use symphony_routes::problem::read_failed;
use symphony_service::{
    Routes,
    format::{request::JsonBody, unknown::Parsed},
    openapi::{HttpMethod, Operation},
};
use symphony_web::{
    WebState,
    api::{authority, failure},
};

/// A watch to set. It needs `price_below`, `back_in_stock` or both.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct WatchRequest {
    /// A mail address, or the URL of a channel such as `ntfy://TOPIC`. By default, the usual recipients.
    #[serde(default)]
    pub(crate) recipient: String,
    /// Reports a price that falls below this limit. It must have the item's currency.
    pub(crate) price_below: Option<Money>,
    /// Reports that the item can be bought again.
    #[serde(default)]
    pub(crate) back_in_stock: bool,
}

/// A watch, without the URL of its channel. If `mail` and `service` are null, it alerts the usual recipients.
#[derive(Serialize, JsonSchema)]
pub(crate) struct WatchView {
    /// Identifies the watch among those of its item.
    id: String,
    /// The mail address that gets the alerts.
    mail: Option<String>,
    /// The service of the channel that gets the alerts, such as `ntfy`.
    service: Option<&'static str>,
    /// Reports a price that falls below this limit.
    price_below: Option<Money>,
    /// Reports that the item can be bought again.
    back_in_stock: bool,
}

pub(crate) fn routes() -> Routes<WebState> {
    const PATH: &str = "/v1/items/{id}/watches";
    let set_operation = Operation::change::<WatchView>(HttpMethod::Post, PATH, "Add or replace a recipient's watch")
        .takes::<WatchRequest>()
        .fails(421, "This node does not lead.");
    let remove_operation = Operation::new(HttpMethod::Delete, &format!("{PATH}/{{watch}}"), "Remove a watch")
        .needs_token()
        .segment::<String>("watch", "`id` of the watch.")
        .responds(204, "Success.")
        .fails(421, "This node does not lead.");

    Routes::new()
        .route(Operation::get::<Vec<WatchView>>(PATH, "List the watches of an item").needs_token(), list)
        .route(set_operation, set_from_json)
        .route(remove_operation, remove_by_path)
        .map_operations(|operation| operation.segment::<String>("id", "Id of the item."))
}

/// Adds a watch, or replaces the one with the same recipient.
pub(crate) async fn set(web: &WebState, item_id: &str, request: WatchRequest) -> Result<WatchView, Problem> {
    let fence = authority::leading(&web.leadership.current())?;
    let item = find_item(web, item_id).await?;
    let watch = request.into_watch(&item).map_err(Problem::unprocessable)?;

    web.database.set_watch(&fence, &watch).await.map_err(|error| failure::write_failed(web, &fence, &error))?;
    Ok(watch.into())
}

/// Removes the watch with this [`watch_id`]. Returns whether there was one.
pub(crate) async fn remove(web: &WebState, item_id: &str, id: &str) -> Result<bool, Problem> {
    let fence = authority::leading(&web.leadership.current())?;
    let watches = web.database.watches(item_id).await.map_err(|error| read_failed(&error))?;
    let Some(watch) = watches.iter().find(|watch| watch_id(&watch.recipient) == id) else { return Ok(false) };

    let removed = web.database.remove_watch(&fence, item_id, &watch.recipient).await;
    removed.map(|()| true).map_err(|error| failure::write_failed(web, &fence, &error))
}

/// Returns the id of a recipient's watch. It has 32 bits, too few to reveal a URL.
pub(crate) fn watch_id(recipient: &str) -> String {
    format!("{:x}", fnv(recipient.as_bytes()) >> 32)
}

async fn list(State(web): State<WebState>, Path(item_id): Path<String>) -> Result<Json<Vec<WatchView>>, Problem> {
    find_item(&web, &item_id).await?;
    let watches = web.database.watches(&item_id).await.map_err(|error| read_failed(&error))?;
    Ok(Json(watches.into_iter().map(WatchView::from).collect()))
}

async fn set_from_json(
    State(web): State<WebState>,
    Path(item_id): Path<String>,
    JsonBody(keys): JsonBody<Map<String, Value>>,
) -> Result<Json<WatchView>, Problem> {
    // The error of serde would quote the value, which may be a channel's URL.
    const EXPECTED: &str = "expected a text as `recipient`, an object with the texts `amount` and `currency` as \
        `price_below`, and true or false as `back_in_stock`";
    let request = Parsed::<WatchRequest>::deserialize(keys).map_err(|_| Problem::unprocessable(EXPECTED))?;
    set(&web, &item_id, request.accept("request")).await.map(Json)
}

#[derive(Deserialize)]
struct WatchPath {
    id: String,
    watch: String,
}

async fn remove_by_path(State(web): State<WebState>, Path(path): Path<WatchPath>) -> Result<StatusCode, Problem> {
    match remove(&web, &path.id, &path.watch).await? {
        true => Ok(StatusCode::NO_CONTENT),
        false => Err(Problem::not_found("the item has no watch of this id")),
    }
}

async fn find_item(web: &WebState, id: &str) -> Result<Item, Problem> {
    let listed = web.database.item(id).await.map_err(|error| read_failed(&error))?;
    listed.map(|listed| listed.stored.item).ok_or_else(|| Problem::not_found("there is no item of this id"))
}

impl WatchRequest {
    /// Refuses a watch that could never report anything, or could reach nobody. The form shows the error as it is.
    fn into_watch(self, item: &Item) -> Result<Watch, String> {
        let Self { recipient, price_below, back_in_stock } = self;
        match &price_below {
            Some(limit) => check_limit(limit, item)?,
            None if back_in_stock => {}
            None => return Err("enter a price, or choose “back in stock”".to_owned()),
        }

        let recipient = recipient.trim().to_owned();
        if recipient.contains("://") {
            Destination::parse(&recipient).map_err(|reason| format!("this is no channel: {reason}"))?;
        } else if !recipient.is_empty() && !smtp::is_address(&recipient) {
            // A mistyped URL of a channel is a secret.
            let shown = if recipient.contains('/') { "This".to_owned() } else { format!("{recipient:?}") };
            return Err(format!("{shown} is no mail address. Enter one, such as name@example.org"));
        }
        Ok(Watch { item_id: item.id.clone(), recipient, price_below, back_in_stock })
    }
}

fn check_limit(limit: &Money, item: &Item) -> Result<(), String> {
    let micros = limit.micros().ok_or("the amount of the limit must be a number such as 199.90")?;
    if micros <= 0 {
        return Err("no price can fall below this limit".to_owned());
    }

    let is_code = limit.currency.len() == 3 && limit.currency.bytes().all(|byte| byte.is_ascii_uppercase());
    match item.price() {
        Some((_, price)) if price.currency != limit.currency => {
            Err(format!("the price is {price} now. Enter the limit in this currency"))
        }
        None if !is_code => Err("the currency of the limit must be a code such as EUR".to_owned()),
        _ => Ok(()),
    }
}

impl From<Watch> for WatchView {
    fn from(watch: Watch) -> Self {
        let is_channel = watch.has_url();
        let Watch { recipient, price_below, back_in_stock, .. } = watch;
        let service = is_channel.then(|| destination::service_of(&recipient).map_or("unknown", |it| it.name()));
        Self {
            id: watch_id(&recipient),
            mail: (!is_channel && !recipient.is_empty()).then_some(recipient),
            service,
            price_below,
            back_in_stock,
        }
    }
}

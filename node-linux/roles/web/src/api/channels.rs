//! `/v1/channels`: the notification services that belong to the usual recipients.

use axum::{
    Json,
    extract::{Path, State},
    http::StatusCode,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use symphony_adapters::http::Problem;
use symphony_config::Mistake;
use symphony_model::alert::{Destination, UsualChannel, destination};
use symphony_routes::problem::read_failed;
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};

use super::{authority, failure, settings};
use crate::WebState;

/// Most channels.
const CHANNELS_MAX: usize = 20;

/// A channel, without its URL.
#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct ChannelView {
    /// Its name.
    pub(crate) name: String,
    /// The name of its service.
    pub(crate) service: String,
    #[serde(flatten)]
    pub(crate) uses: ChannelUses,
}

/// What a channel gets.
#[derive(Clone, Copy, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub(crate) struct ChannelUses {
    /// Whether it gets the alerts of rules and watches that have no recipients of their own.
    pub(crate) alerts: bool,
    /// Whether it is notified of the cluster's faults, and of sites, products and lists that cannot be read.
    pub(crate) problems: bool,
    /// Whether the channel gets its notifications in place of a mail.
    pub(crate) instead_of_mail: bool,
}

/// A channel to add or to change.
#[derive(Serialize, Deserialize, JsonSchema)]
pub(crate) struct ChannelRequest {
    /// In the spelling of Apprise, such as `ntfy://TOPIC`. Without it, the channel keeps its own.
    #[schemars(length(min = 1, max = 512))]
    pub(crate) url: Option<String>,
    #[serde(flatten)]
    pub(crate) uses: ChannelUses,
}

impl Default for ChannelUses {
    fn default() -> Self {
        Self { alerts: true, problems: true, instead_of_mail: false }
    }
}

pub(crate) fn routes() -> Routes<WebState> {
    let change = |method, summary| {
        let operation = Operation::new(method, "/v1/channels/{name}", summary).needs_token().responds(204, "Success.");
        operation.segment::<String>("name", "Name of the channel.").bounded("name", 1..=settings::NAME_LEN_MAX)
    };

    Routes::new()
        .route(
            Operation::change::<Vec<ChannelView>>(
                HttpMethod::Get,
                "/v1/channels",
                "List the channels of the usual recipients",
            ),
            list,
        )
        .route(change(HttpMethod::Put, "Add or change a channel").takes::<ChannelRequest>(), set)
        .route(change(HttpMethod::Delete, "Remove a channel"), remove)
}

async fn list(State(web): State<WebState>) -> Result<Json<Vec<ChannelView>>, Problem> {
    let view = |UsualChannel { name, url, alerts, problems, instead_of_mail }| ChannelView {
        name,
        service: destination::service_of(&url).map_or("unknown", |service| service.name()).to_owned(),
        uses: ChannelUses { alerts, problems, instead_of_mail },
    };
    let channels = web.database.usual_channels().await.map_err(|error| read_failed(&error))?;
    Ok(Json(channels.into_iter().map(view).collect()))
}

async fn set(
    State(web): State<WebState>,
    Path(name): Path<String>,
    JsonBody(keys): JsonBody<Map<String, Value>>,
) -> Result<StatusCode, Problem> {
    // The error of serde would quote the value.
    let unreadable = |_| Problem::unprocessable("expected a text as `url`, and true or false for the other keys");
    let ChannelRequest { url, uses } = ChannelRequest::deserialize(keys).map_err(unreadable)?;
    let fence = authority::leading(&web.leadership.current())?;
    settings::check_name(&name)?;
    if let Some(Err(reason)) = url.as_deref().map(Destination::parse) {
        return Err(Mistake::new("url", reason).into());
    }
    let edit = |channels: &mut Vec<UsualChannel>| {
        let own = channels.iter().find(|channel| channel.name == name);
        let url =
            url.or(own.map(|own| own.url.clone())).ok_or_else(|| Mistake::new("url", "give the URL of the channel"))?;
        if own.is_none() && channels.len() >= CHANNELS_MAX {
            return Err(Mistake::without_key(format!("there are {CHANNELS_MAX} channels already; remove one")));
        }
        let ChannelUses { alerts, problems, instead_of_mail } = uses;
        channels.retain(|channel| channel.name != name);
        channels.push(UsualChannel { name, url: url.trim().to_owned(), alerts, problems, instead_of_mail });
        channels.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(StatusCode::NO_CONTENT)
    };
    let edited = web.database.edit_usual_channels(&fence, edit).await;
    edited.map_err(|error| failure::write_failed(&web, &fence, &error))?.map_err(Problem::from)
}

async fn remove(State(web): State<WebState>, Path(name): Path<String>) -> Result<StatusCode, Problem> {
    let fence = authority::leading(&web.leadership.current())?;
    let edit = |channels: &mut Vec<UsualChannel>| channels.extract_if(.., |channel| channel.name == name).count();
    match web
        .database
        .edit_usual_channels(&fence, edit)
        .await
        .map_err(|error| failure::write_failed(&web, &fence, &error))?
    {
        0 => Err(Problem::not_found(format!("there is no channel {name:?}"))),
        _ => Ok(StatusCode::NO_CONTENT),
    }
}

//! The HTTP API for programs: `/v1`, with a file for each subject.
//!
//! Each file declares its routes. The table in `groups` collects them for the router, for the OpenAPI document, and
//! for the managers that forward them.

pub mod authority;
pub(crate) mod channels;
mod completion;
pub mod definitions;
mod erasures;
pub mod failure;
pub(crate) mod fault_mails;
pub mod files;
pub(crate) mod held_lists;
mod item_removal;
pub(crate) mod items;
pub(crate) mod previews;
pub(crate) mod replicas;
mod runs;
pub(crate) mod settings;
mod status;
pub mod uploads;
mod work;

use axum::{
    Json, Router,
    extract::State,
    middleware,
    response::{IntoResponse as _, Response},
};
use symphony_adapters::http;
use symphony_cluster::{election, operate};
use symphony_model::api::OWNER_HEADER;
use symphony_routes::leader_api::LeaderApi;
use symphony_service::{
    Routes,
    openapi::{self, Tag},
};
use symphony_store::Store;

use crate::{WebState, application::Application, managers};

/// Returns the OpenAPI document of a web node.
pub(crate) fn document(web: &WebState) -> &serde_json::Value {
    web.openapi.get_or_init(|| {
        let tags = groups(&*web.application).into_iter().map(Group::into_tag).collect();
        openapi::document("Symphony web node", "Every web node answers reads. Only the leader accepts writes.", tags)
    })
}

/// Answers with the OpenAPI document of this node.
pub(crate) async fn send_document(State(web): State<WebState>) -> Response {
    Json(document(&web)).into_response()
}

/// Returns the router of the API, with the checks of the API token. The forms of the pages call it too.
pub(crate) fn router(web: &WebState) -> Router<WebState> {
    let document = Routes::new().route(openapi::own_document(), send_document);
    let probes = election::probes::router(web.leadership.clone());
    let probes = probes.layer(middleware::map_response_with_state(web.database.clone(), name_owner));

    let mut public = document.into_router().merge(probes);
    let mut private = Router::new();
    for group in groups(&*web.application) {
        let mut router = group.routes.into_router();
        if !group.is_cancellable {
            router = router.layer(middleware::from_fn(completion::finish_changes));
        }
        if group.is_private {
            private = private.merge(router);
        } else {
            public = public.merge(router);
        }
    }
    http::require_token_to_change(public, web.bearer.clone()).merge(http::require_token(private, web.bearer.clone()))
}

/// Tells the managers of this cluster which database is theirs.
async fn name_owner(State(database): State<Store>, mut response: Response) -> Response {
    if let Some(id) = database.admitted_by().and_then(|id| id.parse().ok()) {
        response.headers_mut().insert(OWNER_HEADER, id);
    }
    response
}

/// Returns the routes that a manager forwards to the leader.
pub fn leader_api(application: &dyn Application) -> LeaderApi {
    let forwarded: Vec<_> = groups(application).into_iter().filter(|group| group.is_forwarded).collect();
    LeaderApi {
        paths: forwarded.iter().flat_map(|group| group.routes.paths()).cloned().collect(),
        tags: forwarded.into_iter().map(Group::into_tag).collect(),
    }
}

/// Returns all routes, in the order of the OpenAPI document.
fn groups(application: &dyn Application) -> Vec<Group> {
    let configuration = |routes: Routes<WebState>| {
        let routes = routes.map_operations(|operation| operation.fails(421, "This node does not lead."));
        Group::new("Imports, previews and settings", routes).private().forwarded()
    };
    let previews = Routes::new().also_document(managers::preview_routes().into_operations()).merge(previews::routes());
    let this_node =
        Routes::new().also_document(election::probes::operations()).also_document(election::api::operations());

    let first = [
        // Managers answer the reads of items and changes themselves.
        Group::new("Items", symphony_routes::items::routes()),
        Group::new("Items", items::routes()).forwarded().cancellable(),
        Group::new("Items", item_removal::routes()).forwarded(),
        Group::new("Items", erasures::routes()).private().forwarded(),
        Group::new("Changes", symphony_routes::changes::routes()),
        Group::new("Changes", runs::routes()).forwarded().cancellable(),
    ];
    let others = [
        Group::new("Sites, feeds and rules", definitions::routes()).forwarded(),
        configuration(uploads::routes()),
        configuration(previews).cancellable(),
        configuration(settings::routes().merge(channels::routes())),
        Group::new("Watches and held lists", held_lists::routes()).private().forwarded(),
        Group::new("Scrapers", work::routes()).cancellable(),
        Group::new("Replicas", replicas::check_in_routes()).cancellable(),
        Group::new("Replicas", replicas::routes()).forwarded(),
        Group::new("Files", files::routes()).forwarded().cancellable(),
        Group::new("Cluster", Routes::new().also_document(operate::operations())),
        Group::new("Members", Routes::new().also_document(election::members::operations())),
        Group::new("This node", status::routes()).forwarded(),
        Group::new("This node", this_node.merge(fault_mails::routes())).cancellable(),
    ];

    // The application's own headings follow the changes. Under a shared heading, its routes come first.
    let mut added = application.api();
    let mut groups = Vec::from(first);
    groups.extend(added.extract_if(.., |group| others.iter().all(|other| other.name != group.name)));
    for other in others {
        groups.extend(added.extract_if(.., |group| group.name == other.name));
        groups.push(other);
    }
    groups
}

/// The routes under one heading of the OpenAPI document.
pub struct Group {
    name: &'static str,
    routes: Routes<WebState>,
    is_private: bool,
    is_forwarded: bool,
    is_cancellable: bool,
}

impl Group {
    /// Returns a group in which only changes need the API token.
    pub fn new(name: &'static str, routes: Routes<WebState>) -> Self {
        Self { name, routes, is_private: false, is_forwarded: false, is_cancellable: false }
    }

    /// Requires the API token for reads, too.
    #[must_use]
    pub fn private(self) -> Self {
        Self { is_private: true, ..self }
    }

    /// Lets managers forward these routes to the leader.
    #[must_use]
    pub fn forwarded(self) -> Self {
        Self { is_forwarded: true, ..self }
    }

    /// Ends a request when its client goes away. That suits previews, which store nothing, and the pipeline's requests,
    /// whose senders repeat them: under load, their abandoned attempts must not pile up.
    fn cancellable(self) -> Self {
        Self { is_cancellable: true, ..self }
    }

    fn into_tag(self) -> Tag {
        Tag::new(self.name, self.routes.into_operations())
    }
}

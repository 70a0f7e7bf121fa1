//! Pages that update themselves.
//!
//! The node renders a live page once for all readers, and sends it as a server-sent event. `live.js` copies the
//! differences into the open page.

use std::time::Duration;

use axum::{Router, extract::State, http::HeaderMap, routing::get};
use maud::{Markup, html};
use symphony_adapters::http::events::Feed;
use symphony_routes::{access::disclosure::Reader, origin::origin};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{cluster, pipeline};
use crate::problems;
use crate::ui::{
    forms::console::{Console, DevControl},
    frame::{
        assets::SCRIPT_URL,
        layout::{self, Section},
        response::Page,
    },
    widgets::time,
};

/// Time between checks for a new leader.
const CHECK_EVERY: Duration = Duration::from_millis(50);
/// Time until the second event after a change. By then the other nodes know of it, too.
const SECOND_EVENT_AFTER: Duration = Duration::from_millis(500);

/// A page that updates itself.
#[derive(Clone, Copy)]
pub(crate) enum LivePage {
    Cluster,
    Pipeline,
}

impl LivePage {
    /// Returns the routes of the page and of its events.
    pub(crate) fn routes(self, console: &Console, stop: &CancellationToken) -> Router<Console> {
        let path = self.path();
        let console = console.clone();
        let stream = Feed::start(stop, move |stream| self.publish(console.clone(), stream));
        Router::new()
            .route(path, get(move |State(console), headers| self.page(console, headers)))
            .route(&format!("{path}/events"), get(move || async move { stream.subscribe() }))
    }

    fn path(self) -> &'static str {
        match self {
            Self::Cluster => "/app/cluster",
            Self::Pipeline => "/app/pipeline",
        }
    }

    async fn page(self, console: Console, headers: HeaderMap) -> Page {
        let path = self.path();
        let (section, title) = match self {
            Self::Cluster => (Section::Cluster, "Cluster"),
            Self::Pipeline => (Section::Pipeline, "Pipeline"),
        };

        let mut origins: Vec<_> = console.managers.urls.iter().filter_map(|url| origin(url)).collect();
        // A browser that comes through a proxy stays there. It may not even reach the managers' own URLs. The login
        // of a private server holds for one origin.
        let is_direct = !headers.contains_key("x-forwarded-host") && !console.web.config.api.private;
        let managers = is_direct.then(|| origins.join(" "));
        origins.extend(console.dev.as_ref().map(|dev| dev.url.clone()));
        let content = self.content(&console).await;
        let main = html! {
            div.heading {
                h1 { (title) }
                p #connection role="status" data-events={ (path) "/events" } data-managers=[managers] {
                    noscript { "Not live without JavaScript. " a href=(path) { "Reload" } }
                }
            }
            p #refusal .banner.bad role="alert" hidden {}
            (content)
            script type="module" src=(*SCRIPT_URL) {}
        };
        let frame = console.frames.read(section).await;
        Page { live_origins: Some(origins.join(" ")), ..Page::ok(layout::page(&frame, title, &main)) }
    }

    async fn content(self, console: &Console) -> Markup {
        let content = match self {
            Self::Cluster => cluster::content(console).await,
            Self::Pipeline => {
                let mut report = console.managers.pipeline().await;
                // All readers get the same events.
                Reader::least_trusted(console.web.config.api.private).redact_pipeline(&mut report);
                pipeline::content(&report, &problems::faults_beside_stages(&console.web))
            }
        };
        html! { div #live { (content) } }
    }

    /// Publishes the page regularly, and at once when the leadership changes.
    async fn publish(self, console: Console, stream: Feed) {
        let state = || (console.web.leadership.current(), console.dev.as_ref().map(DevControl::running));
        loop {
            let before = state();
            let changed = async {
                while state() == before {
                    sleep(CHECK_EVERY).await;
                }
            };
            tokio::select! {
                () = changed => {}
                () = self.publish_regularly(&console, &stream) => {}
            }
        }
    }

    async fn publish_regularly(self, console: &Console, stream: &Feed) {
        let mut pause = SECOND_EVENT_AFTER;
        loop {
            let content = time::in_zone_of(&console.web, self.content(console)).await;
            let leadership = console.web.leadership.current();
            let content = html! { @if !console.web.is_standalone { (layout::cluster(&leadership)) } (content) };
            stream.publish(&layout::without_marks(content));
            sleep(pause).await;
            pause = stream.interval();
        }
    }
}

//! The frame of every page: HTML head, and a header with the state of the cluster.

use std::{sync::Arc, time::Duration};

use maud::{DOCTYPE, Markup, html};
use symphony_protocols::{broker::Broker, direction::is_mark};
use tokio::time::timeout;

use super::assets::STYLE_URL;
use crate::{WebState, leadership::Leadership};

/// Highest number of problems in the menu.
const PROBLEMS_MAX: u64 = 999;

/// Longest wait for that number. The pages for operators must work without the database.
const PROBLEMS_WAIT_MAX: Duration = Duration::from_millis(300);

/// Entry of the main menu that a page belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Section {
    Items,
    Changes,
    Compare,
    Sites,
    Lists,
    Rules,
    Files,
    Cluster,
    Pipeline,
    Problems,
    Settings,
    Api,
    Other,
}

/// Content of the header.
#[derive(Clone, Debug)]
pub(crate) struct Frame {
    /// None for somebody who may not see the pages.
    section: Option<Section>,
    /// None if there is no cluster to tell of.
    leadership: Option<Leadership>,
    /// Entries of the Problems page, as far as they are known.
    problems: u64,
}

/// Reads the header of each page. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Frames {
    pub(crate) web: WebState,
    /// A queue of this process. Its dead letters are not in the database.
    pub(crate) own_queue: Option<Arc<dyn Broker>>,
}

impl Frames {
    /// Returns the header with the number of problems.
    pub(crate) async fn read(&self, section: Section) -> Frame {
        let stored = timeout(PROBLEMS_WAIT_MAX, Box::pin(self.web.database.problem_count(PROBLEMS_MAX + 1)));
        let in_queue = async { timeout(PROBLEMS_WAIT_MAX, self.own_queue.as_ref()?.depth()).await.ok()?.ok() };
        let (stored, in_queue) = tokio::join!(stored, in_queue);
        let damaged = u64::from(self.web.database.damage().is_some());
        Frame {
            problems: damaged + stored.map_or(0, Result::unwrap_or_default) + in_queue.map_or(0, |depth| depth.dead),
            section: Some(section),
            leadership: Some(self.web.leadership.current()).filter(|_| !self.web.is_standalone),
        }
    }
}

impl Frame {
    /// Returns a header that tells nothing.
    pub(crate) fn without_menu() -> Self {
        Self { section: None, leadership: None, problems: 0 }
    }
}

/// Returns the whole HTML document.
pub(crate) fn page(frame: &Frame, title: &str, main: &Markup) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) " · Symphony" }
                link rel="icon" type="image/svg+xml" href="/app/icon.svg";
                link rel="stylesheet" href=(*STYLE_URL);
            }
            body {
                a.skip href="#main" { "Skip to content" }
                header.site {
                    div.bar {
                        a.brand href="/app/" { img src="/app/icon.svg" alt="" width="22" height="22"; "Symphony" }
                        @if frame.section.is_some() { (menu(frame)) }
                        @if let Some(leadership) = &frame.leadership { (cluster(leadership)) }
                    }
                }
                main #main { (main) }
            }
        }
    }
}

fn menu(frame: &Frame) -> Markup {
    html! {
        nav aria-label="Main" {
            (link(frame, Section::Items, "/app/", "Items"))
            (link(frame, Section::Changes, "/app/changes", "Changes"))
            (link(frame, Section::Compare, "/app/compare", "Compare"))
            (link(frame, Section::Sites, "/app/sites", "Sites"))
            (link(frame, Section::Lists, "/app/lists", "Lists"))
            (link(frame, Section::Rules, "/app/rules", "Rules"))
            (link(frame, Section::Files, "/app/files", "Files"))
            @if frame.leadership.is_some() { (link(frame, Section::Cluster, "/app/cluster", "Cluster")) }
            (link(frame, Section::Pipeline, "/app/pipeline", "Pipeline"))
            (link(frame, Section::Problems, "/app/problems", "Problems"))
            (link(frame, Section::Settings, "/app/settings", "Settings"))
            (link(frame, Section::Api, "/app/api", "API"))
        }
    }
}

/// Returns HTML whose text has no direction marks. Attributes keep theirs, because forms send names back.
pub(crate) fn without_marks(markup: Markup) -> String {
    let mut html = markup.into_string();
    let mut is_in_tag = false;
    // maud escapes angle brackets in text and in attributes.
    html.retain(|char| {
        is_in_tag = char == '<' || (is_in_tag && char != '>');
        is_in_tag || !is_mark(char)
    });
    html
}

fn link(frame: &Frame, section: Section, target: &str, text: &str) -> Markup {
    let current = (frame.section == Some(section)).then_some("page");
    html! {
        a href=(target) aria-current=[current] {
            (text)
            @if section == Section::Problems && frame.problems > 0 {
                " " span.count { (frame.problems.min(PROBLEMS_MAX)) @if frame.problems > PROBLEMS_MAX { "+" } }
            }
        }
    }
}

/// Returns this node, the leader and the term.
pub(crate) fn cluster(leadership: &Leadership) -> Markup {
    let (class, text) = match leadership.leader {
        _ if leadership.promoted.is_some() => ("leads", "leads".to_owned()),
        Some(leader) if leader == leadership.me => ("pending", "is becoming the leader".to_owned()),
        Some(leader) => ("follows", format!("follows node {leader}")),
        None => ("pending", "knows no leader".to_owned()),
    };
    html! {
        p.cluster #served-by title="The node that served this page" {
            span.dot.(class) aria-hidden="true" {}
            span { b { "Node " (leadership.me) } " " (text) }
            span.term { "term " (leadership.term) }
        }
    }
}

//! The frame of every page: HTML head, and a header with the state of the cluster.

use std::{sync::Arc, time::Duration};

use maud::{DOCTYPE, Markup, html};
use symphony_protocols::{broker::Broker, direction::is_mark};
use tokio::time::timeout;

use crate::web::{WebState, leadership::Leadership};

/// Highest number of problems in the menu.
const PROBLEMS_MAX: u64 = 999;

/// Longest wait for that number. The pages for operators must work without the database.
const PROBLEMS_WAIT_MAX: Duration = Duration::from_millis(300);

/// Entry of the main menu that a page belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Section {
    Items,
    Changes,
    Sites,
    Files,
    Cluster,
    Pipeline,
    Problems,
    Api,
    Other,
}

/// Content of the header.
#[derive(Clone, Debug)]
pub(super) struct Frame {
    section: Section,
    me: u16,
    term: u64,
    leader: Option<u16>,
    leads: bool,
    /// Entries of the page Problems, as far as they are known.
    problems: u64,
}

/// Reads the header of each page. Cheap to clone.
#[derive(Clone)]
pub(in crate::web) struct Frames {
    pub(in crate::web) web: WebState,
    /// A queue of this process. Its dead letters are not in the database.
    pub(in crate::web) own_queue: Option<Arc<dyn Broker>>,
}

impl Frames {
    /// Returns the header with the number of problems.
    pub(super) async fn read(&self, section: Section) -> Frame {
        let stored = timeout(PROBLEMS_WAIT_MAX, Box::pin(self.web.database.problem_count(PROBLEMS_MAX + 1)));
        let in_queue = async { timeout(PROBLEMS_WAIT_MAX, self.own_queue.as_ref()?.depth()).await.ok()?.ok() };
        let (stored, in_queue) = tokio::join!(stored, in_queue);
        Frame {
            problems: stored.map_or(0, Result::unwrap_or_default) + in_queue.map_or(0, |depth| depth.dead),
            ..Frame::new(&self.web.leadership.current(), section)
        }
    }
}

impl Frame {
    pub(super) fn new(leadership: &Leadership, section: Section) -> Self {
        Self {
            section,
            me: leadership.me,
            term: leadership.term,
            leader: leadership.leader,
            leads: leadership.promoted.is_some(),
            problems: 0,
        }
    }
}

/// Returns the whole HTML document.
pub(super) fn page(frame: &Frame, title: &str, main: &Markup) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) " · Symphony" }
                link rel="icon" type="image/svg+xml" href="/app/icon.svg";
                link rel="stylesheet" href=(*super::STYLE_URL);
            }
            body {
                a.skip href="#main" { "Skip to content" }
                header.site {
                    div.bar {
                        a.brand href="/app/" { img src="/app/icon.svg" alt="" width="22" height="22"; "Symphony" }
                        nav aria-label="Main" {
                            (link(frame, Section::Items, "/app/", "Items"))
                            (link(frame, Section::Changes, "/app/changes", "Changes"))
                            (link(frame, Section::Sites, "/app/sites", "Sites"))
                            (link(frame, Section::Files, "/app/files", "Files"))
                            (link(frame, Section::Cluster, "/app/cluster", "Cluster"))
                            (link(frame, Section::Pipeline, "/app/pipeline", "Pipeline"))
                            (link(frame, Section::Problems, "/app/problems", "Problems"))
                            (link(frame, Section::Api, "/app/api", "API"))
                        }
                        (cluster(frame))
                    }
                }
                main #main { (main) }
            }
        }
    }
}

/// Returns HTML whose text has no direction marks. Attributes keep theirs, because forms send names back.
pub(super) fn without_marks(markup: Markup) -> String {
    let (mut html, mut is_in_tag) = (markup.into_string(), false);
    // maud escapes angle brackets in text and in attributes.
    html.retain(|char| {
        is_in_tag = char == '<' || (is_in_tag && char != '>');
        is_in_tag || !is_mark(char)
    });
    html
}

fn link(frame: &Frame, section: Section, target: &str, text: &str) -> Markup {
    let current = (frame.section == section).then_some("page");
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
pub(super) fn cluster(frame: &Frame) -> Markup {
    let (class, text) = match frame.leader {
        _ if frame.leads => ("leads", "leads".to_owned()),
        Some(leader) if leader == frame.me => ("pending", "is becoming the leader".to_owned()),
        Some(leader) => ("follows", format!("follows node {leader}")),
        None => ("pending", "knows no leader".to_owned()),
    };
    html! {
        p.cluster #served-by title="The node that served this page" {
            span.dot.(class) aria-hidden="true" {}
            span { b { "Node " (frame.me) } " " (text) }
            span.term { "term " (frame.term) }
        }
    }
}

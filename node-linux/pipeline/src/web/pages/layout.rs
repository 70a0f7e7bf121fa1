//! The frame of every page: HTML head, and a header with the state of the cluster.

use maud::{DOCTYPE, Markup, html};
use symphony_adapters::direction::is_mark;

use crate::web::leadership::Leadership;

/// Entry of the main menu that a page belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Section {
    Items,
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
}

impl Frame {
    pub(super) fn new(leadership: &Leadership, section: Section) -> Self {
        Self {
            section,
            me: leadership.me,
            term: leadership.term,
            leader: leadership.leader,
            leads: leadership.promoted.is_some(),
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
    html! { a href=(target) aria-current=[current] { (text) } }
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

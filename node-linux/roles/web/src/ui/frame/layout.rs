//! The frame of every page: HTML head, and a header with the menu and the state of the cluster.

use std::sync::Arc;

use maud::{DOCTYPE, Markup, html};
use symphony_adapters::direction::is_mark;
use tokio::time::timeout;

use super::assets::StyleSheet;
use crate::{
    WebState,
    application::Navigation,
    leadership::Leadership,
    problems::{self, ProblemSummary},
};

/// Highest number of problems in the menu.
const PROBLEMS_MAX: u64 = 999;

/// Entry of the main menu that a page belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "most variants are the labels of their entries")]
pub enum Section {
    /// The start page of the application. Without managed sites, its pages belong to `Items`.
    Start,
    Items,
    Changes,
    /// The application's further entry.
    Application,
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

/// A link of the menu.
struct MenuEntry {
    section: Section,
    path: &'static str,
    label: &'static str,
}

impl MenuEntry {
    const fn new(section: Section, path: &'static str, label: &'static str) -> Self {
        Self { section, path, label }
    }
}

/// The entries between the start page and "More". The application's entry stands between the two lists.
const DATA_ENTRIES: [MenuEntry; 2] = [
    MenuEntry::new(Section::Items, "/app/items", "Items"),
    MenuEntry::new(Section::Changes, "/app/changes", "Changes"),
];
const SYSTEM_ENTRIES: [MenuEntry; 4] = [
    MenuEntry::new(Section::Cluster, "/app/cluster", "Cluster"),
    MenuEntry::new(Section::Pipeline, "/app/pipeline", "Pipeline"),
    MenuEntry::new(Section::Problems, "/app/problems", "Problems"),
    MenuEntry::new(Section::Settings, "/app/settings", "Settings"),
];

const MORE_ENTRIES: [MenuEntry; 6] = [
    MenuEntry::new(Section::Sites, "/app/sites", "Sites"),
    MenuEntry::new(Section::Lists, "/app/lists", "Lists"),
    MenuEntry::new(Section::Rules, "/app/rules", "Rules"),
    MenuEntry::new(Section::Files, "/app/files", "Files"),
    MenuEntry::new(Section::Pipeline, "/app/pipeline", "Pipeline"),
    MenuEntry::new(Section::Api, "/app/api", "API"),
];

/// Content of the header.
#[derive(Clone, Debug)]
pub struct Frame {
    /// None for somebody who may not see the pages.
    section: Option<Section>,
    /// None if there is no cluster to tell of.
    leadership: Option<Leadership>,
    problems: ProblemSummary,
    navigation: Option<&'static Navigation>,
    style_url: Arc<str>,
    /// Whether the start page is that of the application.
    has_managed: bool,
    /// Whether there are managed sites or items with money. Without them, the pages leave out what needs money.
    pub(crate) has_prices: bool,
}

/// Reads the header of each page. Cheap to clone.
#[derive(Clone)]
pub struct Frames {
    /// The state of the node.
    pub web: WebState,
}

impl Frames {
    /// Returns the header with the number of problems.
    pub async fn read(&self, section: Section) -> Frame {
        let defined = timeout(problems::PAGE_WAIT_MAX, self.web.definitions.current());
        let prices = timeout(problems::PAGE_WAIT_MAX, self.web.database.has_prices());
        let (problems, defined, prices) = tokio::join!(problems::summary(&self.web), defined, prices);
        let has_managed = matches!(defined, Ok(Ok(defined)) if !defined.managed.is_empty());
        Frame {
            problems,
            navigation: self.web.application.navigation(),
            style_url: self.web.style.url.clone(),
            has_managed,
            has_prices: has_managed || section == Section::Application || matches!(prices, Ok(Ok(true))),
            section: Some(if section == Section::Start && !has_managed { Section::Items } else { section }),
            leadership: (!self.web.is_standalone).then_some(self.web.leadership.current()),
        }
    }
}

impl Frame {
    /// Returns a header that tells nothing.
    pub(crate) fn without_menu(style: &StyleSheet) -> Self {
        Self {
            section: None,
            leadership: None,
            problems: ProblemSummary::default(),
            navigation: None,
            style_url: style.url.clone(),
            has_managed: false,
            has_prices: false,
        }
    }

    /// Returns the first entry of the menu.
    fn start(&self) -> MenuEntry {
        match self.navigation.filter(|_| self.has_managed) {
            Some(navigation) => MenuEntry::new(Section::Start, "/app/", navigation.start),
            None => MenuEntry::new(Section::Items, "/app/", "Items"),
        }
    }

    /// Returns the entries between the start page and "More".
    fn main_entries(&self) -> impl Iterator<Item = MenuEntry> {
        let own = self.navigation.map(|it| MenuEntry::new(Section::Application, it.page.path, it.page.label));
        DATA_ENTRIES.into_iter().chain(own).chain(SYSTEM_ENTRIES)
    }

    /// Returns whether one of the main entries is shown. `serve` has no cluster.
    fn shows(&self, entry: &MenuEntry) -> bool {
        match entry.section {
            // Without managed sites, Items is the start page.
            Section::Items => self.has_managed,
            Section::Application => self.has_prices,
            Section::Cluster | Section::Pipeline => self.leadership.is_some(),
            _ => true,
        }
    }

    /// Returns whether a main entry makes way on a phone. Five entries fit there, and a cluster has up to eight.
    fn is_under_more_on_phone(&self, entry: &MenuEntry) -> bool {
        match entry.section {
            Section::Items => self.has_managed,
            Section::Application => self.has_prices && self.leadership.is_some(),
            Section::Settings => self.leadership.is_some(),
            _ => false,
        }
    }

    /// Returns whether an entry belongs under "More".
    fn offers(&self, entry: &MenuEntry) -> bool {
        entry.section != Section::Pipeline || !self.shows(entry)
    }
}

/// Returns the whole HTML document.
pub fn page(frame: &Frame, title: &str, main: &Markup) -> Markup {
    page_with_head(frame, title, &html! {}, main)
}

/// Returns the document with further elements in its head.
pub(crate) fn page_with_head(frame: &Frame, title: &str, head: &Markup, main: &Markup) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (title) " · Symphony" }
                link rel="icon" type="image/svg+xml" href="/app/icon.svg";
                link rel="stylesheet" href=(frame.style_url);
                // Without `crossorigin`, a browser sends no cookies for it, and a proxy with a login refuses it.
                link rel="manifest" href="/app/manifest.json" crossorigin="use-credentials";
                (head)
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
                main #main { (headline(frame)) (main) }
            }
        }
    }
}

fn menu(frame: &Frame) -> Markup {
    let main: Vec<_> = frame.main_entries().collect();
    let more: Vec<_> = MORE_ENTRIES.iter().filter(|entry| frame.offers(entry)).collect();
    let is_under_more = more.iter().any(|entry| frame.section == Some(entry.section));
    html! {
        nav aria-label="Main" {
            (link(frame, &frame.start()))
            @for entry in main.iter().filter(|entry| frame.shows(entry)) {
                @if frame.is_under_more_on_phone(entry) { span.not-on-phone { (link(frame, entry)) } }
                @else { (link(frame, entry)) }
            }
            details {
                summary.current[is_under_more] { "More" }
                div {
                    @for entry in main.iter().filter(|entry| frame.is_under_more_on_phone(entry)) {
                        span.only-on-phone { (link(frame, entry)) }
                    }
                    @for entry in more { (link(frame, entry)) }
                }
            }
        }
    }
}

/// Returns one line with the gravest problem, on the start page and the pages below it.
fn headline(frame: &Frame) -> Markup {
    let problem = frame.problems.headline.as_ref().filter(|_| frame.section == Some(frame.start().section));
    html! {
        @if let Some(problem) = problem {
            a #headline href="/app/problems" { span { b { (problem.title) ":" } " " (problem.cause) } " " u { "What to do" } }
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

fn link(frame: &Frame, entry: &MenuEntry) -> Markup {
    let current = (frame.section == Some(entry.section)).then_some("page");
    let problems = frame.problems.total;
    html! {
        a href=(entry.path) aria-current=[current] {
            (entry.label)
            @if entry.section == Section::Problems && problems > 0 {
                " " span.count { (problems.min(PROBLEMS_MAX)) @if problems > PROBLEMS_MAX { "+" } }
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::application::Link;

    #[test]
    fn the_main_menu_has_the_items_once_with_and_without_managed_sites() {
        const LINK: Link = Link { path: "/app/other", label: "Other" };
        let navigation = Some(&Navigation { start: "Start", page: LINK, add: LINK });
        for has_managed in [false, true] {
            let html =
                menu(&Frame { navigation, has_managed, ..Frame::without_menu(&StyleSheet::new("")) }).into_string();
            let (main, _more) = html.split_once("<details>").unwrap();
            assert_eq!(main.matches(">Items<").count(), 1, "{html}");
        }
    }
}

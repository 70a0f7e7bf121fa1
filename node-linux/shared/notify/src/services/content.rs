//! The escaped parts of a message, from which each service builds its request.

use maud::html;
use serde_json::Value;
use url::Url;

/// A message whose texts and links are safe.
pub(super) struct Content<'a> {
    pub(super) title: &'a str,
    pub(super) lines: &'a [Line],
    /// The number of the other lines, with a link to all.
    pub(super) footer: Option<Line>,
}

/// A text, and where it leads.
pub(super) struct Line {
    pub(super) text: String,
    pub(super) url: Option<Url>,
}

/// The body of a request.
pub(super) struct Body {
    pub(super) json: Value,
    /// Whether it is within the service's limit.
    pub(super) fits: bool,
}

impl Body {
    /// Returns a body for a service that limits the bytes of the whole JSON.
    pub(super) fn limited(json: Value, size_max: usize) -> Self {
        Self { fits: json.to_string().len() <= size_max, json }
    }
}

impl Content<'_> {
    pub(super) fn all(&self) -> impl Iterator<Item = &Line> {
        self.lines.iter().chain(&self.footer)
    }

    /// Returns where a tap on the message leads: to its first link.
    pub(super) fn link(&self) -> Option<&Url> {
        self.all().find_map(|line| line.url.as_ref())
    }

    pub(super) fn plain(&self, with_links: bool) -> String {
        let line = |Line { text, url }: &Line| match url.as_ref().filter(|_| with_links) {
            Some(url) => format!("{text}\n{url}"),
            None => text.clone(),
        };
        let text = self.all().map(line).collect::<Vec<_>>().join("\n");
        if text.is_empty() { self.title.to_owned() } else { text }
    }

    pub(super) fn html(&self, line_break: &str) -> String {
        let line =
            |Line { text, url }: &Line| html! { (text) @if let Some(url) = url { " " a href=(url) { (host(url)) } } };
        let lines = [html! { b { (self.title) } }].into_iter().chain(self.all().map(line));
        lines.map(String::from).collect::<Vec<_>>().join(line_break)
    }
}

pub(super) fn host(url: &Url) -> &str {
    url.host_str().unwrap_or_default()
}

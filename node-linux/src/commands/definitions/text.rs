//! Formats sites, feeds and rules: as text for the terminal, and as TOML.

use serde_json::Value;
use symphony_adapters::unix_time::now_ms;
use symphony_cluster::operate::format_span;
use symphony_model::{
    definition::{DefinitionView, FeedTable, Kind, SiteTable, State},
    health::Condition,
    secret::PLACEHOLDER,
};

use super::keys::list_name;
use crate::{
    commands::{
        table as columns,
        table::{BAD, Cell, WARNING},
    },
    output::one_line,
};

/// Most characters of the last column of a list.
const SUMMARY_LEN_MAX: usize = 70;

/// Returns a sentence such as `Paused the site "shop".`
pub(super) fn done(verb: &str, definition: &DefinitionView) -> String {
    let is_paused = definition.state == State::Paused && verb != "Paused";
    let note = if is_paused { " It is paused." } else { "" };
    format!("{} the {} {:?}.{note}\n", one_line(verb), definition.kind.name(), definition.name)
}

pub(super) fn removed(definition: &DefinitionView) -> String {
    let items = "Its items are retired without alerts. Add the same name again, and they continue their history.\n";
    done("Removed", definition) + if definition.kind.has_items() { items } else { "" }
}

pub(super) fn list(kind: Kind, all: &[DefinitionView]) -> String {
    if all.is_empty() {
        let what = if kind == Kind::Site { "URL" } else { "NAME --set KEY=VALUE" };
        return format!("There is no {0}. Add one with `symphony {0} add {what}`.\n", kind.name());
    }
    let head = match kind {
        Kind::Site => ["NAME", "STATE", "LAST RUN", "ITEMS", "FROM", "START"],
        Kind::Feed => ["NAME", "STATE", "LAST LIST", "ITEMS", "FROM", "PATH"],
        Kind::Rule => ["NAME", "STATE", "", "", "FROM", "KEYS"],
    };
    let row = |definition: &DefinitionView| {
        let run = definition.last_run.as_ref();
        let ago = |at_ms: i64| format_span(now_ms().saturating_sub(at_ms).try_into().unwrap_or(0)) + " ago";
        [
            Cell::plain(&definition.name),
            state(definition),
            Cell::optional(run.map(|run| ago(run.finished_at_ms))),
            Cell::optional(run.map(|run| run.items_seen)),
            Cell::optional((definition.state != State::Undefined).then(|| owners(definition))),
            Cell::optional(summary(definition)),
        ]
    };
    let failures: String = all.iter().filter_map(link_failure).map(|it| format!("\n{}\n", one_line(&it))).collect();
    columns::format(head, all.iter().map(row)) + &failures
}

pub(super) fn tables(all: &[DefinitionView]) -> String {
    all.iter().map(table).collect::<Vec<_>>().join("\n")
}

/// Returns a definition as TOML, with comments on what is not among its keys.
pub(super) fn table(definition: &DefinitionView) -> String {
    let DefinitionView { kind, name, state, settings, declared_by, last_run, .. } = definition;
    let Some(keys) = settings.as_object() else {
        return format!("# The site {name:?} has items, but no settings: another publisher sends them.\n");
    };
    let hidden = match kind {
        Kind::Rule if keys.contains_key("name") => "is hidden. A rule of this name keeps its webhook and its channels.",
        _ => "is hidden. An edit keeps it, but a configuration file needs the value.",
    };
    let notes = [
        (*state == State::Paused).then(|| "Paused.".to_owned()),
        link_failure(definition),
        (!declared_by.is_empty()).then(|| format!("From the file of {}.", owners(definition))),
        settings.to_string().contains(PLACEHOLDER).then(|| format!("{PLACEHOLDER} {hidden}")),
    ];
    let findings = last_run.iter().flat_map(|run| &run.findings).map(|finding| format!("Last run: {}", finding.text));
    let mut text: String =
        notes.into_iter().flatten().chain(findings).map(|it| format!("# {}\n", one_line(&it))).collect();
    text += &format!("[[{}]]\n", list_name(*kind));
    let mut keys: Vec<_> = keys.iter().collect();
    // `false` sorts first. So the order is: `name`, then `start`, `path` or `url`, then the plain values, and then the
    // tables.
    keys.sort_by_key(|(key, value)| {
        (*key != "name", !matches!(key.as_str(), "start" | "path" | "url"), value.is_object())
    });
    for (key, value) in keys {
        match value.as_object().filter(|inner| !inner.is_empty()) {
            Some(inner) => {
                text.extend(inner.iter().map(|(name, it)| format!("{key}.{} = {}\n", quoted(name), toml(it))));
            }
            None => text += &format!("{} = {}\n", quoted(key), toml(value)),
        }
    }
    text
}

fn state(definition: &DefinitionView) -> Cell {
    let DefinitionView { kind, state, running_since_ms, .. } = definition;
    match definition.condition() {
        _ if *state == State::Paused => Cell::styled("paused", WARNING),
        _ if *kind == Kind::Rule => Cell::plain("active"),
        _ if definition.link_error.is_some() => Cell::styled("link fails", BAD),
        Condition::Broken => Cell::styled("broken", BAD),
        Condition::Overdue => Cell::styled("overdue", WARNING),
        _ if running_since_ms.is_some() => Cell::plain("running"),
        Condition::Incomplete => Cell::styled("incomplete", WARNING),
        Condition::Works => Cell::plain("works"),
        Condition::Unknown if *state == State::Undefined => Cell::plain("unknown"),
        Condition::Unknown => Cell::plain("waiting"),
    }
}

fn link_failure(DefinitionView { name, link_error, .. }: &DefinitionView) -> Option<String> {
    link_error.as_ref().map(|error| format!("The list of {name:?} cannot be fetched: {error}."))
}

fn owners(definition: &DefinitionView) -> String {
    let files = definition.declared_by.iter();
    let mut labels: Vec<_> =
        files.map(|it| format!("{}{}", it.label, if it.counts { "" } else { " (differs)" })).collect();
    labels.sort_unstable();
    if labels.is_empty() { "API".to_owned() } else { labels.join(", ") }
}

fn summary(DefinitionView { kind, settings, .. }: &DefinitionView) -> Option<String> {
    let (text, more) = match kind {
        Kind::Site => {
            let site = SiteTable::from(settings);
            let (first, more) = site.urls().split_first()?;
            (first.clone(), if more.is_empty() { String::new() } else { format!(" and {} more", more.len()) })
        }
        Kind::Feed => {
            let feed = FeedTable::from(settings);
            (feed.url.or(feed.path)?, String::new())
        }
        Kind::Rule => {
            let keys = settings.as_object()?.iter().filter(|(key, _)| *key != "name");
            (keys.map(|(key, value)| format!("{key}={}", toml(value))).collect::<Vec<_>>().join(" "), String::new())
        }
    };
    let cut = if text.chars().count() > SUMMARY_LEN_MAX { "…" } else { "" };
    Some(format!("{text:.SUMMARY_LEN_MAX$}{cut}{more}"))
}

fn toml(value: &Value) -> String {
    toml::Value::try_from(value).map(|value| value.to_string()).unwrap_or_default()
}

fn quoted(key: &str) -> String {
    let is_bare = !key.is_empty() && key.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-'));
    // A string of JSON is one of TOML, and stays on its line.
    if is_bare { key.to_owned() } else { Value::from(key).to_string() }
}

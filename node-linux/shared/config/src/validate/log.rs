//! Checks the section `[log]`.

use tracing_subscriber::filter::LevelFilter;

use super::{Check, Path};
use crate::section::Log;

/// What follows `symphony` in the names of the own crates.
const OWN_CRATES: &[&str] = &[
    "",
    "_",
    "_adapters",
    "_client",
    "_cluster",
    "_config",
    "_extract",
    "_faults",
    "_feed",
    "_manager",
    "_model",
    "_notify",
    "_prices",
    "_prices_extract",
    "_prices_feed",
    "_prices_model",
    "_prices_scraper",
    "_prices_store",
    "_prices_web",
    "_raft",
    "_routes",
    "_scraper",
    "_service",
    "_shop",
    "_store",
    "_web",
];

/// The libraries that write to the log.
const LIBRARIES: &[&str] = &[
    "amq_protocol_tcp",
    "async_rs",
    "axum",
    "cookie_store",
    "h2",
    "html5ever",
    "hyper_util",
    "lapin",
    "lettre",
    "mio",
    "reqwest",
    "rustls",
    "selectors",
    "sqlx_core",
    "sqlx_postgres",
    "sqlx_sqlite",
    "suppaftp",
    "tcp_stream",
    "tokio_rustls",
    "tokio_util",
    "tower_http",
    "tracing",
];

pub(super) fn check(check: &mut Check<'_>, log: &Log) {
    let path = Path::new("log", "filter");
    if let Some(word) = log.filter.split(',').map(str::trim).find(|directive| is_unknown_word(directive)) {
        let message = format!(
            "{word:?} is neither a level nor a module; the levels are off, error, warn, info, debug and trace, and a \
             module is written as in \"info,symphony_cluster=debug\""
        );
        check.problem(&path, message);
    } else if let Err(error) = log.parse_filter() {
        check.problem(&path, format!("not a filter such as info or symphony=debug,warn: {error}"));
    }
}

/// Returns whether a directive is a bare word that selects no module. It would turn the rest of the log off.
fn is_unknown_word(directive: &str) -> bool {
    let is_bare = !directive.is_empty() && !directive.contains(['=', '[', ']', '{', '}']);
    let (name, modules) = directive.split_once("::").unwrap_or((directive, ""));
    let is_path = modules.chars().all(|letter| letter.is_ascii_alphanumeric() || "_:".contains(letter));
    let is_named = |known: &str| known.strip_prefix(name).is_some_and(|rest| rest.is_empty() || rest.starts_with('_'));
    let is_own = name.strip_prefix("symphony").is_some_and(|rest| OWN_CRATES.contains(&rest));
    let is_module = is_path && (is_own || LIBRARIES.iter().copied().any(is_named));
    is_bare && !is_module && directive.parse::<LevelFilter>().is_err()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_may_name_each_crate_of_the_program() {
        let workspace: toml::Table = include_str!("../../../../../Cargo.toml").parse().unwrap();
        let is_of_program = |path: &toml::Value| !path.as_str().unwrap().starts_with("tests");
        let dependencies = workspace["workspace"]["dependencies"].as_table().unwrap();
        let crates = dependencies.iter().filter(|(_, dependency)| dependency.get("path").is_some_and(is_of_program));
        let modules: Vec<_> = crates.map(|(name, _)| name.replace('-', "_") + "::module").collect();
        assert!(!modules.is_empty());

        let refused: Vec<_> = modules.iter().filter(|module| is_unknown_word(module)).collect();
        assert!(refused.is_empty(), "OWN_CRATES lacks {refused:?}");
    }
}

//! Filters of the log that were written for earlier releases.
//!
//! A filter names modules, and modules move. So for each directive with an old name, one with the new name is added:
//! `symphony_core=debug` also gives `symphony_raft=debug`.

use tracing_subscriber::filter::{Directive, Targets};

/// Modules that have moved, with their submodules: the old name and the new one. A module without log lines needs no
/// row.
///
/// Append a row for each move, and change no other: a row also applies to the names that earlier rows have given. A
/// module that was split has a row for each part. A name that ends in `*` is the module without its submodules, which
/// have their own rows.
const MOVES: &[(&str, &str)] = &[
    // Names of release 0.0.
    ("symphony_core", "symphony_raft"),
    ("symphony_adapters::broker::embedded::store", "symphony_adapters::broker::embedded::queue_file"),
    ("symphony_adapters::ftp_server::events", "symphony_adapters::ftp_server::session"),
    ("symphony::dev", "symphony::roles::dev"),
    ("symphony::manager", "symphony::roles::manager"),
    ("symphony::manager::dead_file_api", "symphony::roles::manager::dead_api"),
    ("symphony::manager::dead_letter_api", "symphony::roles::manager::dead_api"),
    ("symphony::manager::dead_mail_api", "symphony::roles::manager::dead_api"),
    ("symphony::manager::pump::deliver", "symphony::roles::manager::pump::upload"),
    ("symphony::manager::pump::settle", "symphony::roles::manager::pump::acknowledge"),
    ("symphony::scraper", "symphony::roles::scraper"),
    ("symphony::shop", "symphony::roles::shop"),
    ("symphony::web", "symphony::roles::web"),
    // Names of release 0.1.
    ("symphony::roles::scraper::robots", "symphony::roles::scraper::gate"),
    ("symphony::roles::dev", "symphony::dev"),
    ("symphony::cluster", "symphony_cluster::operate"),
    ("symphony::election", "symphony_cluster::election"),
    ("symphony::keys", "symphony_cluster::keys"),
    ("symphony::roles::exec", "symphony_cluster::exec"),
    ("symphony::roles::node", "symphony_cluster::role"),
    ("symphony::format", "symphony_service::format"),
    ("symphony::shutdown", "symphony_service::shutdown"),
    ("symphony::systemd", "symphony_service::systemd"),
    ("symphony::roles::dependencies", "symphony_pipeline::database"),
    ("symphony::roles::manager", "symphony_pipeline::manager"),
    ("symphony::roles::web", "symphony_pipeline::web"),
    ("symphony::roles::web::watchdog", "symphony_service::own_client"),
    ("symphony::roles::shop", "symphony_shop"),
    ("symphony::roles::scraper::*", "symphony_scraper"),
    ("symphony::roles::scraper::crawl", "symphony_scraper::fetch::crawl"),
    ("symphony::roles::scraper::deliver", "symphony_scraper::deliver::upload"),
    ("symphony::roles::scraper::fetch", "symphony_scraper::fetch::client"),
    ("symphony::roles::scraper::foreign", "symphony_scraper::remember::foreign"),
    ("symphony::roles::scraper::gate", "symphony_scraper::fetch::robots::gate"),
    ("symphony::roles::scraper::publish", "symphony_scraper::deliver::publish"),
    ("symphony::roles::scraper::robots", "symphony_scraper::fetch::robots"),
    ("symphony::roles::scraper::run", "symphony_scraper::run"),
    ("symphony::roles::scraper::scrape", "symphony_scraper::schedule"),
    ("symphony::roles::scraper::seen", "symphony_scraper::remember::seen"),
    ("symphony::roles::scraper::visit", "symphony_scraper::fetch::visit"),
    // Names of release 0.2.
    ("symphony::dev", "symphony_program::dev"),
    ("symphony::logging", "symphony_program::logging"),
    ("symphony_adapters", "symphony_protocols"),
    ("symphony_adapters::store", "symphony_protocols::state_file"),
    ("symphony_adapters::database", "symphony_protocols::sql"),
    ("symphony_adapters::database", "symphony_store"),
    ("symphony_adapters::database::items::order", "symphony_store::items::messages"),
    ("symphony_adapters::database::open", "symphony_store::schema::open"),
    // Names of release 0.2.1.
    ("symphony_pipeline::web::failure", "symphony_pipeline::problem"),
    ("symphony_pipeline::manager", "symphony_manager"),
    ("symphony_pipeline::manager::finder", "symphony_manager::leader_search"),
    ("symphony_pipeline::manager::parts", "symphony_manager::role"),
    ("symphony_pipeline::manager::probe", "symphony_manager::health"),
    ("symphony_pipeline::manager::pump", "symphony_manager::consumer"),
    ("symphony_pipeline::manager::pump::turn", "symphony_manager::consumer::standby"),
    ("symphony_pipeline::manager::route", "symphony_manager::known_leader"),
    ("symphony_pipeline::manager::traffic", "symphony_manager::redirect"),
    ("symphony_pipeline::web", "symphony_web"),
    ("symphony_pipeline::web::clock", "symphony_web::leader::clock"),
    ("symphony_pipeline::web::definitions::routes", "symphony_web::api::definitions"),
    ("symphony_pipeline::web::duty", "symphony_web::leader::task"),
    ("symphony_pipeline::web::export", "symphony_pipeline::export"),
    ("symphony_pipeline::web::feeds", "symphony_web::leader::price_lists"),
    ("symphony_pipeline::web::pages", "symphony_web::ui"),
    ("symphony_pipeline::web::retention", "symphony_web::leader::retention"),
    ("symphony_cluster::election::rivals", "symphony_cluster::election::split_brain"),
    ("symphony_cluster::election::survey", "symphony_cluster::election::discovery"),
    ("symphony_cluster::operate::outlast", "symphony_cluster::operate::follower_shutdown"),
    ("symphony_protocols::broker::amqp::answer", "symphony_protocols::broker::amqp::rpc_server"),
    ("symphony_protocols::ftp::transfer", "symphony_protocols::ftp::session::transfer"),
    ("symphony_scraper::deliver", "symphony_scraper::publish"),
    ("symphony_scraper::deliver::publish", "symphony_scraper::publish::items"),
    ("symphony_scraper::deliver::queue_watch", "symphony_scraper::schedule::queue_watch"),
    ("symphony_scraper::deliver::runs", "symphony_scraper::publish::run_messages"),
    ("symphony_scraper::fetch::falls", "symphony_scraper::fetch::price_drops"),
    ("symphony_scraper::remember", "symphony_scraper::state"),
    ("symphony_scraper::remember::foreign", "symphony_scraper::state::unknown_lines"),
    ("symphony_scraper::schedule::contact", "symphony_scraper::schedule::poller"),
    ("symphony_web::definitions", "symphony_web::background::declaration"),
    ("symphony_web::definitions", "symphony_web::leader::definitions"),
    ("symphony_manager::dead_api", "symphony_manager::api::dead"),
    ("symphony_manager::leader_api", "symphony_manager::api::leader"),
    ("symphony_manager::redirect", "symphony_manager::api::forward"),
    ("symphony_web::database_health", "symphony_web::background::database_health"),
    ("symphony_web::shared_database", "symphony_web::background::shared_database"),
    ("symphony_web::ui::response", "symphony_web::ui::frame::response"),
    ("symphony_web::watchdog", "symphony_web::background::watchdog"),
    ("symphony_scraper::fetch::client", "symphony_protocols::tls::system"),
    ("symphony_program::serve::leader", "symphony_program::serve::single_node"),
    ("symphony_web::background::declaration", "symphony_web::background::config_sync"),
    ("symphony_manager::consumer::round", "symphony_manager::consumer::attempt"),
    // Names of release 0.2.6.
    ("symphony_pipeline", "symphony_routes"),
    ("symphony_manager::files", "symphony_manager::ftp_poll"),
    ("symphony_web::leader::price_lists", "symphony_web::prices::leader::price_lists"),
];

/// Returns the directives that give moved modules the levels of their old names. Of two directives for one module the
/// later counts, so these go before `directives`.
pub(crate) fn for_moved_modules(directives: &[&str]) -> Vec<String> {
    let mut parts: Vec<_> = directives.iter().map(|directive| split(directive)).collect();
    // The more specific of two old names wins.
    parts.sort_by_key(|(target, _)| target.len());
    let renamed = |(target, rest)| new_names(target, MOVES).into_iter().map(move |name| format!("{name}{rest}"));
    parts.into_iter().flat_map(renamed).collect()
}

/// Returns whether this is a directive such as `*=info`, which selects no module, and which release 0.1 accepts.
pub(crate) fn selects_nothing(directive: &str) -> bool {
    !directive.contains('[') && directive.parse::<Directive>().is_err() && directive.parse::<Targets>().is_ok()
}

/// Splits `target[span]=level` after the target.
fn split(directive: &str) -> (&str, &str) {
    directive.split_at(directive.find(['[', '=']).unwrap_or(directive.len()))
}

/// Returns the other names of the modules that `target` selected. A target selects every module that begins with it.
fn new_names(target: &str, moves: &[(&str, &str)]) -> Vec<String> {
    let mut names = vec![target.to_owned()];
    for (old, new) in moves {
        for name in names.clone() {
            let moved = match name.strip_prefix(old) {
                Some(submodule) if submodule.starts_with(':') => format!("{new}{submodule}"),
                _ if old.starts_with(&name) => (*new).to_owned(),
                _ => continue,
            };
            // A longer name for a module that is selected already would override other directives.
            if !names.iter().any(|name| moved.starts_with(name)) {
                names.push(moved);
            }
        }
    }
    names.split_off(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_follows_its_module_through_every_move() {
        let moves = [("app::a", "app::roles::a"), ("app::a::b", "app::roles::a::c"), ("app::roles::a", "other")];
        for (target, expected) in [
            ("app::a", &["app::roles::a", "other"][..]),
            ("app::a::b", &["app::roles::a::b", "app::roles::a::c", "other::b", "other::c"]),
            ("app::roles", &["other"]),
            ("app", &["other"]),
            ("app::ab", &[]),
            ("", &[]),
        ] {
            assert_eq!(new_names(target, &moves), expected, "{target}");
        }
    }

    #[test]
    fn an_old_name_selects_its_module_and_no_neighbour() {
        let is_selected = |old, module: &str| new_names(old, MOVES).iter().any(|name| module.starts_with(name));
        for (old, module, neighbour) in [
            ("symphony::cluster", "symphony_cluster::operate::history", "symphony_cluster::election"),
            ("symphony::roles::dev", "symphony_program::dev::nodes", "symphony_program::logging"),
            ("symphony_adapters::database", "symphony_store::fence::eviction", "symphony_protocols::broker"),
            ("symphony_adapters::broker", "symphony_protocols::broker::amqp", "symphony_store"),
            ("symphony::logging", "symphony_program::logging::queue", "symphony_program::dev"),
            ("symphony::roles", "symphony_cluster::exec", "symphony_cluster::keys"),
            ("symphony::web::leadership", "symphony_web::leadership", "symphony_web::api::files"),
            ("symphony_pipeline", "symphony_manager::consumer", "symphony_scraper"),
            (
                "symphony_pipeline::web::feeds",
                "symphony_web::prices::leader::price_lists",
                "symphony_web::leader::retention",
            ),
            ("symphony_web::leader", "symphony_web::prices::leader::price_lists::import", "symphony_web::node"),
            ("symphony_pipeline", "symphony_routes::export::body", "symphony_raft"),
            ("symphony::manager::files", "symphony_manager::ftp_poll::fetch", "symphony_manager::faults"),
            ("symphony_pipeline::database", "symphony_routes::database", "symphony_routes::problem"),
            ("symphony::web::failure", "symphony_routes::problem", "symphony_routes::database"),
            ("symphony::scraper", "symphony_scraper::fetch::client", "symphony_shop"),
            ("symphony::scraper::fetch", "symphony_scraper::fetch::client", "symphony_scraper::fetch::crawl"),
            (
                "symphony::roles::scraper::deliver",
                "symphony_scraper::publish::upload",
                "symphony_scraper::publish::items",
            ),
        ] {
            assert!(is_selected(old, module), "{old} misses {module}");
            assert!(!is_selected(old, neighbour), "{old} selects {neighbour}");
        }
    }
}

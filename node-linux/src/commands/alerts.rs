//! `symphony alerts test`: shows which of the latest changes each rule would have reported.

use std::{
    collections::{HashMap, hash_map::Entry},
    fmt::Write as _,
    process::ExitCode,
    time::Duration,
};

use clap::{Args, Subcommand};
use serde::{Deserialize as _, Serialize};
use symphony_adapters::http::ClientError;
use symphony_client::WebClient;
use symphony_config::{AlertSettings, Config, Sources};
use symphony_model::{
    alert::{Alert, Recipients, Rule},
    change::{Change, ChangeFeed},
    definition::Kind,
    secret::PLACEHOLDER,
};
use symphony_notify::{Line, MailAccount, Notices, dry_run, encoded, many, sample};
use symphony_prices_model::alerts::PriceObserver;

use super::{
    definitions,
    manager::{self, ManagerTarget, format_time},
};
use crate::{
    output::{self, one_line},
    tracker,
};

/// Longest request to the manager.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Changes in one request. Large items must fit into the client's limit for a response.
const PAGE_LEN: u32 = 50;

/// Most alerts that the text shows for a rule.
const SHOWN_MAX: usize = 10;

#[derive(Debug, Subcommand)]
pub(crate) enum AlertsCommand {
    /// Show which of the latest changes each rule of this configuration and of the cluster would have reported
    Test(TestOptions),
}

#[derive(Debug, Args)]
pub(crate) struct TestOptions {
    #[command(flatten)]
    manager: ManagerTarget,
    /// Name of a rule [default: all]
    #[arg(value_name = "RULE")]
    rule: Option<String>,
    /// Number of the latest changes to try
    #[arg(long, value_name = "NUMBER", default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    last: u32,
    /// Send a sample to the recipients, the webhook and the channels of each rule, from this machine
    #[arg(long)]
    send: bool,
}

/// The output of the command.
#[derive(Serialize)]
struct Trial {
    /// Number of the changes that were tried.
    changes: usize,
    rules: Vec<RuleTrial>,
}

#[derive(Serialize)]
struct RuleTrial {
    rule: String,
    /// The oldest first.
    alerts: Vec<Alert>,
    /// What became of the sample.
    #[serde(skip_serializing_if = "Option::is_none")]
    sample: Option<String>,
    #[serde(skip)]
    channel: Recipients,
}

impl AlertsCommand {
    pub(crate) fn manager(&self) -> &ManagerTarget {
        let Self::Test(options) = self;
        &options.manager
    }

    pub(crate) fn run(&self, sources: &Sources) -> ExitCode {
        let Self::Test(options) = self;
        let loaded = match sources.load() {
            Ok(loaded) => loaded,
            Err(error) => return output::refuse(&error),
        };
        let mut rules = symphony_notify::rules(&loaded.config);
        let stored = definitions::stored(Kind::Rule, options.manager.url.as_ref(), &loaded.config);
        // A rule of the configuration wins over a stored rule of the same name, because it may be a draft of that rule.
        let own: Vec<_> = rules.iter().map(|rule| rule.recipients.rule.clone()).collect();
        rules.extend(stored.into_iter().filter(|stored| !own.contains(&stored.name)).filter_map(|stored| {
            let rule = AlertSettings::deserialize(stored.settings).ok()?.rule(0);
            Some(Rule { recipients: Recipients { rule: stored.name, ..rule.recipients }, ..rule })
        }));
        let rules = match select_rules(rules, options.rule.as_deref()) {
            Ok(rules) => rules,
            Err(error) => return output::fail(error),
        };
        let mut has_failed = false;
        let request = async |client: &WebClient, url: &str| {
            let mut trial = try_rules(client, url, &rules, options.last).await?;
            for (rule, tried) in rules.iter().zip(&mut trial.rules).filter(|_| options.send) {
                let sent = send_sample(&loaded.config, url, rule, tried.alerts.last()).await;
                has_failed |= sent.is_err();
                tried.sample = Some(sent.unwrap_or_else(|error| format!("not sent: {error}")));
            }
            Ok(trial)
        };
        let code = manager::run(&options.manager, sources, request, describe);
        if has_failed { ExitCode::FAILURE } else { code }
    }
}

/// Returns the rule with this name, or else all.
fn select_rules(mut rules: Vec<Rule>, name: Option<&str>) -> Result<Vec<Rule>, String> {
    if rules.is_empty() {
        return Err(
            "the configuration has no [[alerts]]: add a rule with `symphony rule add`, or name the file of the web nodes with --config".into()
        );
    }
    if let Some(name) = name {
        let names: Vec<_> = rules.iter().map(|rule| format!("{:?}", rule.recipients.rule)).collect();
        rules.retain(|rule| rule.recipients.rule == name);
        if rules.is_empty() {
            return Err(format!("no rule is called {name:?}; the rules are {}", names.join(", ")));
        }
    }
    Ok(rules)
}

/// Sends a sample from this machine, and returns where it went.
async fn send_sample(config: &Config, manager_url: &str, rule: &Rule, alert: Option<&Alert>) -> Result<String, String> {
    if rule.recipients.has_hidden_webhook() {
        return Err(
            "the database shows no webhook; put the rule with its URL into a file, and name it with --config".into()
        );
    } else if rule.recipients.notify.iter().any(|url| url.contains(PLACEHOLDER)) {
        return Err(
            "the database shows no channel; send the test from the rule's page, or with POST /v1/samples".into()
        );
    }
    let tls = config.tls.client().map_err(|error| error.to_string())?;
    let mailer = match MailAccount::from_config(&config.mail) {
        Some(account) => account.mailer(&tls).map_err(|error| error.to_string()),
        None => Err("set mail.url and mail.to in this configuration".to_owned()),
    };
    let mail = mailer.as_ref().map_err(String::as_str);
    let notices = Notices::new(config.web.public_url.as_deref().unwrap_or(manager_url), tracker::phrasing());
    let channel = Recipients {
        compared_site: rule.money.compared_site.clone(),
        limits: rule.limits.clone(),
        ..rule.recipients.clone()
    };
    sample::send(mail, &tls, &notices, &channel.split([].into_iter(), Duration::ZERO), alert).await
}

async fn try_rules(client: &WebClient, url: &str, rules: &[Rule], last: u32) -> Result<Trial, ClientError> {
    let changes = latest_changes(client, url, last).await?;
    let observer = PriceObserver::default();
    let mut items = HashMap::new();
    for id in rules.iter().flat_map(|rule| dry_run::needed_items(rule, &changes, &observer)) {
        if let Entry::Vacant(place) = items.entry(id) {
            let path = format!("/v1/items/{}", encoded(place.key()));
            place.insert(client.get_json(url, &path, TIMEOUT).await?);
        }
    }
    let tried = |rule: &Rule| RuleTrial {
        rule: rule.recipients.rule.clone(),
        alerts: dry_run::alerts(rule, &changes, &items, &observer),
        sample: None,
        channel: rule.for_alert().recipients,
    };
    Ok(Trial { changes: changes.len(), rules: rules.iter().map(tried).collect() })
}

/// Returns the `last` changes, the oldest first.
async fn latest_changes(client: &WebClient, url: &str, last: u32) -> Result<Vec<Change>, ClientError> {
    let mut changes = Vec::new();
    // A cursor such as `-1000` begins with the latest 1,000 changes.
    let mut cursor = format!("-{last}");
    loop {
        let path = format!("/v1/changes?limit={PAGE_LEN}&cursor={}", encoded(&cursor));
        let ChangeFeed { rows, next, more } = client.get_json(url, &path, TIMEOUT).await?;
        changes.extend(rows);
        if !more || changes.len() >= last as usize {
            changes.truncate(last as usize);
            return Ok(changes);
        }
        cursor = next;
    }
}

fn describe(trial: &Trial) -> String {
    let mut text = String::new();
    // Writing to a string cannot fail.
    for RuleTrial { rule, alerts, sample, channel } in &trial.rules {
        let _ = writeln!(
            text,
            "{}: {} of the latest {}",
            one_line(rule),
            alerts.len(),
            many(trial.changes as u64, "change")
        );
        for Alert { change, .. } in alerts.iter().rev().take(SHOWN_MAX) {
            let line = one_line(&format!("{}  {}", change.site, Line::new(change, channel, &*tracker::phrasing())));
            let _ = writeln!(text, "  {}  {line}", format_time(change.at_ms));
        }
        if alerts.len() > SHOWN_MAX {
            let _ = writeln!(text, "  and {} earlier; --json shows all", alerts.len() - SHOWN_MAX);
        }
        text.extend(sample.iter().map(|sample| format!("  sample {}\n", one_line(sample))));
    }
    text
}

//! Reads the URLs that the services hand out to their users.

use std::collections::BTreeMap;

use url::Url;

use super::{Destination, Service};

/// Returns such a URL in Apprise's syntax.
pub(super) fn to_apprise_url(url: &str) -> Option<String> {
    let (scheme, rest) = url.split_once("://")?;
    let secure = match scheme.to_ascii_lowercase().as_str() {
        "https" => "s",
        "http" => "",
        _ => return None,
    };
    let (host, rest) = rest.split_once('/')?;
    let name = host.to_ascii_lowercase();
    let name = ["www.", "ptb.", "canary."].iter().find_map(|prefix| name.strip_prefix(prefix)).unwrap_or(&name);
    match name.trim_end_matches(":443") {
        "ntfy.sh" => Some(format!("ntfys://ntfy.sh/{rest}")),
        "discord.com" | "discordapp.com" => {
            Some(format!("discord://{}", rest.strip_prefix("api/")?.split_once("webhooks/")?.1))
        }
        "hooks.slack.com" => match rest.split_once('/')? {
            ("services", hook) => Some(format!("slack://{hook}")),
            ("triggers", hook) => Some(slack(hook, "trigger")),
            ("workflows", hook) => Some(slack(hook, "workflow")),
            _ => None,
        },
        "hooks.slack-gov.com" => Some(slack(rest.strip_prefix("services/")?, "gov-hook")),
        "api.telegram.org" => Some(format!("tgram://{}", rest.replacen("/sendMessage", "", 1))),
        name if name.ends_with(".webhook.office.com") || name == "outlook.office.com" => Some("msteams://".into()),
        _ => teams(host, rest).or_else(|| own_server(secure, &format!("{host}/{rest}"))),
    }
}

/// Takes the URL of a workflow as it is. Apprise's syntax has no place for another trigger, or for `tenantId`.
pub(super) fn workflow(url: &str) -> Option<Destination> {
    let url = Url::parse(url).ok().filter(|url| url.scheme() == "https")?;
    let (way, _) = url.path().trim_end_matches('/').strip_suffix("/paths/invoke")?.split_once("/triggers/")?;
    let (_, workflow) = way.rsplit_once("/workflows/")?;
    let (_, signature) = url.query_pairs().find(|(name, value)| name == "sig" && !value.is_empty())?;
    Some(Destination {
        service: Service::Teams,
        endpoint: url.to_string(),
        target: None,
        login: None,
        options: BTreeMap::new(),
        secrets: vec![workflow.to_owned(), signature.into_owned()],
    })
}

fn slack(hook: &str, mode: &str) -> String {
    let separator = if hook.contains('?') { '&' } else { '?' };
    format!("slack://{hook}{separator}mode={mode}")
}

fn teams(host: &str, rest: &str) -> Option<String> {
    let (path, query) = rest.split_once("/triggers/manual/paths/invoke")?;
    let (way, workflow) = path.rsplit_once("workflows/")?;
    let route = way.split_once("/cu/").map(|(_, route)| format!("&route={}", route.trim_end_matches('/')));
    let automate = if way.is_empty() { "" } else { "&pa=yes" };
    Some(format!("workflows://{host}/{workflow}{query}{automate}{}", route.unwrap_or_default()))
}

/// Tells the servers of Gotify and Apprise by their paths.
fn own_server(secure: &str, address: &str) -> Option<String> {
    if let Some((server, token)) = address.split_once("/message?token=") {
        return Some(format!("gotify{secure}://{server}/{}", token.replacen('&', "?", 1)));
    }
    let (server, key) = address.rsplit_once("/notify/").filter(|(_, key)| !key.trim_end_matches('/').contains('/'))?;
    Some(format!("apprise{secure}://{server}/{key}"))
}

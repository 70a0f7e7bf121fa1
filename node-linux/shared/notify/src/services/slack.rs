//! Formats a message for a webhook, a workflow or a bot of Slack, and finds the user of a mail address.

use std::time::Duration;

use reqwest::Client;
use serde_json::{Value, json};
use symphony_model::alert::{
    Destination,
    destination::{Login, Service},
};

use super::content::{Body, Content, Line, host};
use crate::{
    receiver::{Receiver, WebhookError},
    text::encoded,
};

/// Least time between messages.
pub(super) const PAUSE: Duration = Duration::from_secs(1);

/// Largest request with blocks, in bytes. Slack refuses about 13,000.
const BLOCKS_SIZE_MAX: usize = 12_000;

/// Largest request to a workflow, in bytes.
const WORKFLOW_SIZE_MAX: usize = 4000;

pub(super) fn body(destination: &Destination, content: &Content<'_>) -> Body {
    let is_workflow = destination.login.is_none() && !destination.endpoint.contains("/services/");
    if is_workflow {
        // A workflow takes only variables with text.
        Body::limited(json!({"text": format!("{}\n{}", content.title, content.plain(true))}), WORKFLOW_SIZE_MAX)
    } else {
        Body::limited(blocks(content), BLOCKS_SIZE_MAX)
    }
}

/// Returns the destination with the id of the user, if its target is a mail address in Slack.
pub(crate) async fn find_user(
    client: &Client,
    receiver: Receiver<'_>,
    to: &Destination,
) -> Result<Option<Destination>, WebhookError> {
    let is_address = |target: &&str| to.service == Service::Slack && target.find('@').is_some_and(|at| at > 0);
    let Some(address) = to.target.as_deref().filter(is_address) else { return Ok(None) };
    let Some(Login::Token(token)) = &to.login else {
        return Err(receiver.refused("only a bot that asks for the user of a mail address".into()));
    };
    let url = to.endpoint.replace("chat.postMessage", &format!("users.lookupByEmail?email={}", encoded(address)));
    let found = receiver.send(client.get(url).bearer_auth(token), String::new()).await?;
    Ok(Some(Destination { target: Some(receiver.member(&found, "/user/id")?), ..to.clone() }))
}

/// Slack reads no markup in these blocks. The `text` is for notifications.
fn blocks(content: &Content<'_>) -> Value {
    let section = |Line { text, url }: &Line| {
        let link = url.iter().map(|url| json!({"type": "link", "url": url, "text": host(url)}));
        let elements: Vec<_> = [json!({"type": "text", "text": format!("{text} ")})].into_iter().chain(link).collect();
        json!({"type": "rich_text_section", "elements": elements})
    };
    let header = json!({"type": "header", "text": {"type": "plain_text", "text": content.title, "emoji": false}});
    let lines = content.all().map(|line| json!({"type": "rich_text", "elements": [section(line)]}));
    let first =
        content.lines.first().filter(|_| content.all().count() == 1).map(|Line { text, .. }| format!(": {text}"));
    let text = format!("{}{}", content.title, first.unwrap_or_default()).replace('&', "&amp;");
    let blocks: Vec<_> = [header].into_iter().chain(lines).collect();
    json!({"text": text, "mrkdwn": false, "unfurl_links": false, "blocks": blocks})
}

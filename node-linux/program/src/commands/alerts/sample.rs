//! Sends a sample of a rule's alerts from this machine, so that the server's answer reaches the terminal.

use std::error::Error;

use serde_json::json;
use symphony_config::Config;
use symphony_model::{
    alert::{Alert, Channel},
    change::ChangeSummary,
    steering::definition::PLACEHOLDER,
};
use symphony_pipeline::{
    alerts::{Notices, webhook::WebhookClient},
    manager::mailer,
};
use symphony_protocols::{smtp::OutgoingMail, unix_time::now_ms};
use symphony_store::Bundle;

/// Sends `alert`, or else an invented one. Returns where it went.
pub(super) async fn send(
    config: &Config,
    manager_url: &str,
    channel: &Channel,
    alert: Option<&Alert>,
) -> Result<String, Box<dyn Error>> {
    let mut alert = alert.cloned().map_or_else(invented, Ok)?;
    // A receiver must not take the sample for a change that it has to act on.
    alert.change.id = 0;
    let notices = Notices::new(config.web.public_url.as_deref().unwrap_or(manager_url));
    let (tls, id) = (config.tls.client()?, format!("sample-{}", now_ms()));
    if let Some(url) = &channel.webhook {
        if url == PLACEHOLDER {
            return Err(
                "the database shows no webhook; put the rule with its URL into a file, and name it with --config"
                    .into(),
            );
        }
        let (request, _) = notices.of_alerts(channel, Bundle::Webhook(vec![alert]));
        WebhookClient::new(&tls)?.post(url, &id, request.body).await?;
        return Ok("posted to the webhook".to_owned());
    }
    let mailer = mailer(&config.mail, &tls)?.ok_or("set mail.url and mail.to in this configuration")?;
    let changes = ChangeSummary { counts: [(alert.change.kind, 1)].into(), first: vec![alert.change] };
    let (text, envelope) = notices.of_alerts(channel, Bundle::Mail(changes));
    let mail = OutgoingMail { id, subject: format!("Sample: {}", text.subject), text: text.body };
    mailer.send_except(&mail, &envelope.to, envelope.html.as_deref(), &[]).await?.result()?;
    let to = if envelope.to.is_empty() { &config.mail.to } else { &envelope.to };
    Ok(format!("sent to {}", to.join(", ")))
}

fn invented() -> serde_json::Result<Alert> {
    let [old, new] = ["249.00", "199.00"].map(|amount| json!({"amount": amount, "currency": "EUR"}));
    let change = json!({
        "id": 0, "kind": "changed", "item_id": "sample", "site": "sample", "at_ms": now_ms(), "stored_at_ms": now_ms(),
        "title": "Oak table", "url": "https://shop.example/oak-table",
        "fields": {"price": {"old": old, "new": new}}, "old_price": old, "price": new,
    });
    serde_json::from_value(json!({"events": ["price_fell"], "change": change}))
}

//! Sends a sample of a rule's alerts past the outbox, so that the server's answer reaches the user.

use std::error::Error;

use serde_json::json;
use symphony_model::{
    alert::{Alert, Channel},
    change::ChangeSummary,
};
use symphony_protocols::{
    smtp::{MailSettings, Mailer, OutgoingMail},
    tls::Tls,
    unix_time::now_ms,
};
use symphony_store::Bundle;

use super::{Notices, webhook::WebhookClient};

/// Sends `alert`, or else an invented one. Returns where it went. `mail` is the mail server, or why there is none.
pub async fn send(
    (mail, tls): (Result<MailSettings, &'static str>, &Tls),
    notices: &Notices,
    channel: &Channel,
    alert: Option<&Alert>,
) -> Result<String, Box<dyn Error + Send + Sync>> {
    let mut alert = alert.cloned().map_or_else(invented, Ok)?;
    // A receiver must not take the sample for a change that it has to act on.
    alert.change.id = 0;
    let id = format!("sample-{}", now_ms());
    if let Some(url) = &channel.webhook {
        let (request, _) = notices.of_alerts(channel, Bundle::Webhook(vec![alert]));
        WebhookClient::new(tls)?.post(url, &id, request.body).await?;
        return Ok("posted to the webhook".to_owned());
    }
    let settings = mail?;
    let changes = ChangeSummary { counts: [(alert.change.kind, 1)].into(), first: vec![alert.change] };
    let (text, envelope) = notices.of_alerts(channel, Bundle::Mail(changes));
    let mail = OutgoingMail { id, subject: format!("Sample: {}", text.subject), text: text.body };
    Mailer::with_tls(&settings, tls)?
        .send_except(&mail, &envelope.to, envelope.html.as_deref(), &[])
        .await?
        .result()?;
    let to = if envelope.to.is_empty() { &settings.to } else { &envelope.to };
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

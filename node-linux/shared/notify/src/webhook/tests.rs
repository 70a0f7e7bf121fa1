//! What counts as sent, and the requests that come before a message.

use std::sync::{Arc, Mutex};

use axum::{
    Json, Router,
    http::Uri,
    response::{IntoResponse as _, Redirect},
};
use reqwest::{StatusCode, header::HeaderMap};
use serde_json::json;
use tokio::net::TcpListener;

use super::*;

/// A domain whose services are below `/real`.
struct Domain {
    host: String,
    /// The URI and the body of each request.
    requests: Arc<Mutex<Vec<String>>>,
}

impl Domain {
    async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let host = listener.local_addr().unwrap().to_string();
        let requests = Arc::<Mutex<Vec<String>>>::default();
        let noted = Arc::clone(&requests);
        let everything = json!({
            "m.homeserver": {"base_url": format!("http://{host}/real/")}, "access_token": "token", "user_id": "@me:home",
            "room_id": "!r:home", "user": {"id": "U1"},
        });
        let router = Router::new().fallback(move |uri: Uri, body: String| async move {
            noted.lock().unwrap().push(format!("{uri} {body}"));
            match uri.path() {
                "/.well-known/matrix/client" => Redirect::temporary("/real/file").into_response(),
                path if path.starts_with("/real/") && !path.contains("unknown") => Json(everything).into_response(),
                _ => StatusCode::NOT_FOUND.into_response(),
            }
        });
        symphony_adapters::task::spawn(async { axum::serve(listener, router).await });
        Self { host, requests }
    }

    async fn takes(&self, room: &str) -> bool {
        is_sent(&destination(&format!("matrix://me:hush@{}/{room}", self.host))).await
    }

    fn count(&self, part: &str) -> usize {
        self.requests.lock().unwrap().iter().filter(|request| request.contains(part)).count()
    }
}

fn destination(url: &str) -> Destination {
    Destination::parse(url).unwrap().remove(0)
}

async fn is_sent(to: &Destination) -> bool {
    let client = WebhookClient::new(&Tls::new(None).unwrap()).unwrap();
    client.post(&to.into(), "key", "{}".into()).await.is_ok()
}

#[test]
fn an_answer_means_what_its_service_means_by_it() {
    for (service, status, body, expected) in [
        (Some(Service::Apprise), 200, "", "sent"),
        (Some(Service::Apprise), 204, "", "refused"),
        (Some(Service::Apprise), 424, "", "retried"),
        (Some(Service::Discord), 204, "", "sent"),
        (Some(Service::Slack), 200, r#"{"ok":false,"error":"channel_not_found"}"#, "refused"),
        (Some(Service::Slack), 200, r#"{"ok":false,"error":"internal_error"}"#, "retried"),
        (Some(Service::Ntfy), 200, "<!DOCTYPE html><title>Log in</title>", "refused"),
        (None, 200, "<html>", "sent"),
        (None, 424, "", "refused"),
    ] {
        let kind = service.map_or(ReceiverKind::Webhook, ReceiverKind::Service);
        let receiver = Receiver { kind, secrets: &[] };
        let outcome = match receiver.judge(StatusCode::from_u16(status).unwrap(), &HeaderMap::new(), body) {
            Ok(_) => "sent",
            Err(WebhookError::Temporary { .. }) => "retried",
            Err(WebhookError::Refused { .. }) => "refused",
        };
        assert_eq!(outcome, expected, "{service:?} {status} {body}");
    }
}

#[test]
fn a_monitor_has_recorded_a_request_unless_its_answer_says_otherwise() {
    let monitor = Receiver { kind: ReceiverKind::Monitor, secrets: &[] };
    let has_recorded = |body| monitor.judge(StatusCode::OK, &HeaderMap::new(), body).is_ok();
    // A check that limits the rate has recorded the request of another manager.
    assert_eq!(["", "OK", r#"{"ok":true}"#, "OK (rate limited)"].map(has_recorded), [true; 4]);
    assert_eq!(["OK (not found)\n", r#"{"ok":false}"#].map(has_recorded), [false; 2]);
}

#[test]
fn a_page_of_a_monitor_is_a_fault_only_if_it_is_a_login() {
    let monitor = Receiver { kind: ReceiverKind::Monitor, secrets: &[] };
    for (status, body, has_recorded) in [
        (StatusCode::OK, "<html><body>Recorded</body></html>", true),
        (StatusCode::OK, "<reply><format>1</format></reply>", true),
        (StatusCode::OK, "\u{feff}<!-- Log in --><html><FORM\nmethod=post>", false),
        (StatusCode::OK, "<form><input type=password></form>", false),
        (StatusCode::FOUND, "<html><a href=/login>Found</a></html>", false),
    ] {
        assert_eq!(monitor.judge(status, &HeaderMap::new(), body).is_ok(), has_recorded, "{body}");
    }
}

#[test]
fn discord_is_asked_in_a_version_whose_pauses_are_seconds() {
    assert_eq!(services::url(&destination("discord://1/a")), "https://discord.com/api/v10/webhooks/1/a?wait=true");
}

#[tokio::test]
async fn the_delegation_of_a_matrix_domain_is_followed_unless_the_url_forbids_it() {
    let domain = Domain::start().await;
    assert!(domain.takes("sales").await);
    assert!(!domain.takes("sales?discovery=no").await);
}

#[tokio::test]
async fn all_rooms_and_clients_share_one_login_to_matrix() {
    let domain = Domain::start().await;
    assert!(!domain.takes("unknown").await && domain.takes("sales").await && domain.takes("news").await);
    assert_eq!(domain.count("/login"), 1);
}

#[tokio::test]
async fn a_matrix_target_gets_the_server_of_the_account_unless_it_is_a_hash() {
    let domain = Domain::start().await;
    let hashed = format!("!{}", "a".repeat(43));
    for (target, request) in [("!room", "room%3Ahome {}"), (&hashed, "aaa {}"), ("@you", r#""invite":["@you:home"]"#)] {
        assert!(domain.takes(target).await);
        assert_eq!(domain.count(request), 1, "{target}");
    }
}

#[tokio::test]
async fn a_mail_address_in_slack_stands_for_its_user() {
    let domain = Domain::start().await;
    let endpoint = format!("http://{}/real/chat.postMessage", domain.host);
    assert!(is_sent(&Destination { endpoint, ..destination("slack://xoxb-1/me@example.org") }).await);
    assert_eq!(domain.count(r#""channel":"U1""#), 1);
}

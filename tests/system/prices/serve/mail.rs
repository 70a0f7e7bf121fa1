//! The authorities against which mail servers are verified.

use libtest_mimic::Trial;
use reqwest::Method;
use serde_json::json;
use symphony_tests::{
    runtime::block_on,
    servers::{certificates::Certificates, smtp::SmtpServer, trial},
};

use super::Serve;

pub(super) fn trials() -> Vec<Trial> {
    let name = "serve::only_the_mail_server_of_the_pages_may_have_an_authority_of_the_system";
    vec![trial(name, &[SmtpServer::PROGRAM], || block_on(authorities()))]
}

async fn authorities() {
    let [own, system, stranger] = [(); 3].map(|()| Certificates::new());
    let configured = SmtpServer::start_with_tls(&system.good());
    let variables = [
        ("SSL_CERT_FILE", system.ca().display().to_string()),
        ("SYMPHONY_TLS__CA", own.ca().display().to_string()),
        ("SYMPHONY_MAIL__URL", format!("smtp://{}?tls=required", configured.address())),
        ("SYMPHONY_MAIL__TO", r#"["me@example.org"]"#.to_owned()),
    ];
    let folder = tempfile::tempdir().unwrap();
    let serve = Serve::start_with(folder.path(), &[], &variables);
    let is_sent = async || {
        let request = serve.owner.client().post(format!("{}/v1/samples", serve.url)).json(&json!({}));
        let answer = request.send().await.unwrap();
        let is_sent = answer.status().is_success();
        let text = answer.text().await.unwrap();
        assert!(is_sent || text.contains("wrong authority"), "{text}");
        is_sent
    };
    assert!(!is_sent().await, "for mail.url, tls.ca is the only authority");

    for (server, encryption, expected) in [
        (configured, "starttls", true),
        (SmtpServer::start_with_wrapped_tls(&system.good()), "tls", true),
        (SmtpServer::start_with_tls(&own.good()), "starttls", true),
        (SmtpServer::start_with_tls(&stranger.good()), "starttls", false),
    ] {
        let port = server.address().port();
        let settings = json!({"host": "127.0.0.1", "port": port, "encryption": encryption, "to": ["me@example.org"]});
        serve.send(Method::PUT, "/v1/settings/mail", &settings).await;
        assert_eq!(is_sent().await, expected, "{encryption}");
        assert_eq!(!server.received().is_empty(), expected);
    }
}

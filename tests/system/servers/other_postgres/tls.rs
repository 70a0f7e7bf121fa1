//! Which certificates of a server are accepted.

use symphony_adapters::tls::Tls;
use symphony_store::Store;
use symphony_test_support::until;
use symphony_tests::{
    database::Database,
    servers::{certificates::Certificates, postgres::Postgres},
};

use super::assert_stores;

pub(super) async fn a_required_connection_verifies_the_named_authority() {
    let (trusted, stranger) = (Certificates::new(), Certificates::new());
    let mut server = Postgres::start();
    let url = server.create_database() + "?sslmode=require";
    let with_root = |file: &std::path::Path| format!("{url}&sslrootcert={}", file.display());
    let no_ca = Tls::new(None).unwrap();
    assert!(Database::open(&with_root(&trusted.ca())).await.is_err(), "the server has no TLS");

    // The name in the certificate does not matter, and `sslrootcert` comes before `tls.ca`.
    server.certify(&trusted.nameless());
    assert_wrong_authority(&with_root(&stranger.ca()), &no_ca).await;
    assert_wrong_authority(&url, &stranger.client()).await;
    Store::open(&with_root(&trusted.ca()), Some(&stranger.client())).await.unwrap();
    Database::open(&url).await.unwrap();

    let own_authority = stranger.self_signed();
    server.certify(&own_authority);
    assert_wrong_authority(&with_root(&trusted.ca()), &no_ca).await;
    server.require_client_certificates(&trusted.ca());
    let (url, client) = (with_root(&own_authority.certificate), trusted.good());
    assert!(Database::open(&url).await.is_err(), "the client has no certificate");
    assert_stores(&format!("{url}&sslcert={}&sslkey={}", client.certificate.display(), client.key.display())).await;
}

/// The client's alert tells the server whether the client knows the authority.
pub(super) async fn a_file_of_authorities_excludes_the_public_ones() {
    let certificates = Certificates::new();
    let mut server = Postgres::start();
    let url = server.create_database() + "?sslmode=verify-ca";
    server.certify(&certificates.named_after_a_public_authority());
    for (tls, is_known) in [(certificates.client(), false), (Tls::new(None).unwrap(), true)] {
        let before = server.log().len();
        assert_wrong_authority(&url, &tls).await;
        let alert = || server.log()[before..].lines().find(|line| line.contains("alert")).map(str::to_owned);
        let alert = until("the alert in the server's log", async || alert()).await;
        assert_eq!(!alert.contains("unknown ca"), is_known, "{alert}");
    }
}

async fn assert_wrong_authority(url: &str, tls: &Tls) {
    let error = Store::open(url, Some(tls)).await.unwrap_err().to_string();
    assert!(error.contains("wrong authority"), "{error}");
}

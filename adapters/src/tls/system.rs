//! The certificate authorities of the operating system.

use std::sync::LazyLock;

use rustls::{RootCertStore, pki_types::CertificateDer};

/// They are read once, because that takes longer than a small run of the scraper.
static AUTHORITIES: LazyLock<Vec<CertificateDer<'static>>> = LazyLock::new(|| {
    let mut authorities = rustls_native_certs::load_native_certs().certs;
    authorities.retain(|authority| RootCertStore::empty().add(authority.clone()).is_ok());
    if authorities.is_empty() {
        tracing::warn!(
            "the system has no certificate authorities, so public https sites fail: install ca-certificates"
        );
    }
    authorities
});

/// Returns the usable authorities of the system, or those of `SSL_CERT_FILE` and `SSL_CERT_DIR`.
#[must_use]
pub fn system_authorities() -> &'static [CertificateDer<'static>] {
    &AUTHORITIES
}

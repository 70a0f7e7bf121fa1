//! Explains why TLS with a site has failed, to a user who does not run that site.

use std::error::Error;

use rustls::{AlertDescription, CertificateError, Error as TlsError};
use symphony_adapters::{causes, tls::Refusal};

const UNKNOWN_ISSUER: &str = "the site's certificate leads to no trusted authority; if a browser opens the site, it \
    probably omits its intermediate certificate: tell its owner, or add the issuer's certificate to the file of tls.ca; \
    if it is self-signed and you trust it, add the certificate itself";

const OUTDATED: &str = "the site has refused the TLS handshake, probably because it has only outdated versions or \
    ciphers, such as CBC or static RSA; it needs TLS 1.3, or TLS 1.2 with ECDHE and AES-GCM or ChaCha20";

/// Returns the cause and the remedy; none if the error has another cause than a refused handshake.
pub(super) fn explain(error: &(dyn Error + 'static)) -> Option<String> {
    match causes::find(error)? {
        TlsError::InvalidCertificate(CertificateError::UnknownIssuer) => Some(UNKNOWN_ISSUER.to_owned()),
        TlsError::PeerIncompatible(_)
        | TlsError::AlertReceived(
            AlertDescription::HandshakeFailure
            | AlertDescription::InsufficientSecurity
            | AlertDescription::ProtocolVersion,
        ) => Some(OUTDATED.to_owned()),
        other => Refusal::find(other).map(|refusal| refusal.to_string()),
    }
}

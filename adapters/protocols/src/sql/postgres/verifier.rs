//! Verifies the certificate of a PostgreSQL server against one file of authorities, as libpq does.

use std::{
    ffi::{OsStr, OsString},
    fmt,
    path::Path,
    sync::Arc,
};

use rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
    client::{
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_cert_signed_by_trust_anchor, verify_server_name,
    },
    crypto::{WebPkiSupportedAlgorithms, ring, verify_tls12_signature, verify_tls13_signature},
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime, pem::PemObject},
    server::ParsedCertificate,
};
use x509_parser::parse_x509_certificate;

use crate::sql::obstacle::Obstacle;

/// The PEM files of a connection. They are read for each connection, so that they can be renewed without a restart.
pub(super) struct TlsFiles<'a> {
    pub(super) ca: &'a Path,
    /// The client's certificate.
    pub(super) certificate: Option<OsString>,
    pub(super) key: Option<OsString>,
}

impl TlsFiles<'_> {
    /// Returns settings that trust no other authority than those of the file.
    pub(super) async fn client(self, verifies_name: bool) -> Result<ClientConfig, Obstacle> {
        let provider = ring::default_provider();
        let trusted: Vec<CertificateDer<'static>> = read("sslrootcert", self.ca.as_os_str()).await?;
        let mut roots = RootCertStore::empty();
        for certificate in &trusted {
            roots.add(certificate.clone()).map_err(|error| unusable("sslrootcert", error))?;
        }
        let verifier =
            Verifier { trusted, roots, verifies_name, algorithms: provider.signature_verification_algorithms };
        let builder = ClientConfig::builder_with_provider(Arc::new(provider)).with_safe_default_protocol_versions();
        let builder = builder.map_err(|error| unusable("TLS", error))?;
        let builder = builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier));
        match (self.certificate, self.key) {
            (None, None) => Ok(builder.with_no_client_auth()),
            (Some(certificate), Some(key)) => {
                let key: Option<PrivateKeyDer<'static>> = read("sslkey", &key).await?.pop();
                let key = key.ok_or_else(|| unusable("sslkey", "no key"))?;
                let chain = read("sslcert", &certificate).await?;
                builder.with_client_auth_cert(chain, key).map_err(|error| unusable("sslcert", error))
            }
            _ => Err(Obstacle::lasting("sslcert and sslkey must be set together")),
        }
    }
}

/// Returns the objects in a PEM file, at least one. An environment variable may hold the PEM text itself.
async fn read<T: PemObject>(parameter: &str, file: &OsStr) -> Result<Vec<T>, Obstacle> {
    let (place, text) = if file.as_encoded_bytes().trim_ascii_start().starts_with(b"-----BEGIN ") {
        (parameter.to_owned(), Ok(file.as_encoded_bytes().to_vec()))
    } else {
        (format!("{parameter} {}", file.display()), tokio::fs::read(file).await)
    };
    let text = text.map_err(|error| unusable(&place, error))?;
    match T::pem_slice_iter(&text).collect::<Result<Vec<_>, _>>() {
        Ok(objects) if !objects.is_empty() => Ok(objects),
        _ => Err(unusable(&place, "it holds no certificate or unencrypted key in the PEM format")),
    }
}

fn unusable(place: &str, reason: impl fmt::Display) -> Obstacle {
    Obstacle::lasting(format!("cannot use {place}: {reason}"))
}

#[derive(Debug)]
struct Verifier {
    trusted: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    verifies_name: bool,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        let (_, fields) = parse_x509_certificate(certificate).map_err(|_| CertificateError::BadEncoding)?;
        // PostgreSQL's manual makes a self-signed certificate that is its own authority. webpki refuses those.
        if self.trusted.iter().any(|trusted| **trusted == **certificate) {
            let now = now.as_secs().cast_signed();
            if now > fields.validity().not_after.timestamp() {
                return Err(CertificateError::Expired.into());
            }
            if now < fields.validity().not_before.timestamp() {
                return Err(CertificateError::NotValidYet.into());
            }
        } else if fields.is_ca() && fields.subject().as_raw() == fields.issuer().as_raw() {
            return Err(CertificateError::UnknownIssuer.into());
        } else {
            verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, intermediates, now, self.algorithms.all)?;
        }
        if self.verifies_name {
            verify_server_name(&parsed, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

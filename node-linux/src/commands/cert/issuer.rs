//! Reads a certificate authority for signing. Checks that its key matches, and that rcgen can reproduce its name.

use std::collections::HashSet;

use rcgen::{Issuer, KeyPair, PublicKeyData as _};
use rustls::pki_types::{CertificateDer, pem::PemObject as _};
use thiserror::Error;
use time::OffsetDateTime;
use x509_parser::parse_x509_certificate;

/// Why an authority cannot sign.
#[derive(Debug, Error, PartialEq, Eq)]
pub enum IssuerError {
    /// The key cannot be read.
    #[error("ca.key is not a private key in PKCS #8 format; `openssl pkey` converts other formats")]
    Key,
    /// The certificate cannot be read.
    #[error("ca.pem is not a certificate in PEM format")]
    Certificate,
    /// The certificate is for another key.
    #[error("ca.key is not the key of the first certificate in ca.pem; restore the pair from a backup")]
    OtherKey,
    /// rcgen cannot write the name of the authority.
    #[error("the name in ca.pem has an unsupported form, such as a repeated attribute; use the authority's own tools")]
    Name,
}

/// Returns the authority with this certificate and private key, both in PEM.
pub fn issuer(certificate: &str, key: &str) -> Result<Issuer<'static, KeyPair>, IssuerError> {
    let key = KeyPair::from_pem(key).map_err(|_| IssuerError::Key)?;
    let der = CertificateDer::from_pem_slice(certificate.as_bytes()).map_err(|_| IssuerError::Certificate)?;
    let (_, parsed) = parse_x509_certificate(&der).map_err(|_| IssuerError::Certificate)?;
    if parsed.public_key().raw != key.subject_public_key_info() {
        return Err(IssuerError::OtherKey);
    }
    // Of a repeated attribute, rcgen would keep only the last value, and clients would not find the authority under
    // that name.
    let mut kinds = HashSet::new();
    if !parsed.subject().iter_attributes().all(|attribute| kinds.insert(attribute.attr_type())) {
        return Err(IssuerError::Name);
    }
    parsed.key_usage().map_err(|_| IssuerError::Certificate)?;
    // The name is all that rcgen may still refuse.
    Issuer::from_ca_cert_der(&der, key).map_err(|_| IssuerError::Name)
}

/// Returns the end of the validity of a certificate in PEM.
pub(super) fn valid_until(certificate: &str) -> Result<OffsetDateTime, IssuerError> {
    let der = CertificateDer::from_pem_slice(certificate.as_bytes()).map_err(|_| IssuerError::Certificate)?;
    let (_, parsed) = parse_x509_certificate(&der).map_err(|_| IssuerError::Certificate)?;
    Ok(parsed.validity().not_after.to_datetime())
}

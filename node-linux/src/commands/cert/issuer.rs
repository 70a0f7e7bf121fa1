//! Reads the name and the key identifier of a certificate authority (RFC 5280, section 4.1).
//!
//! rcgen can do this with its feature `x509-parser`, but that adds 4 s to the first build on two cores.

#![expect(clippy::redundant_closure_for_method_calls, reason = "yasna's methods lack the lifetimes to be callbacks")]

use rcgen::{
    CertificateParams, DistinguishedName, DnType, DnValue, Issuer, KeyIdMethod, KeyPair, PublicKeyData as _,
    string::{BmpString, UniversalString},
};
use rustls::pki_types::{CertificateDer, pem::PemObject as _};
use thiserror::Error;
use yasna::{Tag, models::ObjectIdentifier, tags};

/// Object identifier of the extension "subject key identifier".
const KEY_IDENTIFIER: [u64; 4] = [2, 5, 29, 14];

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
///
/// # Errors
/// [`IssuerError`]
pub fn issuer(certificate: &str, key: &str) -> Result<Issuer<'static, KeyPair>, IssuerError> {
    let key = KeyPair::from_pem(key).map_err(|_| IssuerError::Key)?;
    let fields = fields(certificate).ok_or(IssuerError::Certificate)?;
    let [_serial, _algorithm, _issuer, _validity, subject, public_key, optional @ ..] = fields.as_slice() else {
        return Err(IssuerError::Certificate);
    };
    if *public_key != key.subject_public_key_info() {
        return Err(IssuerError::OtherKey);
    }
    let mut params = CertificateParams::default();
    params.distinguished_name = name(subject).ok_or(IssuerError::Name)?;
    if let Some(identifier) = optional.last().and_then(|extensions| key_identifier(extensions)) {
        params.key_identifier_method = KeyIdMethod::PreSpecified(identifier);
    }
    Ok(Issuer::new(params, key))
}

/// Returns the signed fields of a certificate, without the optional version.
fn fields(pem: &str) -> Option<Vec<Vec<u8>>> {
    let certificate = CertificateDer::from_pem_slice(pem.as_bytes()).ok()?;
    let mut fields = sequence(sequence(&certificate)?.first()?)?;
    fields.retain(|field| content(field).is_none_or(|(tag, _)| tag != Tag::context(0)));
    Some(fields)
}

fn name(subject: &[u8]) -> Option<DistinguishedName> {
    let mut name = DistinguishedName::new();
    for set in sequence(subject)? {
        let attribute = sequence(&content(&set)?.1)?;
        let kind = DnType::from_oid(object_identifier(attribute.first()?)?.components());
        // rcgen would keep only the last value, and clients would not find the authority under that name.
        if name.get(&kind).is_some() {
            return None;
        }
        name.push(kind, text(attribute.last()?)?);
    }
    Some(name)
}

/// Returns a string in its original encoding, because clients compare names byte by byte.
fn text(der: &[u8]) -> Option<DnValue> {
    let (tag, bytes) = content(der)?;
    let utf8 = str::from_utf8(&bytes).ok();
    Some(match tag {
        tags::TAG_UTF8STRING => DnValue::Utf8String(utf8?.to_owned()),
        tags::TAG_PRINTABLESTRING => DnValue::PrintableString(utf8?.parse().ok()?),
        tags::TAG_IA5STRING => DnValue::Ia5String(utf8?.parse().ok()?),
        tags::TAG_TELETEXSTRING => DnValue::TeletexString(utf8?.parse().ok()?),
        tags::TAG_BMPSTRING => DnValue::BmpString(BmpString::from_utf16be(bytes).ok()?),
        tags::TAG_UNIVERSALSTRING => DnValue::UniversalString(UniversalString::from_utf32be(bytes).ok()?),
        _ => return None,
    })
}

fn key_identifier(extensions: &[u8]) -> Option<Vec<u8>> {
    for extension in sequence(&content(extensions)?.1)? {
        let extension = sequence(&extension)?;
        if *object_identifier(extension.first()?)?.components() == KEY_IDENTIFIER {
            // An octet string in an octet string.
            return Some(content(&content(extension.last()?)?.1)?.1);
        }
    }
    None
}

/// Returns the elements of a DER sequence.
fn sequence(der: &[u8]) -> Option<Vec<Vec<u8>>> {
    yasna::parse_der(der, |reader| reader.collect_sequence_of(|element| element.read_der())).ok()
}

/// Returns the tag and the content of a DER value.
fn content(der: &[u8]) -> Option<(Tag, Vec<u8>)> {
    let value = yasna::parse_der(der, |reader| reader.read_tagged_der()).ok()?;
    Some((value.tag(), value.value().to_vec()))
}

fn object_identifier(der: &[u8]) -> Option<ObjectIdentifier> {
    yasna::parse_der(der, |reader| reader.read_oid()).ok()
}

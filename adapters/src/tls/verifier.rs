//! Verifies the certificate of a server. All protocols use this verifier.
//!
//! A certificate is accepted if a trusted authority has signed it, or if it is itself a trusted one, byte for byte.
//! webpki knows only the first way, and refuses the self-signed certificates of `openssl req -x509`, because they are
//! marked as authorities. Either way, dates and name are checked, and the server must prove that it has the key.
//!
//! webpki does not check `CA:TRUE` in a root certificate. So only the certificates of authorities become roots.
//!
//! The common name is enough only in a certificate that is itself trusted, and that has no alternative names.

use std::time::Duration;

use rustls::{
    CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
    client::{
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        verify_server_cert_signed_by_trust_anchor, verify_server_name,
    },
    crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature},
    pki_types::{CertificateDer, ServerName, UnixTime},
    server::ParsedCertificate,
};
use x509_parser::{certificate::X509Certificate, parse_x509_certificate, time::ASN1Time, x509::X509Version};

/// The certificates that a client trusts.
#[derive(Debug)]
pub(crate) struct Verifier {
    /// The certificates that a server may present as its own.
    trusted: Vec<CertificateDer<'static>>,
    /// The authorities, which may sign the certificates of servers.
    roots: RootCertStore,
    verifies_name: bool,
    algorithms: WebPkiSupportedAlgorithms,
}

impl Verifier {
    /// Returns a verifier that trusts nothing.
    pub(crate) fn new() -> Self {
        let algorithms = super::provider().signature_verification_algorithms;
        Self { trusted: Vec::new(), roots: RootCertStore::empty(), verifies_name: true, algorithms }
    }

    /// Trusts a certificate as a server's own. An authority's certificate also vouches for those that it has signed.
    pub(crate) fn trust(&mut self, certificate: CertificateDer<'static>) -> Result<(), Error> {
        let (_, fields) = parse_x509_certificate(&certificate).map_err(|_| CertificateError::BadEncoding)?;
        if is_authority(&fields) {
            self.roots.add(certificate.clone())?;
        }
        self.trusted.push(certificate);
        Ok(())
    }

    /// Trusts Mozilla's list of authorities.
    pub(super) fn trust_mozilla(&mut self) {
        self.roots.roots.extend_from_slice(webpki_roots::TLS_SERVER_ROOTS);
    }

    /// Accepts any name, as PostgreSQL's `sslmode=verify-ca` asks.
    #[cfg(feature = "sql")]
    pub(crate) fn ignore_name(&mut self) {
        self.verifies_name = false;
    }

    /// Checks the dates and the name of a certificate that is itself trusted.
    fn verify_trusted(
        &self,
        certificate: &CertificateDer<'_>,
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        let (_, fields) = parse_x509_certificate(certificate).map_err(|_| CertificateError::BadEncoding)?;
        verify_dates(&fields, now)?;

        if !self.verifies_name || has_only_common_name(&fields, name) {
            return Ok(());
        }
        verify_server_name(&parsed, name)
    }

    /// Checks the chain, the dates and the name of any other certificate.
    fn verify_signed(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        now: UnixTime,
    ) -> Result<(), Error> {
        let parsed = ParsedCertificate::try_from(certificate)?;
        let chain =
            verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, intermediates, now, self.algorithms.all);
        match chain {
            // For a self-signed certificate, webpki would complain that it is marked as an authority. The real remedy is to
            // trust it, so report an unknown issuer.
            Err(Error::InvalidCertificate(CertificateError::Other(_))) if is_self_issued(certificate) => {
                Err(CertificateError::UnknownIssuer.into())
            }
            Ok(()) if self.verifies_name => verify_server_name(&parsed, name),
            chain => chain,
        }
    }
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
        if self.trusted.iter().any(|trusted| **trusted == **certificate) {
            self.verify_trusted(certificate, name, now)?;
        } else {
            self.verify_signed(certificate, intermediates, name, now)?;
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

/// Returns whether a certificate may sign others (RFC 5280, section 4.2.1.9). Like OpenSSL, it also accepts two older
/// forms without basic constraints: a key for signing certificates, and a root of version 1, which has no extensions.
fn is_authority(certificate: &X509Certificate<'_>) -> bool {
    match certificate.basic_constraints() {
        Ok(Some(constraints)) => constraints.value.ca,
        Ok(None) if certificate.version() == X509Version::V1 => has_itself_as_issuer(certificate),
        Ok(None) => matches!(certificate.key_usage(), Ok(Some(usage)) if usage.value.key_cert_sign()),
        Err(_) => false,
    }
}

fn verify_dates(certificate: &X509Certificate<'_>, time: UnixTime) -> Result<(), CertificateError> {
    let to_unix_time = |time: ASN1Time| {
        let seconds = u64::try_from(time.timestamp()).unwrap_or(0);
        UnixTime::since_unix_epoch(Duration::from_secs(seconds))
    };
    let not_before = to_unix_time(certificate.validity().not_before);
    let not_after = to_unix_time(certificate.validity().not_after);

    if time < not_before {
        Err(CertificateError::NotValidYetContext { time, not_before })
    } else if time > not_after {
        Err(CertificateError::ExpiredContext { time, not_after })
    } else {
        Ok(())
    }
}

/// Returns whether a certificate has no alternative names, and exactly this name in its subject (RFC 6125, section
/// 6.4.4). `openssl req -x509` makes such certificates by default.
fn has_only_common_name(certificate: &X509Certificate<'_>, name: &ServerName<'_>) -> bool {
    let has_no_alternative_names = matches!(certificate.subject_alternative_name(), Ok(None));
    let common_name = certificate.subject().iter_common_name().last().and_then(|name| name.as_str().ok());
    has_no_alternative_names && common_name.is_some_and(|common_name| common_name.eq_ignore_ascii_case(&name.to_str()))
}

fn is_self_issued(certificate: &CertificateDer<'_>) -> bool {
    parse_x509_certificate(certificate).is_ok_and(|(_, fields)| has_itself_as_issuer(&fields))
}

fn has_itself_as_issuer(certificate: &X509Certificate<'_>) -> bool {
    certificate.subject().as_raw() == certificate.issuer().as_raw()
}

#[cfg(test)]
mod tests {
    use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, date_time_ymd};

    use super::*;
    use crate::tls::Refusal;

    /// Returns the parameters that `openssl req -x509` has: those of an authority. They are valid from 2020 to 2030.
    fn params(common_name: &str, names: &[&str]) -> CertificateParams {
        let mut params = CertificateParams::new(names.iter().map(ToString::to_string).collect::<Vec<_>>()).unwrap();
        params.distinguished_name.push(DnType::CommonName, common_name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.not_before = date_time_ymd(2020, 1, 1);
        params.not_after = date_time_ymd(2030, 1, 1);
        params
    }

    fn self_signed(common_name: &str, names: &[&str]) -> CertificateDer<'static> {
        params(common_name, names).self_signed(&KeyPair::generate().unwrap()).unwrap().into()
    }

    /// Returns why a certificate is refused at the start of a year.
    fn refusal(
        trusted: &CertificateDer<'static>,
        shown: &CertificateDer<'_>,
        name: &str,
        year: i32,
    ) -> Option<Refusal> {
        let mut verifier = Verifier::new();
        verifier.trust(trusted.clone()).unwrap();
        let seconds = date_time_ymd(year, 1, 1).unix_timestamp().try_into().unwrap();
        let now = UnixTime::since_unix_epoch(Duration::from_secs(seconds));

        // Anybody can send the trusted certificate along with another.
        let chain = std::slice::from_ref(trusted);
        let error = verifier.verify_server_cert(shown, chain, &name.try_into().unwrap(), &[], now).err()?;
        Some(Refusal::find(&error).unwrap())
    }

    #[test]
    fn a_trusted_certificate_is_accepted_for_its_names_and_within_its_dates() {
        let own = self_signed("box", &["files.example", "127.0.0.1"]);
        assert_eq!(refusal(&own, &own, "files.example", 2025), None);
        assert_eq!(refusal(&own, &own, "127.0.0.1", 2025), None);
        assert!(matches!(refusal(&own, &own, "mail.example", 2025), Some(Refusal::Name { .. })));
        assert!(matches!(refusal(&own, &own, "files.example", 2019), Some(Refusal::NotYetValid { .. })));
        assert!(matches!(refusal(&own, &own, "files.example", 2031), Some(Refusal::Expired { .. })));
    }

    #[test]
    fn another_certificate_with_the_same_names_is_refused() {
        let own = self_signed("box", &["box"]);
        assert_eq!(refusal(&own, &self_signed("box", &["box"]), "box", 2025), Some(Refusal::Authority));
    }

    #[test]
    fn the_common_name_counts_only_in_a_trusted_certificate_without_alternative_names() {
        let plain = self_signed("Box", &[]);
        assert_eq!(refusal(&plain, &plain, "box", 2025), None);
        assert!(matches!(refusal(&plain, &plain, "other", 2025), Some(Refusal::Name { .. })));

        let named = self_signed("box", &["other"]);
        assert!(matches!(refusal(&named, &named, "box", 2025), Some(Refusal::Name { .. })));

        let mut server = params("box", &[]);
        server.is_ca = IsCa::ExplicitNoCa;
        let (authority, signed) = signed(server);
        assert!(matches!(refusal(&authority, &signed, "box", 2025), Some(Refusal::Name { .. })));
    }

    #[test]
    fn an_authority_that_a_trusted_one_has_signed_is_no_server() {
        let (authority, signed) = signed(params("box", &["box"]));
        let refusal = refusal(&authority, &signed, "box", 2025);
        assert!(matches!(&refusal, Some(Refusal::Certificate(reason)) if reason.contains("CA:FALSE")), "{refusal:?}");
    }

    #[test]
    fn only_the_certificate_of_an_authority_vouches_for_others() {
        for (is_ca, expected) in [
            (IsCa::Ca(BasicConstraints::Constrained(0)), None),
            (IsCa::ExplicitNoCa, Some(Refusal::Authority)),
            (IsCa::NoCa, Some(Refusal::Authority)),
        ] {
            let mut supplier = params("supplier", &["supplier.example"]);
            supplier.is_ca = is_ca;
            let key = KeyPair::generate().unwrap();
            let trusted = supplier.self_signed(&key).unwrap().into();
            let mut bank = params("bank", &["bank.example"]);
            bank.is_ca = IsCa::ExplicitNoCa;
            let signed = bank.signed_by(&KeyPair::generate().unwrap(), &Issuer::new(supplier, key)).unwrap().into();

            assert_eq!(refusal(&trusted, &trusted, "supplier.example", 2025), None);
            assert_eq!(refusal(&trusted, &signed, "bank.example", 2025), expected);
        }
    }

    /// Returns an authority, and a certificate that it has signed.
    fn signed(own: CertificateParams) -> (CertificateDer<'static>, CertificateDer<'static>) {
        let key = KeyPair::generate().unwrap();
        let authority = params("root", &[]).self_signed(&key).unwrap();
        let issuer = Issuer::new(params("root", &[]), key);
        (authority.into(), own.signed_by(&KeyPair::generate().unwrap(), &issuer).unwrap().into())
    }
}

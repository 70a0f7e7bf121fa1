//! A private authority and certificates for servers, good and bad.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, DnValue, IsCa, Issuer, KeyPair, date_time_ymd,
};
use symphony::cert::{CertName, issuer, make};
use symphony_adapters::tls::{Identity, Tls};
use tempfile::TempDir;

/// A certificate and its private key, as files.
#[derive(Clone, Debug)]
pub struct Certificate {
    /// PEM file with the certificate chain.
    pub certificate: PathBuf,
    /// PEM file with the key, readable only by its owner.
    pub key: PathBuf,
}

/// A certificate authority and the certificates that it has issued.
#[derive(Debug)]
pub struct Certificates {
    folder: TempDir,
}

impl Certificates {
    /// Creates a new authority, as `symphony cert dev` makes it, and a certificate `server` for this machine.
    #[must_use]
    pub fn new() -> Self {
        let folder = tempfile::tempdir().expect("a folder");
        make(folder.path(), &[CertName::parse("server").expect("a name")]).expect("certificates");
        Self { folder }
    }

    /// Returns the path of the authority's certificate.
    #[must_use]
    pub fn ca(&self) -> PathBuf {
        self.folder.path().join("ca.pem")
    }

    /// Returns the TLS settings of a client that trusts the authority.
    #[must_use]
    pub fn client(&self) -> Tls {
        Tls::new(Some(&self.ca())).expect("an authority")
    }

    /// Returns a certificate for `localhost`, `127.0.0.1` and `::1`.
    #[must_use]
    pub fn good(&self) -> Certificate {
        self.at("server")
    }

    /// Returns a certificate for `localhost`, and not for any address.
    #[must_use]
    pub fn nameless(&self) -> Certificate {
        self.sign("nameless", "localhost", |_| {})
    }

    /// Returns a certificate for `localhost` that expired in 2021.
    #[must_use]
    pub fn expired(&self) -> Certificate {
        self.sign("expired", "localhost", |params| {
            params.not_before = date_time_ymd(2020, 1, 1);
            params.not_after = date_time_ymd(2021, 1, 1);
        })
    }

    /// Returns a certificate for `127.0.0.1` that expires this many seconds after the Unix epoch.
    #[must_use]
    pub fn expiring(&self, at: u64) -> Certificate {
        self.sign("expiring", "127.0.0.1", |params| {
            params.not_after = date_time_ymd(1970, 1, 1) + std::time::Duration::from_secs(at);
        })
    }

    /// Returns a certificate for `localhost` that is its own authority, as `openssl req -x509` makes it.
    #[must_use]
    pub fn self_signed(&self) -> Certificate {
        let mut params = CertificateParams::new(["localhost".to_owned()]).expect("a name");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let key = KeyPair::generate().expect("a key");
        self.save("self-signed", &params.self_signed(&key).expect("a certificate"), &key)
    }

    /// Returns a certificate whose issuer has the name of an authority in Mozilla's list, but another key. A client
    /// that trusts the list finds a bad signature. Any other finds an unknown authority.
    #[must_use]
    pub fn named_after_a_public_authority(&self) -> Certificate {
        let mut authority = CertificateParams::default();
        authority.distinguished_name = DistinguishedName::new();
        for (kind, value) in [
            (DnType::CountryName, "US"),
            (DnType::OrganizationName, "Internet Security Research Group"),
            (DnType::CommonName, "ISRG Root X2"),
        ] {
            authority.distinguished_name.push(kind, DnValue::PrintableString(value.parse().expect("plain letters")));
        }
        let issuer = Issuer::new(authority, KeyPair::generate_for(&rcgen::PKCS_ECDSA_P384_SHA384).expect("a key"));
        let (params, key) = (CertificateParams::new(["localhost".to_owned()]), KeyPair::generate().expect("a key"));
        self.save("public", &params.expect("a name").signed_by(&key, &issuer).expect("a certificate"), &key)
    }

    fn at(&self, name: &str) -> Certificate {
        let file = |extension: &str| self.folder.path().join(format!("{name}.{extension}"));
        Certificate { certificate: file("pem"), key: file("key") }
    }

    fn sign(&self, file: &str, name: &str, change: impl FnOnce(&mut CertificateParams)) -> Certificate {
        let text = |name: &str| fs::read_to_string(self.folder.path().join(name)).expect("the authority");
        let issuer = issuer(&text("ca.pem"), &text("ca.key")).expect("the authority");
        let mut params = CertificateParams::new([name.to_owned()]).expect("a name");
        change(&mut params);
        let key = KeyPair::generate().expect("a key");
        self.save(file, &params.signed_by(&key, &issuer).expect("a certificate"), &key)
    }

    fn save(&self, file: &str, signed: &rcgen::Certificate, key: &KeyPair) -> Certificate {
        let made = self.at(file);
        fs::write(&made.certificate, signed.pem()).expect("a file");
        fs::write(&made.key, key.serialize_pem()).expect("a file");
        fs::set_permissions(&made.key, fs::Permissions::from_mode(0o600)).expect("our own file");
        made
    }
}

impl Default for Certificates {
    fn default() -> Self {
        Self::new()
    }
}

impl Certificate {
    /// Loads the certificate and its key for Symphony's servers.
    #[must_use]
    pub fn identity(&self) -> Identity {
        Identity::read(&self.certificate, &self.key).expect("a certificate")
    }

    /// Copies both files into `folder`, for a server that wants them there.
    pub fn copy_to(&self, folder: &Path, [certificate, key]: [&str; 2]) {
        fs::copy(&self.certificate, folder.join(certificate)).expect("a copy of the certificate");
        fs::copy(&self.key, folder.join(key)).expect("a copy of the key");
    }
}

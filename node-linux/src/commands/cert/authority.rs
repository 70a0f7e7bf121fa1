//! A private certificate authority, and certificates for the machines of one cluster.
//!
//! The authority is `ca.pem` and `ca.key`. A certificate is `NAME.pem`, with the authority's certificate behind it, and
//! `NAME.key`. Existing files are never overwritten, so a setup script can run this again.

use std::{
    fmt,
    fs::{self, OpenOptions},
    io::{self, Write as _},
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

use rcgen::{BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose};
use thiserror::Error;
use time::{Duration, OffsetDateTime};

use super::issuer::{IssuerError, issuer, valid_until};

/// Validity of the authority.
const CA_VALID: Duration = Duration::days(3653);
/// Validity of a certificate. Apple's clients refuse more than 825 days.
const LEAF_VALID: Duration = Duration::days(825);
/// Certificates are valid from this long before now, because the clock of another machine may be slow.
const BACKDATED: Duration = Duration::hours(1);
/// Base name of the authority's files.
pub(super) const CA: &str = "ca";

/// A certificate to make.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertName {
    /// DNS name, and base name of the files.
    pub(super) name: String,
    /// Further DNS names and IP addresses.
    pub(super) aliases: Vec<String>,
}

impl CertName {
    /// Reads `NAME[,ALIAS…]`.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut names = text.split(',').map(str::trim);
        let name = names.next().unwrap_or_default();
        dns_name(name)?;
        if name == CA {
            return Err("a certificate cannot be called ca: the authority's files are".into());
        }
        let aliases = names.map(|alias| match alias.parse::<IpAddr>() {
            Ok(address) => Ok(address.to_string()),
            Err(_) => dns_name(alias.strip_prefix("*.").unwrap_or(alias)).map(|()| alias.to_owned()),
        });
        Ok(Self { name: name.to_owned(), aliases: aliases.collect::<Result<_, _>>()? })
    }

    /// Returns the names in the certificate, without duplicates: the name, the aliases, and those of the local machine.
    fn all_names(&self) -> Vec<String> {
        let local = ["localhost".to_owned(), Ipv4Addr::LOCALHOST.to_string(), Ipv6Addr::LOCALHOST.to_string()];
        let mut names = Vec::new();
        for name in std::iter::once(&self.name).chain(&self.aliases).chain(&local) {
            if !names.contains(name) {
                names.push(name.clone());
            }
        }
        names
    }
}

/// Checks that a text is a DNS name. Then it is also a safe file name.
fn dns_name(text: &str) -> Result<(), String> {
    let label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
            && !label.starts_with('-')
    };
    if text.len() <= 253 && text.split('.').all(label) {
        Ok(())
    } else {
        Err(format!("{text:?} is not a DNS name, such as web1 or web1.example.org"))
    }
}

/// An error while making certificates.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum CertError {
    /// A file or folder cannot be read or written.
    #[error("{path}: {source}", path = .path.display())]
    Io {
        /// The file.
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// One of two files that go together is missing.
    #[error(
        "{there} is there and {missing} is not; put it back, or remove {there} to have both made",
        there = .there.display(),
        missing = .missing.display()
    )]
    Half {
        /// The file that exists.
        there: PathBuf,
        /// The file that goes with it.
        missing: PathBuf,
    },
    /// The authority's files are invalid.
    #[error("the authority in {} cannot sign: {source}", .folder.display())]
    Authority {
        /// The folder of the files.
        folder: PathBuf,
        /// The defect in the files.
        source: IssuerError,
    },
    /// A certificate could not be made.
    #[error("cannot make the certificate of {name}: {source}")]
    Make {
        /// Its name.
        name: String,
        /// Error of the library.
        source: rcgen::Error,
    },
    /// The authority has expired, so no client would accept a certificate from it.
    #[error(
        "the authority in {} has expired on {}; delete it with all certificates and their copies, run this command \
         again, and give every client the new ca.pem",
        .folder.display(),
        .until.date()
    )]
    Expired {
        /// The folder of the files.
        folder: PathBuf,
        /// End of its validity.
        until: OffsetDateTime,
    },
}

/// A certificate and its key, which exist now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Made {
    /// The certificate.
    pub certificate: PathBuf,
    /// Its private key.
    pub key: PathBuf,
    /// Names in a new certificate; empty for the authority.
    pub names: Vec<String>,
    /// End of the validity of a new certificate; none if the files existed before.
    pub new_until: Option<OffsetDateTime>,
}

impl fmt::Display for Made {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let certificate = self.certificate.display();
        let key = self.key.display();
        match self.new_until {
            None => write!(f, "{certificate}, {key}: kept"),
            Some(until) if self.names.is_empty() => {
                write!(f, "{certificate}, {key}: new authority, until {}", until.date())
            }
            Some(until) => {
                write!(f, "{certificate}, {key}: for {}, until {}", self.names.join(", "), until.date())
            }
        }
    }
}

/// Makes an authority and a certificate for each name in `folder`, except for those that exist.
///
/// # Errors
/// [`CertError`]. Files that were written before the error stay.
pub fn make(folder: &Path, names: &[CertName]) -> Result<Vec<Made>, CertError> {
    fs::create_dir_all(folder).map_err(|source| CertError::Io { path: folder.to_owned(), source })?;
    let mut done = vec![make_authority(folder)?];
    for name in names {
        done.push(make_leaf(folder, name)?);
    }
    Ok(done)
}

fn make_authority(folder: &Path) -> Result<Made, CertError> {
    let pair = Pair::new(folder, CA);
    if pair.exists()? {
        return Ok(pair.done(Vec::new(), None));
    }
    let failed = |source| CertError::Make { name: "the authority".into(), source };
    let key = KeyPair::generate().map_err(failed)?;
    let mut params = CertificateParams::default();
    // With the same name, two authorities would be confused, and error messages would name the wrong reason.
    let tag: String = key.public_key_raw().iter().rev().take(4).map(|byte| format!("{byte:02x}")).collect();
    params.distinguished_name.push(DnType::CommonName, format!("Symphony private authority {tag}"));
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let until = OffsetDateTime::now_utc() + CA_VALID;
    set_validity(&mut params, until);
    let certificate = params.self_signed(&key).map_err(failed)?;
    pair.write(&certificate.pem(), &key.serialize_pem())?;
    Ok(pair.done(Vec::new(), Some(until)))
}

fn make_leaf(folder: &Path, name: &CertName) -> Result<Made, CertError> {
    let pair = Pair::new(folder, &name.name);
    if pair.exists()? {
        return Ok(pair.done(Vec::new(), None));
    }
    let authority = Pair::new(folder, CA);
    let ca_pem = read(&authority.certificate)?;
    let unusable = |source| CertError::Authority { folder: folder.to_owned(), source };
    let issuer = issuer(&ca_pem, &read(&authority.key)?).map_err(unusable)?;

    // A certificate ends with its authority at the latest, so that the alarm about its end comes in time.
    let now = OffsetDateTime::now_utc();
    let until = valid_until(&ca_pem).map_err(unusable)?.min(now + LEAF_VALID);
    if until <= now {
        return Err(CertError::Expired { folder: folder.to_owned(), until });
    }

    let failed = |source| CertError::Make { name: name.name.clone(), source };
    let names = name.all_names();
    let key = KeyPair::generate().map_err(failed)?;
    let mut params = CertificateParams::new(names.clone()).map_err(failed)?;
    params.distinguished_name.push(DnType::CommonName, name.name.clone());
    params.is_ca = IsCa::ExplicitNoCa;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    params.use_authority_key_identifier_extension = true;
    set_validity(&mut params, until);
    let certificate = params.signed_by(&key, &issuer).map_err(failed)?;
    pair.write(&(certificate.pem() + &ca_pem), &key.serialize_pem())?;
    Ok(pair.done(names, Some(until)))
}

fn set_validity(params: &mut CertificateParams, until: OffsetDateTime) {
    params.not_before = OffsetDateTime::now_utc() - BACKDATED;
    params.not_after = until;
}

/// A certificate and its key.
struct Pair {
    certificate: PathBuf,
    key: PathBuf,
}

impl Pair {
    fn new(folder: &Path, name: &str) -> Self {
        Self { certificate: folder.join(format!("{name}.pem")), key: folder.join(format!("{name}.key")) }
    }

    /// Returns whether both files exist. If only one does, that is an error.
    fn exists(&self) -> Result<bool, CertError> {
        let there = |path: &Path| path.try_exists().map_err(|source| CertError::Io { path: path.to_owned(), source });
        let half = |there: &Path, missing: &Path| {
            Err(CertError::Half { there: there.to_owned(), missing: missing.to_owned() })
        };
        match (there(&self.certificate)?, there(&self.key)?) {
            (true, true) => Ok(true),
            (false, false) => Ok(false),
            (true, false) => half(&self.certificate, &self.key),
            (false, true) => half(&self.key, &self.certificate),
        }
    }

    fn write(&self, certificate: &str, key: &str) -> Result<(), CertError> {
        write_new(&self.key, 0o600, key)?;
        write_new(&self.certificate, 0o644, certificate)
    }

    fn done(self, names: Vec<String>, new_until: Option<OffsetDateTime>) -> Made {
        Made { certificate: self.certificate, key: self.key, names, new_until }
    }
}

fn read(path: &Path) -> Result<String, CertError> {
    fs::read_to_string(path).map_err(|source| CertError::Io { path: path.to_owned(), source })
}

fn write_new(path: &Path, mode: u32, text: &str) -> Result<(), CertError> {
    let write = || {
        let mut file = OpenOptions::new().write(true).create_new(true).mode(mode).open(path)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()
    };
    write().map_err(|source| CertError::Io { path: path.to_owned(), source })
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, os::unix::fs::PermissionsExt as _};

    use super::*;

    fn names(texts: &[&str]) -> Vec<CertName> {
        texts.iter().map(|text| CertName::parse(text).unwrap()).collect()
    }

    /// Every file of a folder with its content.
    fn content(folder: &Path) -> BTreeMap<String, String> {
        let entries = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap());
        entries
            .map(|entry| (entry.file_name().into_string().unwrap(), fs::read_to_string(entry.path()).unwrap()))
            .collect()
    }

    #[test]
    fn keys_are_for_their_owner_alone_and_certificates_for_everybody() {
        let folder = tempfile::tempdir().unwrap();
        make(folder.path(), &names(&["web1"])).unwrap();
        for (name, mode) in [("ca.key", 0o600), ("web1.key", 0o600), ("ca.pem", 0o644), ("web1.pem", 0o644)] {
            let rights = fs::metadata(folder.path().join(name)).unwrap().permissions().mode() & 0o777;
            // The process's mask may take more away.
            assert_eq!(rights & !mode, 0, "{name} is {rights:o}");
        }
    }

    #[test]
    fn a_second_run_adds_a_name_and_overwrites_nothing() {
        let folder = tempfile::tempdir().unwrap();
        make(folder.path(), &names(&["web1"])).unwrap();
        let before = content(folder.path());
        let done = make(folder.path(), &names(&["web1", "web2,web2.example.org,10.0.0.2"])).unwrap();
        let after = content(folder.path());
        for (name, text) in &before {
            assert_eq!(after.get(name), Some(text), "{name} was overwritten");
        }
        let added: Vec<_> = after.keys().filter(|name| !before.contains_key(*name)).collect();
        assert_eq!(added, ["web2.key", "web2.pem"]);
        assert_eq!([done[0].new_until, done[1].new_until], [None, None]);
        assert_eq!(done[2].names, ["web2", "web2.example.org", "10.0.0.2", "localhost", "127.0.0.1", "::1"]);
        assert!(after["web2.pem"].ends_with(&after["ca.pem"]), "the chain ends with the first run's authority");
        assert!(done[0].to_string().ends_with(": kept"), "{}", done[0]);
    }

    /// Returns a folder with an authority that ends after this many days.
    fn with_authority(days: i64) -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        let key = KeyPair::generate().unwrap();
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.not_after = OffsetDateTime::now_utc() + Duration::days(days);
        Pair::new(folder.path(), CA).write(&params.self_signed(&key).unwrap().pem(), &key.serialize_pem()).unwrap();
        folder
    }

    #[test]
    fn a_certificate_ends_with_its_authority_at_the_latest() {
        let folder = with_authority(100);
        make(folder.path(), &names(&["web1"])).unwrap();
        let files = content(folder.path());
        assert_eq!(valid_until(&files["web1.pem"]).unwrap(), valid_until(&files["ca.pem"]).unwrap());
    }

    #[test]
    fn an_expired_authority_signs_nothing() {
        let folder = with_authority(-1);
        let error = make(folder.path(), &names(&["web1"])).unwrap_err();
        assert!(matches!(error, CertError::Expired { .. }), "{error}");
        assert_eq!(content(folder.path()).len(), 2);
    }

    #[test]
    fn half_a_pair_is_neither_used_nor_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        make(folder.path(), &names(&["web1"])).unwrap();
        fs::remove_file(folder.path().join("web1.pem")).unwrap();
        let before = content(folder.path());
        let error = make(folder.path(), &names(&["web1"])).unwrap_err();
        assert!(matches!(error, CertError::Half { .. }), "{error}");
        assert!(error.to_string().contains("web1.key is there and "), "{error}");
        assert_eq!(content(folder.path()), before);
    }

    #[test]
    fn only_dns_names_become_names_of_files() {
        for text in ["", "../web", "a/b", ".hidden", "web1,", "web1,a b", "ca", "-a", "a..b", "*.example.org"] {
            assert!(CertName::parse(text).is_err(), "{text:?}");
        }
        for text in ["web1", "web1.example.org,*.example.org,::1", "rabbit_1,10.0.0.1"] {
            assert!(CertName::parse(text).is_ok(), "{text:?}");
        }
    }
}

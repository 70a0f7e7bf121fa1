//! Makes certificates for TLS.

#![allow(deprecated, reason = "these items use each other")]

use std::{
    fmt,
    path::{Path, PathBuf},
};

use symphony_program::cert as live;
pub use symphony_program::cert::{CertError, CertName, IssuerError, issuer};
use time::OffsetDateTime;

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
        let Self { certificate, key, names, new_until } = self.clone();
        live::Made { certificate, key, names, new_until }.fmt(f)
    }
}

/// What became of a pair of files.
#[deprecated(since = "0.2.0", note = "use `Made::new_until`")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The files existed before.
    Kept,
    /// They were made, and are valid until this time.
    Made(OffsetDateTime),
}

impl Made {
    /// Returns what release 0.0 had in the field `outcome`.
    #[deprecated(since = "0.2.0", note = "use `Made::new_until`")]
    #[must_use]
    pub fn outcome(&self) -> Outcome {
        self.new_until.map_or(Outcome::Kept, Outcome::Made)
    }
}

/// Makes an authority and a certificate for each name in `folder`, except for those that exist. Files that were written
/// before an error stay.
pub fn make(folder: &Path, names: &[CertName]) -> Result<Vec<Made>, CertError> {
    let frozen = |live::Made { certificate, key, names, new_until }| Made { certificate, key, names, new_until };
    Ok(live::make(folder, names)?.into_iter().map(frozen).collect())
}

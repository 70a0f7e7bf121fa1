//! Reads the certificates that a URL of PostgreSQL names, as libpq does.

use std::{
    ffi::{OsStr, OsString},
    fmt,
    path::Path,
};

use rustls::{
    ClientConfig,
    pki_types::{PrivateKeyDer, pem::PemObject},
};

use crate::{
    sql::obstacle::Obstacle,
    tls::{Verifier, client_builder},
};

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
        let mut verifier = Verifier::new();
        for certificate in read("sslrootcert", self.ca.as_os_str()).await? {
            verifier.trust(certificate).map_err(|error| unusable("sslrootcert", error))?;
        }
        if !verifies_name {
            verifier.ignore_name();
        }

        let builder = client_builder(verifier).map_err(|error| unusable("TLS", error))?;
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

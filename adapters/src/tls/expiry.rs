//! When the certificates of a process expire, and the alarm before that.

use std::{
    path::{Path, PathBuf},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use rustls::pki_types::CertificateDer;
use x509_parser::{certificate::X509Certificate, parse_x509_certificate};

use super::{Tls, refusal::moment};

const DAY_S: u64 = 24 * 60 * 60;

/// The alarm begins this many days before a certificate expires.
const ALARM_DAYS: u64 = 30;

/// Longest time between two checks. The wall clock may jump, and timers stop while the machine sleeps.
const CHECK_INTERVAL_MAX: Duration = Duration::from_secs(60 * 60);

/// When a certificate that this process uses expires.
#[derive(Clone, Debug)]
pub struct Expiry {
    /// `own` or `authority`, as a label of the metric.
    kind: &'static str,
    file: PathBuf,
    subject: String,
    /// Seconds since the Unix epoch.
    at: u64,
}

impl Tls {
    /// Returns the first expiry in the certificate chain of this process, and that of its authority.
    ///
    /// If the file of authorities has the issuer of the chain, its other certificates do not count: a bundle of public
    /// authorities often has some that are expired. Mozilla's built-in list has no dates.
    #[must_use]
    pub fn expiries(&self) -> Vec<Expiry> {
        let chain = self.identity().map(|identity| parse(&identity.chain)).unwrap_or_default();
        let (issuers, others): (Vec<_>, Vec<_>) = parse(self.authorities())
            .into_iter()
            .partition(|authority| chain.iter().any(|own| own.issuer().as_raw() == authority.subject().as_raw()));
        let authorities = if issuers.is_empty() { others } else { issuers };
        let own = self.identity().and_then(|identity| Expiry::first("own", &identity.certificate_file, &chain));
        let authority = self.ca().and_then(|file| Expiry::first("authority", file, &authorities));
        own.into_iter().chain(authority).collect()
    }
}

impl Expiry {
    /// Returns the alarm, with advice, if the certificate has expired or has at most 30 days left.
    #[must_use]
    pub fn alarm(&self, now: SystemTime) -> Option<String> {
        let when = match self.seconds_left(now).div_ceil(DAY_S) {
            0 => "has expired".to_owned(),
            1 => "expires within a day".to_owned(),
            days @ ..=ALARM_DAYS => format!("expires within {days} days"),
            _ => return None,
        };
        let subject = &self.subject;
        let file = self.file.display();
        let at = moment(self.at);
        Some(format!("the certificate {subject:?} in {file} {when}, at {at}; renew it, and restart this process"))
    }

    /// Sets the metric, and logs the alarm whenever it changes: once a day until the certificate expires. Runs until it
    /// is dropped.
    pub async fn watch(self) {
        #[expect(clippy::cast_precision_loss, reason = "times of certificates are far below 2^53")]
        let at = self.at as f64;
        let mut logged = None;
        loop {
            metrics::gauge!("symphony_certificate_expiry_timestamp_seconds", "certificate" => self.kind).set(at);
            let now = SystemTime::now();
            let alarm = self.alarm(now);
            if let Some(alarm) = alarm.as_ref().filter(|_| alarm != logged) {
                tracing::warn!("{alarm}");
            }
            logged = alarm;
            let until_next_day = match self.seconds_left(now) % DAY_S {
                0 => Duration::from_secs(DAY_S),
                seconds => Duration::from_secs(seconds),
            };
            tokio::time::sleep(until_next_day.min(CHECK_INTERVAL_MAX)).await;
        }
    }

    fn first(kind: &'static str, file: &Path, certificates: &[X509Certificate<'_>]) -> Option<Self> {
        let not_after = |certificate: &X509Certificate<'_>| certificate.validity().not_after.timestamp();
        let first = certificates.iter().min_by_key(|certificate| not_after(certificate))?;
        let at = u64::try_from(not_after(first)).unwrap_or(0);
        Some(Self { kind, file: file.to_owned(), subject: first.subject().to_string(), at })
    }

    fn seconds_left(&self, now: SystemTime) -> u64 {
        self.at.saturating_sub(now.duration_since(UNIX_EPOCH).unwrap_or_default().as_secs())
    }
}

/// Leaves out, with a warning, certificates that cannot be read. Only rustls decides whether they can be used.
fn parse<'a>(certificates: &'a [CertificateDer<'_>]) -> Vec<X509Certificate<'a>> {
    let parsed = certificates.iter().filter_map(|certificate| {
        let parsed = parse_x509_certificate(certificate);
        parsed.inspect_err(|error| tracing::warn!(%error, "cannot tell when a certificate expires")).ok()
    });
    parsed.map(|(_, certificate)| certificate).collect()
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::PermissionsExt as _};

    use rcgen::{CertificateParams, DnType, Issuer, KeyPair, date_time_ymd};

    use super::*;
    use crate::tls::Identity;

    /// Returns the parameters of a certificate that expires when `year` begins.
    fn params(name: &str, year: i32) -> CertificateParams {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.not_after = date_time_ymd(year, 1, 1);
        params
    }

    fn pem(name: &str, year: i32, key: &KeyPair, issuer: &str) -> String {
        let issuer = Issuer::new(params(issuer, 2099), KeyPair::generate().unwrap());
        params(name, year).signed_by(key, &issuer).unwrap().pem()
    }

    fn times(tls: &Tls) -> Vec<(&'static str, String)> {
        tls.expiries().iter().map(|expiry| (expiry.kind, moment(expiry.at))).collect()
    }

    #[test]
    fn the_whole_chain_and_its_authority_count() {
        let folder = tempfile::tempdir().unwrap();
        let key = KeyPair::generate().unwrap();
        let [ca, chain, key_file] = ["ca.pem", "web.pem", "web.key"].map(|name| folder.path().join(name));
        fs::write(&ca, pem("stranger", 2020, &key, "stranger") + &pem("root", 2050, &key, "root")).unwrap();
        fs::write(&chain, pem("web", 2040, &key, "middle") + &pem("middle", 2030, &key, "root")).unwrap();
        fs::write(&key_file, key.serialize_pem()).unwrap();
        fs::set_permissions(&key_file, fs::Permissions::from_mode(0o600)).unwrap();
        let new_year = |year: i32| format!("{year}-01-01T00:00:00Z");

        assert_eq!(times(&Tls::new(None).unwrap()), []);
        let client = Tls::new(Some(&ca)).unwrap();
        assert_eq!(times(&client), [("authority", new_year(2020))]);
        let server = client.with_identity(Identity::read(&chain, &key_file).unwrap());
        assert_eq!(times(&server), [("own", new_year(2030)), ("authority", new_year(2050))]);
    }

    #[test]
    fn the_alarm_begins_30_days_before_the_expiry_and_stays() {
        let expiry = Expiry { kind: "own", file: "web.pem".into(), subject: "CN=web".into(), at: 100 * DAY_S };
        let has_alarm = |seconds| expiry.alarm(UNIX_EPOCH + Duration::from_secs(seconds)).is_some();
        let times = [0, 70 * DAY_S - 1, 70 * DAY_S, 100 * DAY_S, 999 * DAY_S];
        assert_eq!(times.map(has_alarm), [false, false, true, true, true]);
    }
}

//! Makes certificates with authorities that OpenSSL has created, and lets OpenSSL verify them.

use std::{fs, path::Path};

use libtest_mimic::Trial;
use symphony::cert::{CertError, CertName, IssuerError, make};
use symphony_tests::servers::{programs, trial};
use tempfile::TempDir;

pub(crate) fn trials() -> Vec<Trial> {
    vec![
        trial("authority::an_operators_own_authority_signs", &["openssl"], an_operators_own_authority_signs),
        trial("authority::an_unusable_authority_signs_nothing", &["openssl"], an_unusable_authority_signs_nothing),
    ]
}

fn an_operators_own_authority_signs() {
    for key in ["rsa:2048", "ed25519", "ec -pkeyopt ec_paramgen_curve:P-256", "ec -pkeyopt ec_paramgen_curve:P-384"] {
        // The attributes have three different encodings.
        let folder = authority(key, "/C=DE/O=Müller/CN=Root/emailAddress=ca@example.org");
        let folder = folder.path();
        make(folder, &[CertName::parse("web1").unwrap()]).unwrap();
        openssl(folder, "verify -x509_strict -CAfile ca.pem web1.pem");
        // OpenSSL ignores the encoding of names, but rustls does not.
        let name = |which| openssl(folder, &format!("x509 -noout -nameopt dump_all,dump_der {which}"));
        assert_eq!(name("-issuer -in web1.pem").replacen("issuer", "subject", 1), name("-subject -in ca.pem"));
    }
}

fn an_unusable_authority_signs_nothing() {
    let (folder, other) = (authority("ed25519", "/DC=org/DC=example"), authority("ed25519", "/CN=Other"));
    let folder = folder.path();
    let refusal = || match make(folder, &[CertName::parse("web1").unwrap()]) {
        Err(CertError::Authority { source, .. }) => source,
        other => panic!("{other:?}"),
    };
    assert_eq!(refusal(), IssuerError::Name);
    fs::copy(other.path().join("ca.key"), folder.join("ca.key")).unwrap();
    assert_eq!(refusal(), IssuerError::OtherKey);
    fs::write(folder.join("ca.pem"), "-----BEGIN CERTIFICATE-----\nMAIwAA==\n-----END CERTIFICATE-----\n").unwrap();
    assert_eq!(refusal(), IssuerError::Certificate);
    fs::write(folder.join("ca.key"), "").unwrap();
    assert_eq!(refusal(), IssuerError::Key);
    assert_eq!(folder.read_dir().unwrap().count(), 2);
}

/// Returns a folder with `ca.pem` and `ca.key`.
fn authority(key: &str, name: &str) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let request = "req -x509 -utf8 -nodes -keyout ca.key -out ca.pem -addext keyUsage=keyCertSign";
    openssl(folder.path(), &format!("{request} -newkey {key} -subj {name}"));
    folder
}

fn openssl(folder: &Path, arguments: &str) -> String {
    let output = programs::command("openssl").args(arguments.split(' ')).current_dir(folder).output().unwrap();
    assert!(output.status.success(), "openssl {arguments}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

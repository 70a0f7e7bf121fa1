//! The FTP client and the probe of `config check --connect`, with servers that refuse or demand something.

use std::fs;

use libtest_mimic::Trial;
use symphony_adapters::{
    finding::Finding,
    ftp::{FtpClient, FtpSettings, Security, check::check},
};
use symphony_tests::servers::{
    certificates::Certificates,
    files::{FileServer, FtpDaemon},
    trial,
    vsftpd::Vsftpd,
};

use super::names;

pub(super) fn trials() -> Vec<Trial> {
    let vsftpd = |name: &str, test: fn()| trial(&format!("other_ftp::{name}"), &[Vsftpd::PROGRAM], test);
    vec![
        vsftpd("files_move_although_the_server_denies_a_command", || {
            for denied in ["EPSV", "PASV,FEAT", "MDTM"] {
                round_trip(&vsftpd_with(&format!("cmds_denied={denied}\n")).settings());
            }
        }),
        vsftpd("files_move_by_implicit_and_explicit_ftps_with_reused_sessions", ftps),
        FtpDaemon::trial("other_ftp::files_move_without_overwriting_mlsd_or_hidden_names", || {
            round_trip(&FileServer::Daemon(FtpDaemon::proftpd("<Limit MLSD>\nDenyAll\n</Limit>")).settings());
            round_trip(&FileServer::Daemon(FtpDaemon::pure_ftpd(&["--prohibitdotfileswrite"])).settings());
        }),
        vsftpd("the_check_finds_missing_rights_and_leaves_nothing::vsftpd", || {
            assert_eq!(flaws(&FileServer::vsftpd(), "."), (0, 0));
            assert_eq!(flaws(&FileServer::vsftpd(), "missing"), (0, 1));
            let certificates = Certificates::new();
            let demands_tls = Vsftpd::tls_settings(&certificates.good());
            assert_eq!(flaws(&vsftpd_with(&demands_tls), "."), (0, 1));
            assert_eq!(flaws(&vsftpd_with("anon_other_write_enable=NO\n"), "."), (1, 1));
            for setting in ["anon_upload_enable", "download_enable", "dirlist_enable", "pasv_enable"] {
                assert_eq!(flaws(&vsftpd_with(&format!("{setting}=NO\n")), "."), (0, 1), "{setting}");
            }
        }),
        FtpDaemon::trial("other_ftp::the_check_finds_missing_rights_and_leaves_nothing::proftpd_and_pure_ftpd", || {
            for (server, expected) in [
                (FtpDaemon::proftpd(""), (0, 0)),
                (FtpDaemon::proftpd("<Limit DELE>\nDenyAll\n</Limit>"), (1, 0)),
                (FtpDaemon::proftpd("<Limit STOR>\nDenyAll\n</Limit>"), (0, 1)),
                (FtpDaemon::pure_ftpd(&[]), (0, 0)),
                (FtpDaemon::pure_ftpd(&["--keepallfiles"]), (1, 0)),
            ] {
                assert_eq!(flaws(&FileServer::Daemon(server), "/"), expected);
            }
        }),
    ]
}

fn vsftpd_with(settings: &str) -> FileServer {
    FileServer::Vsftpd(Vsftpd::start_with_settings(settings))
}

fn ftps() {
    let certificates = Certificates::new();
    // Sessions share the settings of TLS, as in a role.
    let security = Security::Explicit(certificates.client().client());
    for (scheme, is_implicit) in [("ftps://", "YES"), ("", "NO")] {
        let more = format!("require_ssl_reuse=YES\nimplicit_ssl={is_implicit}\n");
        let server = vsftpd_with(&(Vsftpd::tls_settings(&certificates.good()) + &more));
        let address = format!("{scheme}{}", server.settings().address);
        round_trip(&FtpSettings { address, security: security.clone(), ..server.settings() });
    }
}

/// Uploads a file twice, as after a crash. Then lists, downloads and deletes it, while another session logs in.
#[tokio::main(flavor = "current_thread")]
async fn round_trip(settings: &FtpSettings) {
    let mut client = FtpClient::connect(settings).await.unwrap();
    let _other = FtpClient::connect(settings).await.unwrap();
    let content = vec![7; 200_000];
    client.upload("out", "a.csv", &content).await.unwrap();
    client.upload("out", "a.csv", &content).await.unwrap();
    let files = client.list("out").await.unwrap();
    assert_eq!(files.iter().map(|file| &file.name).collect::<Vec<_>>(), ["a.csv"]);
    // More data connections than the server has sent TLS tickets at the login.
    for _ in 0..4 {
        assert!(client.download(&files[0].path, 200_000).await.unwrap() == content);
    }
    client.remove(&files[0]).await.unwrap();
    assert_eq!(client.list("out").await.unwrap(), []);
}

/// Returns the numbers of warnings and of faults for a scraper and a manager. Asserts that the server is unchanged.
#[tokio::main(flavor = "current_thread")]
async fn flaws(server: &FileServer, folder: &str) -> (usize, usize) {
    fs::write(server.home().join("theirs"), "theirs").unwrap();
    let findings = check(&server.settings(), folder, true, true).await;
    println!("{findings:#?}");
    assert!(!findings.is_empty() && !format!("{findings:?}").contains(&server.settings().password));
    assert_eq!(names(&server.home()), ["theirs"]);
    let count = |is_kind: fn(&&Finding) -> bool| findings.iter().filter(is_kind).count();
    (count(|finding| matches!(finding, Finding::Warning(_))), count(|finding| matches!(finding, Finding::Fault(_))))
}

//! FTP servers as other people set them up, with other people's files.

mod client;

use std::{
    collections::BTreeMap,
    ffi::OsStr,
    fs::{self, File, Permissions},
    os::unix::{
        ffi::OsStrExt as _,
        fs::{PermissionsExt as _, symlink},
    },
    path::Path,
};

use libtest_mimic::Trial;
use serde_json::Value;
use symphony_model::records::{Page, StoredFile};
use symphony_shop as shop;
use symphony_test_support::{free_port, until};
use symphony_tests::{
    cluster::{Cluster, TOKEN},
    servers::{
        files::{FileServer, FtpDaemon},
        impossible, trial,
        vsftpd::Vsftpd,
    },
    symphony::{Symphony, Visitor},
};
use tempfile::TempDir;

use crate::PROGRAM;

pub(crate) fn trials() -> Vec<Trial> {
    let vsftpd = |name: &str, test: fn()| trial(&format!("other_ftp::{name}"), &[Vsftpd::PROGRAM], test);
    let each = |server: &str| format!("other_ftp::every_entry_is_stored_or_shown_under_problems::{server}");
    let mut trials = vec![
        vsftpd("only_the_scrapers_reports_are_deleted_by_default", only_reports_are_deleted),
        vsftpd("foreign_files_are_deleted_by_their_setting_once_their_content_is_stored", foreign_files_are_deleted),
        vsftpd("settings_choose_subfolders_names_and_a_minimum_age", settings_choose_files),
        FtpDaemon::trial("other_ftp::a_misspelt_folder_a_truncated_listing_and_a_closed_file_are_problems", problems),
    ];
    let folder = tempfile::tempdir().unwrap();
    if fs::write(folder.path().join(OsStr::from_bytes(b"\xff")), "").is_ok() {
        trials.extend([
            trial(&each("own"), &[], || every_entry(FileServer::own(PROGRAM), true)),
            trial(&each("vsftpd"), &[Vsftpd::PROGRAM], || every_entry(FileServer::vsftpd(), false)),
            FtpDaemon::trial(&each("proftpd"), || every_entry(FileServer::Daemon(FtpDaemon::proftpd("")), true)),
            FtpDaemon::trial(&each("pure_ftpd"), || every_entry(FileServer::Daemon(FtpDaemon::pure_ftpd(&[])), false)),
        ]);
    } else {
        trials.push(impossible(&each("all"), "a file system that allows names outside UTF-8"));
    }
    trials.extend(client::trials());
    trials
}

/// A web node and a manager that fetches from a server.
struct Pipeline {
    cluster: Cluster,
    manager: Symphony,
    visitor: Visitor,
    _web: Symphony,
    _folder: TempDir,
}

impl Pipeline {
    /// `more` continues the section `[ftp]`.
    fn start(server: &FileServer, more: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let url = |name: &str| format!("sqlite:{}", folder.path().join(name).display());
        let (ftp, shop) = (server.settings(), format!("127.0.0.1:{}", free_port()));
        let more = format!(
            "[shop]\nlisten = {shop:?}\nproducts = 2\n[ftp]\naddress = {:?}\nuser = {:?}\npassword = {:?}\n{more}\n",
            ftp.address, ftp.user, ftp.password
        );
        let site = shop::site(&format!("http://{shop}"));
        let cluster = Cluster::new(PROGRAM, 1, &url("queue.db"), &url("symphony.db"), &more, site);
        let (web, manager) = (cluster.start_node(1), cluster.start("manager", &[]));
        Self { cluster, manager, visitor: Visitor::bearing(TOKEN), _web: web, _folder: folder }
    }

    fn web(&self, path: &str) -> String {
        format!("{}{path}", self.cluster.urls()[&1])
    }

    /// Waits until the list of files has exactly these names, given in order, and returns it.
    async fn stored(&self, names: &[&str]) -> Vec<StoredFile> {
        until(&format!("the files {names:?}"), async || {
            let mut files = self.visitor.try_json::<Page<StoredFile>>(&self.web("/v1/files")).await?.rows;
            files.sort_by(|one, other| name(&one.path).cmp(name(&other.path)));
            files.iter().map(|file| name(&file.path)).eq(names.iter().copied()).then_some(files)
        })
        .await
    }

    /// Waits until exactly these names, given in order, are dead files. Returns their reasons.
    async fn problems(&self, names: &[&str]) -> Vec<String> {
        until(&format!("the problems {names:?}"), async || {
            let dead: Value = self.visitor.try_json(&format!("{}/v1/dead-files", self.cluster.manager)).await?;
            let entries = dead["entries"].as_array()?.iter();
            let reasons: BTreeMap<_, _> =
                entries.map(|dead| (name(dead["path"].as_str().unwrap()), dead["reason"].to_string())).collect();
            reasons.keys().eq(names).then(|| reasons.into_values().collect())
        })
        .await
    }
}

#[tokio::main(flavor = "current_thread")]
async fn only_reports_are_deleted() {
    let server = FileServer::vsftpd();
    let foreign = ["contract.pdf", "export.csv", "prices-20260302T091407Z-5f3a9c01.csv"];
    for (name, content) in foreign.iter().zip(["theirs", "id,title,url,scraped_at\n", "sku,price\n"]) {
        fs::write(server.home().join(name), content).unwrap();
    }
    let pipeline = Pipeline::start(&server, "folder = '.'\n[retention]\nftp = '1ms'");
    pipeline.stored(&foreign).await;

    let _shop = pipeline.cluster.start("shop", &[]);
    let queue = [("SYMPHONY_BROKER__URL", "sqlite:scraper-queue.db".to_owned())];
    pipeline.cluster.start_as("scraper", "scraper", &[], &queue).succeed();
    // The cleanup takes older files first.
    until("the deletion of both reports", async || (!names(&server.home()).concat().contains("shop-")).then_some(()))
        .await;
    assert_eq!(names(&server.home()), foreign);
    assert_eq!(pipeline.visitor.json::<Page<StoredFile>>(&pipeline.web("/v1/files")).await.rows.len(), 5);
}

#[tokio::main(flavor = "current_thread")]
async fn foreign_files_are_deleted() {
    let server = FileServer::vsftpd();
    let path = server.home().join("prices.csv");
    fs::write(&path, "1.00").unwrap();
    File::create(server.home().join("large.csv")).unwrap().set_len(65 << 20).unwrap();
    let pipeline = Pipeline::start(&server, "folder = '.'\n[retention]\nftp_foreign = '5s'\ndead = '1ms'");
    pipeline.stored(&["prices.csv"]).await;

    // Another content, with the same size and time.
    let next = server.home().join(".next");
    fs::write(&next, "2.00").unwrap();
    File::options()
        .write(true)
        .open(&next)
        .unwrap()
        .set_modified(path.metadata().unwrap().modified().unwrap())
        .unwrap();
    fs::rename(next, &path).unwrap();
    let is_logged =
        || pipeline.manager.log().lines().any(|line| line.contains("deleted") && line.contains("prices.csv"));
    until("the deletion in the log", async || is_logged().then_some(())).await;
    assert_eq!(names(&server.home()), ["large.csv"]);
    pipeline.stored(&["prices.csv", "prices.csv"]).await;
    pipeline.problems(&["large.csv"]).await;
}

#[tokio::main(flavor = "current_thread")]
async fn settings_choose_files() {
    let server = FileServer::vsftpd();
    for path in ["a.CSV", "b.pdf", "in/c.csv", "in/deeper/d.csv", "old/e.csv"] {
        let path = server.home().join(path);
        fs::create_dir_all(path.parent().unwrap())
            .and_then(|()| fs::write(&path, path.as_os_str().as_bytes()))
            .unwrap();
    }
    let choice = "folder = '.'\ndepth = 1\ninclude = ['*.csv']\nexclude = ['old']";
    let (eager, patient) = (Pipeline::start(&server, choice), Pipeline::start(&server, "folder = '.'\nage_min = '1h'"));
    eager.stored(&["a.CSV", "c.csv"]).await;
    eager.problems(&["deeper"]).await;

    // A report does not wait, and comes after the other files.
    let report = "shop-20260302T091407Z-5f3a9c01.csv";
    fs::write(server.home().join(report), "id,title,url,scraped_at\n").unwrap();
    patient.stored(&[report]).await;
}

#[tokio::main(flavor = "current_thread")]
async fn every_entry(server: FileServer, knows_telnet: bool) {
    let home = server.home();
    // The second name is Latin-1.
    let files: [&[u8]; 5] = [b" a.csv", b"M\xfcller.csv", b"monday.csv", b"b.csv.filepart", b"c.TMP"];
    for name in files {
        fs::write(home.join(OsStr::from_bytes(name)), name).unwrap();
    }
    fs::create_dir(home.join("december")).unwrap();
    fs::write(home.join("december/prices.csv"), "december").unwrap();
    symlink("monday.csv", home.join("latest.csv")).unwrap();
    let pipeline = Pipeline::start(&server, "folder = '.'");
    let stored = pipeline.stored(&[" a.csv", r"M\xFCller.csv", "monday.csv"]).await;
    let content = pipeline.visitor.get(&pipeline.web(&format!("/v1/files/{}/content", stored[1].sha256))).await;
    assert_eq!(content.bytes().await.unwrap(), files[1]);
    // Our own server names no link, but says that its listing is incomplete.
    let is_own = matches!(server, FileServer::Own(_));
    pipeline.problems(if is_own { &["", "december"] } else { &["december", "latest.csv"] }).await;

    // A problem ends with its cause, and a content has all its names.
    fs::remove_file(home.join("latest.csv")).unwrap();
    fs::copy(home.join("monday.csv"), home.join("tuesday.csv")).unwrap();
    pipeline.problems(&["december"]).await;
    pipeline.stored(&[" a.csv", r"M\xFCller.csv", "monday.csv", "tuesday.csv"]).await;
    let page = pipeline.visitor.get(&pipeline.web("/app/files")).await.text().await.unwrap();
    let link = page.split("href=\"").find(|link| link.contains(">tuesday.csv</a>")).unwrap().split('"').next().unwrap();
    let download = pipeline.visitor.get(&pipeline.web(link)).await;
    assert!(download.headers()["content-disposition"].to_str().unwrap().contains("tuesday.csv"));

    // A letter of Windows-1251, and Telnet's escape byte.
    fs::write(home.join(OsStr::from_bytes(b"\xff.csv")), "ya").unwrap();
    if knows_telnet {
        pipeline.stored(&[" a.csv", r"M\xFCller.csv", r"\xFF.csv", "monday.csv", "tuesday.csv"]).await;
    } else {
        pipeline.problems(&[r"\xFF.csv", "december"]).await;
    }
}

#[tokio::main(flavor = "current_thread")]
async fn problems() {
    let server = FileServer::Daemon(FtpDaemon::pure_ftpd(&["--limitrecursion=5:1"]));
    let (misspelt, folder) = (server.home().join("Out"), server.home().join("out"));
    fs::create_dir(&misspelt).unwrap();
    fs::write(misspelt.join("closed.csv"), "closed").unwrap();
    fs::set_permissions(misspelt.join("closed.csv"), Permissions::from_mode(0o600)).unwrap();
    let pipeline = Pipeline::start(&server, "folder = '/out'");
    assert!(pipeline.problems(&["out"]).await[0].contains("ftp.folder"));
    let report: Value = pipeline.visitor.json(&format!("{}/v1/pipeline", pipeline.cluster.manager)).await;
    assert!(report.to_string().contains("/out"), "{report}");

    fs::rename(misspelt, &folder).unwrap();
    assert!(pipeline.problems(&["closed.csv"]).await[0].contains("550"));
    fs::set_permissions(folder.join("closed.csv"), Permissions::from_mode(0o644)).unwrap();
    pipeline.stored(&["closed.csv"]).await;

    for number in 0..9 {
        fs::write(folder.join(format!("{number}.csv")), "").unwrap();
    }
    assert!(pipeline.problems(&["out"]).await[0].contains("truncated"));
}

/// Returns the last name of a path.
fn name(path: &str) -> &str {
    path.trim_end_matches('/').rsplit('/').next().unwrap()
}

/// Returns the sorted names in a folder.
pub(crate) fn names(folder: &Path) -> Vec<String> {
    let entries = fs::read_dir(folder).unwrap();
    let mut names: Vec<_> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

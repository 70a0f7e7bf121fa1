//! The FTP client against vsftpd, which lacks MLSD. Hostile names and deletion are also tested with our own server.

use std::fs;

use libtest_mimic::Trial;
use symphony_adapters::ftp::{FtpClient, FtpError, FtpSettings, RemoteFile};
use symphony_tests::{
    runtime::block_on,
    servers::{files::FileServer, trial, vsftpd::Vsftpd},
};

use crate::PROGRAM;

pub(crate) fn trials() -> Vec<Trial> {
    vec![
        vsftpd("files::an_uploaded_file_is_listed_and_comes_back_the_same", round_trip),
        vsftpd("files::an_upload_replaces_the_file_and_leaves_no_part", replace),
        vsftpd("files::hidden_unfinished_and_hostile_names_are_not_listed::vsftpd", hostile_names),
        own("files::hidden_unfinished_and_hostile_names_are_not_listed::own", hostile_names),
        vsftpd("files::a_file_is_deleted_as_it_was_listed_or_not_at_all::vsftpd", deletion),
        own("files::a_file_is_deleted_as_it_was_listed_or_not_at_all::own", deletion),
        trial("files::a_file_that_may_not_be_deleted_stays_as_it_is", &[Vsftpd::PROGRAM], || {
            block_on(refused_deletion(FileServer::Vsftpd(Vsftpd::start_without_deletion())));
        }),
        vsftpd("files::a_growing_file_is_listed_with_its_size_at_the_time", growing),
        vsftpd("files::a_missing_folder_and_an_oversized_file_are_errors_the_connection_survives", errors),
        vsftpd("files::a_stranger_is_refused", stranger),
    ]
}

fn vsftpd<F: Future<Output = ()> + 'static>(name: &str, test: fn(FileServer) -> F) -> Trial {
    trial(name, &[Vsftpd::PROGRAM], move || block_on(test(FileServer::vsftpd())))
}

fn own<F: Future<Output = ()> + 'static>(name: &str, test: fn(FileServer) -> F) -> Trial {
    trial(name, &[], move || block_on(test(FileServer::own(PROGRAM))))
}

fn names(files: &[RemoteFile]) -> Vec<&str> {
    let mut names: Vec<_> = files.iter().map(|file| file.name.as_str()).collect();
    names.sort_unstable();
    names
}

async fn round_trip(server: FileServer) {
    let mut client = server.connect().await;
    let content: Vec<u8> = (0..300_000_u32).flat_map(u32::to_le_bytes).collect();
    let path = client.upload("out/to day", "items ü.csv", &content).await.unwrap();
    let local = server.home().join("out/to day/items ü.csv");
    assert_eq!(path, local.to_str().unwrap());

    let files = client.list("out/to day").await.unwrap();
    assert_eq!(names(&files), ["items ü.csv"]);
    let modified = fs::metadata(&local).unwrap().modified().unwrap();
    let modified_s = modified.duration_since(std::time::UNIX_EPOCH).unwrap().as_secs();
    assert_eq!(files[0].modified_at_ms, i64::try_from(modified_s).unwrap() * 1000);
    assert_eq!((files[0].path.as_str(), files[0].size), (path.as_str(), 1_200_000));
    assert_eq!(client.download(&path, 1_200_000).await.unwrap(), content);
    client.quit().await;
}

async fn replace(server: FileServer) {
    let mut client = server.connect().await;
    client.upload("", "a", b"the first version").await.unwrap();
    client.upload("", "a", b"second").await.unwrap();
    assert_eq!(fs::read(server.home().join("a")).unwrap(), b"second");
    assert_eq!(fs::read_dir(server.home()).unwrap().count(), 1);
}

async fn hostile_names(server: FileServer) {
    // Most file systems allow 255 bytes, and those of some containers fewer.
    let mut long_names = (100..=255).rev().map(|length| "x".repeat(length));
    let long = long_names.find(|name| fs::write(server.home().join(name), "").is_ok()).unwrap();
    let good = ["good", "-la", "*", "e\u{301}té \u{1f4e6}", "\u{202e}gnp.exe", long.as_str()];
    let injected = "one\r\n-rw-r--r--    1 0        0               5 Nov 23  2025 injected";
    let injected_facts = "one\r\ntype=file;size=5;modify=20251123000000; injected";
    let mut bad = vec![".hidden", ".a.part", "b.part", "back\\slash", "bell\u{7}", "new\nline", "...", "..a"];
    bad.extend([injected, injected_facts]);
    for name in good.iter().chain(&bad) {
        fs::write(server.home().join(name), name).unwrap();
    }
    let not_utf8 = <std::ffi::OsStr as std::os::unix::ffi::OsStrExt>::from_bytes(b"\xff\xfe");
    if let Err(error) = fs::write(server.home().join(not_utf8), "") {
        // APFS, and ZFS with `utf8only`, cannot have such a name.
        assert_eq!(error.raw_os_error(), Some(rustix::io::Errno::ILSEQ.raw_os_error()), "{error}");
    }
    fs::create_dir(server.home().join("folder")).unwrap();
    std::os::unix::fs::symlink("/etc/passwd", server.home().join("link")).unwrap();
    let mut client = server.connect().await;
    let files = client.list("").await.unwrap();
    let mut expected = good.to_vec();
    expected.sort_unstable();
    assert_eq!(names(&files), expected);
    for file in files {
        assert_eq!(client.download(&file.path, 300).await.unwrap(), file.name.as_bytes());
    }
}

async fn deletion(server: FileServer) {
    for name in ["a", "b", "c"] {
        fs::write(server.home().join(name), name).unwrap();
    }
    let mut client = server.connect().await;
    let mut listed = client.list("").await.unwrap();
    listed.sort_by(|one, other| one.name.cmp(&other.name));
    // After the listing, one file is replaced and one is deleted.
    fs::write(server.home().join("b"), "another").unwrap();
    fs::remove_file(server.home().join("c")).unwrap();
    client.remove(&listed[0]).await.unwrap();
    assert!(matches!(client.remove(&listed[1]).await, Err(FtpError::Changed(_))));
    client.remove(&listed[2]).await.unwrap();
    assert_eq!(names(&client.list("").await.unwrap()), ["b"]);
    assert_eq!(fs::read(server.home().join("b")).unwrap(), b"another");
    // Our own server keeps a folder for uploads there.
    let mut entries = fs::read_dir(server.home()).unwrap().map(|entry| entry.unwrap().file_name());
    assert!(!entries.any(|name| name.to_string_lossy().ends_with(".old")), "a renamed file remains");
}

async fn refused_deletion(server: FileServer) {
    fs::write(server.home().join("a"), "a").unwrap();
    let mut client = server.connect().await;
    let listed = client.list("").await.unwrap();
    assert!(matches!(client.remove(&listed[0]).await, Err(FtpError::Refused { .. })));
    assert_eq!(client.list("").await.unwrap(), listed);
}

async fn growing(server: FileServer) {
    let local = server.home().join("a");
    let mut client = server.connect().await;
    for content in ["half", "half and half"] {
        fs::write(&local, content).unwrap();
        assert_eq!(client.list("").await.unwrap()[0].size, content.len() as u64);
    }
}

async fn errors(server: FileServer) {
    fs::write(server.home().join("a"), [7; 1000]).unwrap();
    let mut client = server.connect().await;
    assert!(matches!(client.list("nowhere").await, Err(FtpError::FolderMissing(_))));
    assert!(matches!(client.download("a", 999).await, Err(FtpError::TooLarge { size_max: 999, .. })));
    assert!(matches!(client.download("b", 999).await, Err(FtpError::Refused { code: 550, .. })));
    assert_eq!(client.download("a", 1000).await.unwrap().len(), 1000);
}

async fn stranger(server: FileServer) {
    let settings = FtpSettings { user: "symphony".to_owned(), ..server.settings() };
    assert!(matches!(FtpClient::connect(&settings).await, Err(FtpError::Login(_))));
}

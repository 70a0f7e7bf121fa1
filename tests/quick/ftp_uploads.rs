//! Symphony's FTP server shows no unfinished upload, because a manager would take it for a whole file.

use std::fs;

use symphony_adapters::ftp_server::{FtpServer, FtpServerSettings};
use symphony_test_support::in_time;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
};
use tokio_util::sync::CancellationToken;

#[tokio::test]
async fn an_upload_that_is_cut_off_neither_creates_nor_changes_a_file() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("old.csv"), "whole").unwrap();
    let settings = FtpServerSettings {
        listen: "127.0.0.1:0".parse().unwrap(),
        root: folder.path().to_owned(),
        user: "supplier".into(),
        password: "secret".into(),
        passive_ports: 0..=0,
        idle_timeout: FtpServerSettings::IDLE_TIMEOUT,
    };
    let server = FtpServer::bind(settings).await.unwrap();
    let mut control = BufReader::new(TcpStream::connect(server.local_address()).await.unwrap());
    tokio::spawn(server.serve(CancellationToken::new()));
    expect_reply(&mut control, "220").await;
    ask(&mut control, "USER supplier", "331").await;
    ask(&mut control, "PASS secret", "230").await;

    for (name, before) in [("new.csv", None), ("old.csv", Some("whole"))] {
        let content = || fs::read_to_string(folder.path().join(name)).ok();
        let passive = ask(&mut control, "EPSV", "229").await;
        let port: u16 = passive.split('|').nth(3).unwrap().parse().unwrap();
        let mut data = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
        ask(&mut control, &format!("STOR {name}"), "150").await;
        data.write_all(b"half").await.unwrap();
        assert_eq!(content().as_deref(), before, "{name} during the upload");

        // The connection ends with a reset.
        data.set_zero_linger().unwrap();
        drop(data);
        expect_reply(&mut control, "426").await;
        assert_eq!(content().as_deref(), before, "{name} after the upload");
    }
}

async fn ask(control: &mut BufReader<TcpStream>, command: &str, code: &str) -> String {
    control.write_all(format!("{command}\r\n").as_bytes()).await.unwrap();
    expect_reply(control, code).await
}

async fn expect_reply(control: &mut BufReader<TcpStream>, code: &str) -> String {
    let mut reply = String::new();
    in_time(control.read_line(&mut reply)).await.unwrap().unwrap();
    assert!(reply.starts_with(code), "expected {code}: {reply}");
    reply
}

//! The FTP client with servers that stall, lie and flood.

use std::{fmt::Debug, net::SocketAddr, time::Duration};

use symphony_adapters::ftp::{FtpClient, FtpError, FtpSettings};
use symphony_test_support::{flood, in_time, until};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::{TcpListener, TcpStream},
    time::timeout,
};

use crate::ftp_server::client_settings;

/// The server's behaviour on a data connection.
#[derive(Clone, Copy, Debug)]
enum Data {
    /// Sends this and closes.
    Sends(&'static str),
    /// Sends the last reply together with the first one, and then the content.
    RepliesFirst { reply: &'static str, content: &'static str },
    /// Sends the content, and the last reply only after `answers` to NOOP or PWD.
    RepliesLate { reply: &'static str, content: &'static str, answers: usize },
    /// Never stops sending.
    Floods,
    /// Sends nothing.
    Stalls,
}

#[derive(Clone, Copy)]
struct Script {
    greets: bool,
    features: &'static str,
    /// Reply to EPSV, instead of a port.
    epsv: Option<&'static str>,
    /// Reply to SIZE. With `None`, the server never replies.
    size: Option<&'static str>,
    /// Reply to NOOP.
    noop: &'static str,
    /// Reply to MDTM.
    mdtm: &'static str,
    data: Data,
    /// The listing of NLST, if the server has that command.
    names: Option<&'static str>,
}

const HONEST: Script = Script {
    greets: true,
    features: "211-Features\r\n EPSV\r\n MLSD\r\n211 End\r\n",
    epsv: None,
    size: Some("213 5\r\n"),
    noop: "200 idle\r\n",
    mdtm: "213 20261123180500.123\r\n",
    data: Data::Sends("type=file;size=5;modify=20261123180500; a\r\n"),
    names: None,
};

async fn start(script: Script) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(converse(stream, script));
        }
    });
    address
}

async fn converse(stream: TcpStream, script: Script) -> Option<()> {
    let mut control = BufReader::new(stream);
    if script.greets {
        control.write_all(b"220 ready\r\n").await.ok()?;
    }
    let mut passive = None;
    // What follows each of the next answers to NOOP or PWD, from the last to the first.
    let mut after_answers = Vec::new();
    loop {
        let mut line = String::new();
        if control.read_line(&mut line).await.ok()? == 0 {
            return None;
        }
        let reply = match line.split_whitespace().next()? {
            "USER" => "331 password\r\n",
            "PASS" => "230 welcome\r\n",
            "FEAT" => script.features,
            "PWD" => &format!("257 \"/\"\r\n{}", after_answers.pop().unwrap_or_default()),
            "EPSV" if script.epsv.is_some() => script.epsv?,
            "EPSV" | "PASV" => {
                let listener = TcpListener::bind("127.0.0.1:0").await.ok()?;
                let port = listener.local_addr().ok()?.port();
                passive = Some(listener);
                // The address of another machine.
                let reply = match line.starts_with("EPSV") {
                    true => format!("229 passive (|||{port}|)\r\n"),
                    false => format!("227 passive (192,0,2,1,{},{})\r\n", port / 256, port % 256),
                };
                control.write_all(reply.as_bytes()).await.ok()?;
                continue;
            }
            "MLSD" | "LIST" | "RETR" => {
                let (mut data, _) = passive.take()?.accept().await.ok()?;
                let (early, late) = match script.data {
                    Data::RepliesFirst { reply, .. } => (reply, ""),
                    Data::RepliesLate { .. } => ("", ""),
                    _ => ("", "226 done\r\n"),
                };
                control.write_all(format!("150 here it comes\r\n{early}").as_bytes()).await.ok()?;
                match script.data {
                    Data::Sends(content) | Data::RepliesFirst { content, .. } => {
                        data.write_all(content.as_bytes()).await.ok()?;
                    }
                    Data::RepliesLate { reply, content, answers } => {
                        data.write_all(content.as_bytes()).await.ok()?;
                        after_answers = vec![""; answers];
                        after_answers[0] = reply;
                    }
                    Data::Floods => while data.write_all(&[b'x'; 65536]).await.is_ok() {},
                    Data::Stalls => std::future::pending().await,
                }
                late
            }
            // The server ends in the middle of every upload.
            "STOR" => {
                let _data = passive.take()?.accept().await.ok()?;
                control.write_all(b"150 go on\r\n").await.ok()?;
                control.shutdown().await.ok()?;
                std::future::pending().await
            }
            "NLST" if script.names.is_some() => {
                let (mut data, _) = passive.take()?.accept().await.ok()?;
                data.write_all(script.names?.as_bytes()).await.ok()?;
                "150 here it comes\r\n226 done\r\n"
            }
            "NOOP" => &format!("{}{}", script.noop, after_answers.pop().unwrap_or_default()),
            "CWD" if line.contains(".csv") => "550 no folder\r\n",
            "MDTM" => script.mdtm,
            "SIZE" => match script.size {
                Some(reply) => reply,
                None => continue,
            },
            _ => "250 fine\r\n",
        };
        let reply = if line.starts_with("TYPE") { "200 binary\r\n" } else { reply };
        control.write_all(reply.as_bytes()).await.ok()?;
    }
}

async fn connect(script: Script) -> Result<FtpClient, FtpError> {
    FtpClient::connect(&client_settings(start(script).await)).await
}

/// Lets `call` run into a short timeout at `step`, and returns the client. Tries again if a busy machine has used up the
/// time of an earlier step.
async fn time_out_at<T: Debug>(
    step: &str,
    script: Script,
    call: impl AsyncFn(&mut FtpClient) -> Result<T, FtpError>,
) -> FtpClient {
    until(step, || async {
        let mut client = match FtpClient::connect(&impatient_settings(script).await).await {
            Err(FtpError::Timeout(_)) => return None,
            connected => connected.unwrap(),
        };
        match call(&mut client).await {
            Err(FtpError::Timeout(at)) => (at == step).then_some(client),
            other => panic!("{other:?}"),
        }
    })
    .await
}

async fn impatient_settings(script: Script) -> FtpSettings {
    FtpSettings { timeout: Duration::from_millis(500), ..client_settings(start(script).await) }
}

#[tokio::test]
async fn a_silent_server_causes_a_timeout() {
    let settings = impatient_settings(Script { greets: false, ..HONEST }).await;
    until("a timeout of the greeting", || async {
        match in_time(FtpClient::connect(&settings)).await.unwrap() {
            Err(FtpError::Timeout(step)) => step == "greeting",
            other => panic!("{other:?}"),
        }
    })
    .await;
}

#[tokio::test]
async fn the_connection_is_closed_after_a_timeout() {
    let download = async |client: &mut FtpClient| client.download("/a", 10).await;
    let mut client = time_out_at("SIZE", Script { size: None, ..HONEST }, download).await;
    assert!(matches!(client.download("/a", 10).await, Err(FtpError::Closed)));
}

#[tokio::test]
async fn a_stalled_transfer_times_out() {
    time_out_at("listing", Script { data: Data::Stalls, ..HONEST }, async |client| client.list("/").await).await;
}

#[tokio::test]
async fn an_endless_reply_is_an_error() {
    for (begin, more) in [("220 ", "x"), ("", "220-x\r\n")] {
        let (address, sent) = flood::serve(begin, more).await;
        let connected = FtpClient::connect(&client_settings(address)).await;
        assert!(matches!(connected, Err(FtpError::Connection { .. } | FtpError::Protocol(_))), "{connected:?}");
        let sent = sent.await.unwrap();
        assert!(sent < flood::SIZE, "the client read all {sent} bytes of {more:?}");
    }
}

#[tokio::test]
async fn the_connection_is_closed_after_a_cancelled_call() {
    let mut client = connect(Script { size: None, ..HONEST }).await.unwrap();
    assert!(timeout(Duration::from_millis(50), client.download("/a", 10)).await.is_err());
    assert!(matches!(client.list("/").await, Err(FtpError::Closed)));
}

#[tokio::test]
async fn an_endless_listing_is_an_error() {
    let mut client = connect(Script { data: Data::Floods, ..HONEST }).await.unwrap();
    assert!(matches!(client.list("/").await, Err(FtpError::TooLarge { .. })));
}

#[tokio::test]
async fn a_file_that_is_larger_than_announced_is_an_error_at_the_limit() {
    let mut client = connect(Script { data: Data::Floods, ..HONEST }).await.unwrap();
    assert!(matches!(client.download("/a", 1_000_000).await, Err(FtpError::TooLarge { size_max: 1_000_000, .. })));
}

#[tokio::test]
async fn a_file_that_is_smaller_than_announced_is_an_error() {
    let mut client = connect(Script { data: Data::Sends("hell"), ..HONEST }).await.unwrap();
    let error = client.download("/a", 100).await.unwrap_err();
    assert!(matches!(error, FtpError::Incomplete { expected: 5, actual: 4, .. }), "{error}");
}

#[tokio::test]
async fn an_early_or_late_reply_tells_whether_a_listing_is_complete() {
    let content = "type=file;size=5;modify=20261123180500; a\r\n";
    let replies = [
        ("226 Output truncated to 1 matches\r\n", true),
        ("250 Output truncated to 1 matches\r\n", true),
        ("226 1 matches total\r\n", false),
        ("250 1 matches total\r\n", false),
    ];
    for noop in ["200 idle\r\n", "250 idle\r\n", "502 unknown\r\n"] {
        for (reply, is_cut) in replies {
            let late = |answers| Data::RepliesLate { reply, content, answers };
            for data in [Data::RepliesFirst { reply, content }, late(1), late(3)] {
                let mut client = connect(Script { noop, data, ..HONEST }).await.unwrap();

                // The second listing shows that no reply of the first is left over.
                for _ in 0..2 {
                    let folder = client.read_folder("/", &|_| true).await.unwrap();
                    assert_eq!((folder.files.len(), folder.gap.is_some()), (1, is_cut), "{noop:?}, {data:?}");
                }
            }
        }
    }
}

#[tokio::test]
async fn a_listing_without_its_last_reply_times_out() {
    let data = Data::RepliesLate { reply: "", content: "", answers: 1 };
    time_out_at("listing", Script { data, ..HONEST }, async |client| client.list("/").await).await;
}

#[tokio::test]
async fn a_refusal_before_the_end_of_the_data_keeps_its_code_and_the_connection() {
    let data = Data::RepliesFirst { reply: "451 cannot read the disk\r\n", content: "he" };
    let mut client = connect(Script { data, ..HONEST }).await.unwrap();

    for _ in 0..2 {
        let download = client.download("/a", 100).await;
        assert!(matches!(download, Err(FtpError::Refused { code: 451, .. })), "{download:?}");
        let listing = client.list("/").await;
        assert!(matches!(listing, Err(FtpError::Refused { code: 451, .. })), "{listing:?}");
    }
}

#[tokio::test]
async fn a_late_refusal_of_a_listing_keeps_its_code_and_the_connection() {
    let data = Data::RepliesLate { reply: "451 cannot read the disk\r\n", content: "he", answers: 3 };
    let mut client = connect(Script { data, ..HONEST }).await.unwrap();

    for _ in 0..2 {
        let listing = client.list("/").await;
        assert!(matches!(listing, Err(FtpError::Refused { code: 451, .. })), "{listing:?}");
    }
}

#[tokio::test]
async fn a_server_that_ends_during_an_upload_is_a_lost_connection() {
    let upload = connect(HONEST).await.unwrap().upload("/", "a", b"hello").await;
    assert!(matches!(upload, Err(FtpError::Connection { .. })), "{upload:?}");
}

#[tokio::test]
async fn a_file_with_an_impossible_time_has_that_of_the_listing() {
    let data = Data::Sends("-rw-r--r-- 1 ftp ftp 5 Nov 23  2026 a\r\n");
    for mdtm in ["213 00000000000000\r\n", "213 20161231235960\r\n"] {
        let script = Script { features: "211-\r\n MDTM\r\n211 End\r\n", mdtm, data, ..HONEST };
        let files = connect(script).await.unwrap().list("/").await.unwrap();
        assert_eq!(files.iter().map(|file| file.modified_at_ms).collect::<Vec<_>>(), [1_795_392_000_000], "{mdtm}");
    }
}

#[tokio::test]
async fn data_connections_ignore_the_address_in_a_reply() {
    let mut client = connect(Script { features: "211 none\r\n211 End\r\n", ..HONEST }).await.unwrap();
    assert!(client.list("/").await.unwrap().is_empty());
    let mut client = connect(Script { data: Data::Sends("hello"), features: "500 what\r\n", ..HONEST }).await.unwrap();
    assert_eq!(client.download("/a", 5).await.unwrap(), b"hello");
}

#[tokio::test]
async fn no_answer_to_feat_ends_the_session() {
    for features in
        ["211 none\r\n", "211-a\r\n211-SIZE\r\n211 b\r\n", "211 a\r\n SIZE\r\n211 b\r\n", "what?\r\n", "421 bye\r\n"]
    {
        let mut client = connect(Script { features, data: Data::Sends("hello"), ..HONEST }).await.unwrap();
        assert_eq!(client.download("/a", 5).await.unwrap(), b"hello", "{features}");
    }
}

#[tokio::test]
async fn a_server_without_epsv_is_used_with_pasv() {
    let mut client = connect(Script { epsv: Some("500 unknown\r\n"), ..HONEST }).await.unwrap();
    let files = client.list("/").await.unwrap();
    assert_eq!(files.iter().map(|file| file.path.as_str()).collect::<Vec<_>>(), ["/a"]);
    assert_eq!(files[0].modified_at_ms, 1_795_457_100_000);
}

#[tokio::test]
async fn files_are_found_in_listings_of_any_format() {
    for (listing, names) in [
        ("11-23-2026  06:05PM       <DIR>          in\r\n11-23-2026  06:05PM                    5 a b.csv\r\n", None),
        ("11-23-26  18:05                    5 a b.csv\r\n", None),
        ("-rw-rw-r--+ 1 ftp Domain Users 5 Nov 23  2026 a b.csv\r\n", None),
        ("drwxr-xr-x 1 0 0 5 23. Nov 18:05 in\n-rw-r--r-- 1 0 0 5 23. Nov 18:05 a b.csv\n", Some("in\na b.csv\n")),
        ("+i8388621.29609,m1795457100,r,s5,\ta b.csv\r\n", Some("./a b.csv\r\n")),
    ] {
        let script = Script { features: "211-\r\n MDTM\r\n211 End\r\n", data: Data::Sends(listing), names, ..HONEST };
        let files = connect(script).await.unwrap().list("/").await.unwrap();
        let files: Vec<_> = files.iter().map(|file| (file.path.as_str(), file.size, file.modified_at_ms)).collect();
        assert_eq!(files, [("/a b.csv", 5, 1_795_457_100_000)], "{listing}");
    }
}

#[tokio::test]
async fn names_in_a_listing_cannot_leave_the_folder() {
    let listing = "type=file; ../../etc/passwd\r\ntype=file; /abs\r\ntype=file; a\\..\\b\r\ntype=file; a\rDELE b\r\n\
                   type=file; \r\ntype=cdir; /\r\ntype=file; good\r\n";
    let files = connect(Script { data: Data::Sends(listing), ..HONEST }).await.unwrap().list("/").await.unwrap();
    assert_eq!(files.iter().map(|file| file.path.as_str()).collect::<Vec<_>>(), ["/good"]);
}

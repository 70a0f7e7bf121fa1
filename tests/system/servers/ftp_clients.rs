//! Our FTP server with the clients that people use: curl, Python's ftplib and lftp, each without and with TLS.

use std::{
    ffi::OsStr,
    fs,
    path::{Path, PathBuf},
};

use libtest_mimic::Trial;
use symphony_adapters::{
    ftp_server::{FtpServer, FtpServerSettings},
    tls::Identity,
};
use symphony_tests::servers::{
    certificates::Certificates,
    disk::{self, Disk},
    programs, trial,
};
use tokio_util::sync::CancellationToken;

/// Size of the transferred file in bytes: more than one chunk, and not a multiple of one.
const SIZE: usize = 700_001;

type ClientTest = fn(&Served);

pub(crate) fn trials() -> Vec<Trial> {
    let clients: [(&str, ClientTest); 3] = [("curl", curl), ("python3", python), ("lftp", lftp)];
    let full_disk = "ftp_clients::an_upload_to_a_full_disk_is_refused_as_such";
    let transfers = clients.into_iter().flat_map(|(program, test)| {
        [("plain", false), ("tls", true)].map(|(name, has_tls)| {
            let name = format!("ftp_clients::a_file_goes_up_and_down::{program}::{name}");
            trial(&name, &[program], move || transfer(has_tls, test))
        })
    });
    transfers.chain([disk::trial(full_disk, &["python3"], upload_to_full_disk)]).collect()
}

/// A server with a file `hello`, and files next to it that a client may send and receive.
struct Served {
    folder: PathBuf,
    port: u16,
    /// The CA certificate, if the server requires TLS.
    ca: Option<PathBuf>,
}

impl Served {
    fn sent(&self) -> PathBuf {
        self.folder.join("sent")
    }

    fn received(&self) -> PathBuf {
        self.folder.join("received")
    }
}

fn transfer(has_tls: bool, test: ClientTest) {
    let (certificates, folder) = (Certificates::new(), tempfile::tempdir().unwrap());
    let content: Vec<u8> = (0..SIZE).map(|i| (i % 251) as u8).collect();
    let root = folder.path().join("root");
    with_server(&root, has_tls.then(|| certificates.good().identity()), |port| {
        let ca = has_tls.then(|| certificates.ca());
        let served = Served { folder: folder.path().to_owned(), port, ca };
        fs::write(served.sent(), &content).unwrap();
        fs::write(root.join("hello"), "hello").unwrap();
        test(&served);
        assert!(fs::read(root.join("new/folder/file")).unwrap() == content, "the uploaded file differs");
        assert!(fs::read(served.received()).unwrap() == content, "the downloaded file differs");
        assert!(!root.join("hello").exists(), "the file was not deleted");
    });
}

/// Returns the settings of our server on a free port, with the account `symphony` and the password `secret`.
pub(crate) fn server_settings(root: &Path) -> FtpServerSettings {
    FtpServerSettings {
        listen: "127.0.0.1:0".parse().unwrap(),
        root: root.to_owned(),
        user: "symphony".to_owned(),
        password: "secret".to_owned(),
        passive_ports: 0..=0,
        idle_timeout: FtpServerSettings::IDLE_TIMEOUT,
    }
}

/// Serves a folder, and calls `test` with the port.
fn with_server(root: &Path, identity: Option<Identity>, test: impl FnOnce(u16)) {
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let server = runtime.block_on(FtpServer::bind(server_settings(root))).unwrap().with_identity(identity);
    let port = server.local_address().port();
    let shutdown = CancellationToken::new();
    let serving = runtime.spawn(server.serve(shutdown.clone()));
    test(port);
    shutdown.cancel();
    runtime.block_on(serving).unwrap();
}

fn upload_to_full_disk() {
    const SCRIPT: &str = r#"
import ftplib, sys
client = ftplib.FTP(timeout=300)
client.connect("localhost", int(sys.argv[1]))
client.login("symphony", "secret")
data = client.transfercmd("STOR large")
try:
    while True:
        data.sendall(bytes(65536))
except OSError:
    data.close()
try:
    client.voidresp()
except ftplib.error_temp as error:
    print(error)
assert client.nlst() == []
"#;
    let folder = tempfile::tempdir().unwrap();
    let disk = Disk::mount(&folder.path().join("disk"), 1 << 20);
    with_server(&disk.path().join("root"), None, |port| {
        let printed = run("python3", ["-c", SCRIPT, &port.to_string()]);
        assert!(printed.starts_with("452 "), "{printed}");
    });
}

/// Runs a client to its end and returns what it printed.
fn run<S: AsRef<OsStr>>(program: &str, arguments: impl IntoIterator<Item = S>) -> String {
    let output = programs::command(program).args(arguments).output().unwrap();
    let (printed, errors) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{program}: {}\n{printed}\n{errors}", output.status);
    printed.into_owned()
}

fn text(path: &Path) -> String {
    path.display().to_string()
}

fn curl(served: &Served) {
    let url = |path: &str| format!("ftp://localhost:{}/{path}", served.port);
    let run = |more: &[&str]| {
        let mut arguments: Vec<_> = ["-sS", "--max-time", "300", "--user", "symphony:secret"].map(str::to_owned).into();
        if let Some(ca) = &served.ca {
            arguments.extend(["--ssl-reqd".to_owned(), "--cacert".to_owned(), text(ca)]);
        }
        arguments.extend(more.iter().map(|argument| (*argument).to_owned()));
        run("curl", arguments)
    };
    run(&["--ftp-create-dirs", "-T", &text(&served.sent()), &url("new/folder/file")]);
    run(&["-o", &text(&served.received()), &url("new/folder/file")]);
    assert_eq!(run(&["--range", "1-3", &url("hello")]), "ell");
    assert_eq!(run(&["--list-only", &url("new/")]), "folder\n");
    assert!(run(&[&url("")]).contains(" hello\n"));
    run(&["-Q", "DELE /hello", &url("")]);
}

fn python(served: &Served) {
    let mut arguments = vec!["-c".to_owned(), include_str!("ftp_clients.py").to_owned()];
    arguments.extend([served.port.to_string(), text(&served.sent()), text(&served.received())]);
    arguments.extend(served.ca.as_deref().map(text));
    run("python3", arguments);
}

fn lftp(served: &Served) {
    let tls = match &served.ca {
        Some(ca) => format!("set ftp:ssl-force yes; set ssl:ca-file {}", text(ca)),
        None => "set ftp:ssl-allow no".to_owned(),
    };
    let (sent, received) = (text(&served.sent()), text(&served.received()));
    let script = format!(
        "{tls}; set net:max-retries 2; set cmd:fail-exit yes; open -u symphony,secret -p {} localhost; \
         mkdir -p new/folder; put {sent} -o new/folder/file; get new/folder/file -o {received}; \
         mv hello greeting; rm greeting; cls -1 new; mirror new {received}.folder",
        served.port
    );
    assert_eq!(run("lftp", ["--norc", "-c", &script]).trim(), "new/folder/");
    assert_eq!(fs::read(format!("{received}.folder/folder/file")).unwrap().len(), SIZE);
}

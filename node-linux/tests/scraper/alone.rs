//! A scraper with only a file and a queue.

use std::{fs, process::Stdio};

use symphony_test_support::in_time;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::Command,
};

use crate::{automatic::product, site::Site};

#[tokio::test]
async fn a_single_run_does_not_warn_that_there_is_no_leader() {
    let (site, folder) = (Site::start().await, tempfile::tempdir().unwrap());
    site.page("/", product("a", "1"));
    let servers = "broker.url='sqlite:queue.db'\nftp.address='127.0.0.1:1'\nftp.password='unused'";
    let scraper = format!("[scraper]\noperations='127.0.0.1:0'\nsites=[{{name='a',start=['{}']}}]", site.url());
    fs::write(folder.path().join("symphony.toml"), format!("{servers}\n{scraper}")).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_symphony"));
    command.args(["scraper", "--once"]).current_dir(folder.path()).env_clear().kill_on_drop(true);
    let mut child = command.stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    loop {
        let line = in_time(lines.next_line()).await.unwrap().unwrap().expect("the run ends");
        assert!(!line.contains("WARN"), "{line}");
        if line.contains("run over") {
            break;
        }
    }
}

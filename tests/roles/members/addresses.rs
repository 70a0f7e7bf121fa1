//! Addresses, options and files, as operators write them.

use std::fs;

use symphony_test_support::until;
use symphony_tests::machines::Machines;

use crate::PROGRAM;

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(target_os = "macos", ignore = "needs the broadcast address of Linux's loopback")]
async fn the_log_says_why_a_member_gets_no_datagrams() {
    let mut machines = Machines::new(PROGRAM);
    // Neither needs a name server or a network: the second is refused without the right to broadcast.
    machines.hosts = ["127.0.0.1", "[::1]", "127.255.255.255"];
    let node = machines.start(1, &[]);
    for cause in ["it has no IPv4 address", "cannot send to a member"] {
        until(cause, async || node.log().find(cause)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn options_that_are_left_out_keep_what_a_member_has() {
    let machines = Machines::new(PROGRAM);
    let _nodes = machines.running().await;
    let third = |options: &str| {
        let members = machines.ask(1, &format!("member add 3 {} --json {options}", machines.address(3)));
        let member = serde_json::from_str::<serde_json::Value>(&members).unwrap()["members"][2].take();
        assert_eq!(member["url"], machines.url(3));
        (member["kind"].as_str().unwrap().to_owned(), member["priority"].as_u64().unwrap())
    };
    assert_eq!(third("--kind witness"), ("witness".into(), 0));
    assert_eq!(third("--priority 7"), ("witness".into(), 7));
    assert_eq!(third("--kind observer"), ("observer".into(), 7));
}

#[tokio::test(flavor = "multi_thread")]
async fn commands_find_another_member_and_need_no_scheme() {
    let machines = Machines::new(PROGRAM);
    let [mut first, _second, _third] = machines.running().await;
    machines.ask(1, "value set known");
    until("the addresses on node 1", async || (machines.ready(1).await.version > 1).then_some(())).await;
    first.stop();
    assert_eq!(machines.ask(1, &format!("value get --url {}", machines.address(2))), "known\n");
    // Only the state file names the others.
    assert_eq!(machines.ask(1, "value get --set node.members=[]"), "known\n");
}

#[test]
fn key_and_token_files_may_be_saved_by_any_editor() {
    let machines = Machines::new(PROGRAM);
    let (keys, shown) = (machines.path("cluster.keys"), machines.ask(1, "key show cluster.keys"));
    let key = fs::read_to_string(&keys).unwrap();
    let editors: [fn(&str) -> Vec<u8>; 4] = [
        |text| format!("\u{feff}{text}").into(),
        |text| text.replace('\n', " \t\r\n").into(),
        |text| text.replace('\n', "\r").into(),
        |text| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
    ];
    let check = "config check manager --set api.token_file=token --set ftp.password=x";
    for save in editors {
        fs::write(&keys, save(&key)).unwrap();
        assert_eq!(machines.ask(1, "key show cluster.keys"), shown);
        fs::write(machines.path("token"), save("0123456789abcdef\n")).unwrap();
        machines.ask(1, check);
    }
    fs::write(machines.path("token"), "0123456789abcdef\nsecond-line\n").unwrap();
    let mut refused = machines.command(1, check);
    assert!(refused.wait() != Some(0) && refused.log().contains("character 17 is a line break"), "{}", refused.log());
}

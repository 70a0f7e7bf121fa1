//! The alarm before a certificate expires.

use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::Value;
use symphony_test_support::{free_port, until};
use symphony_tests::{
    cluster::until_ready,
    servers::certificates::Certificates,
    symphony::{Symphony, Visitor},
};

use crate::PROGRAM;

#[tokio::test(flavor = "multi_thread")]
async fn a_running_node_raises_an_alarm_30_days_before_its_certificate_expires_and_stays_ready() {
    let (folder, certificates) = (tempfile::tempdir().unwrap(), Certificates::new());
    let start = |name: &str, arguments: &str| Symphony::start(PROGRAM, folder.path(), name, arguments.split(' '), &[]);
    start("key", "key gen keys").succeed();
    // The last 30 days begin after the start.
    let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() + 30 * 24 * 3600 + 5;
    let (own, ca, http) = (certificates.expiring(at), certificates.ca(), format!("127.0.0.1:{}", free_port()));
    let (file, udp) = (own.certificate.to_str().unwrap(), free_port());
    let trust = format!("--set tls.ca={}", ca.display());
    let settings = format!(
        "--set node.id=1 --set node.state=state --set node.keys=keys --set node.listen=127.0.0.1:{udp} \
         --set node.operations={http} --set tls.certificate={file} --set tls.key={} {trust}",
        own.key.display()
    );
    let node = start("node", &format!("node {settings}"));

    until("the warning", async || {
        node.log().lines().find(|line| line.contains("WARN") && line.contains(file)).map(drop)
    })
    .await;
    let visitor = Visitor::trusting(&ca);
    until_ready(&visitor, [format!("https://{http}")]).await;

    let mut status = start("status", &format!("status --json --url https://{http} {trust}"));
    status.wait();
    let status: Value = serde_json::from_str(&status.output()).unwrap();
    let alarms = status["members"][0]["alarms"].as_array().unwrap();
    assert!(matches!(&alarms[..], [Value::String(alarm)] if alarm.contains(file)), "{status}");

    let metrics = visitor.get(&format!("https://{http}/metrics")).await.text().await.unwrap();
    let expiry = |certificate: &str| {
        let series = format!("symphony_certificate_expiry_timestamp_seconds{{certificate=\"{certificate}\"}} ");
        metrics.lines().find_map(|line| line.strip_prefix(&series)?.parse::<u64>().ok())
    };
    assert!(expiry("own") == Some(at) && expiry("authority") > Some(at), "{metrics}");
}

//! Files and mails are side tasks: their failures are shown, and do not take the pages off a load balancer.

use symphony_test_support::eventually;

use super::*;

#[tokio::test]
async fn a_manager_whose_ftp_login_and_mails_fail_is_ready() {
    let stop = CancellationToken::new();
    let (_root, ftp) = ftp_server(&stop).await;
    let ftp = config::Ftp { password: "wrong".to_owned().into(), ..ftp };
    let running = RunningManager::start(With { ftp: Some(ftp), mail: true, ..With::default() }).await;
    std::fs::remove_dir(running.folder.path().join("mails")).unwrap();
    web_node(&running.folder, 1, vec![running.url.clone()], &stop).await;
    let has_failed = |name: &str| {
        let dependency = running.health.report().dependencies.into_iter().find(|dependency| dependency.name == name);
        dependency.and_then(|dependency| dependency.detail).is_some_and(|detail| detail != "not yet reached")
    };
    eventually(async || has_failed("ftp") && has_failed("mail") && running.get("/readyz").await.status() == 200).await;
    running.stop().await;
    stop.cancel();
}

//! Listing and retrying dead letters, mails and files.

use symphony_model::{
    api::DeadKind,
    records::{DeadFile, DeadMail},
};
use symphony_test_support::eventually;

use super::*;

#[tokio::test]
async fn dead_mails_are_shown_and_tried_again_by_whoever_has_the_token() {
    let running = RunningManager::start(With { fence: Some(leader(1, 1, "http://one")), ..With::default() }).await;
    // The mail about the promotion.
    let mail = running.database.claim_mails(&Token { term: 1, holder: 1 }, 1, CLAIM).await.unwrap().remove(0);
    running.database.settle_mail(&mail, &MailOutcome::Dead { error: "550 no".into() }).await.unwrap();
    assert_eq!(running.get("/v1/dead-mails").await.status(), 401);
    let bare = browser().post(format!("{}/v1/dead-mails/retry?all=true", running.url)).send().await.unwrap();
    assert_eq!(bare.status(), 401);

    eventually(async || running.get("/v1/leader").await.status() == 200).await;
    let client = testing::client();
    let id = mail.id.to_string();
    let next = (mail.id + 1).to_string();
    let dead = client.list_dead::<DeadMail>(&running.url, DeadKind::Mails, 50).await.unwrap();
    assert_eq!((dead.total, dead.entries[0].id, dead.entries[0].error.as_str()), (1, mail.id, "550 no"));
    let unknown = client.retry_dead(&running.url, DeadKind::Mails, Some(&next)).await.unwrap_err();
    assert!(matches!(unknown, ClientError::Refused { status: 404, .. }), "{unknown}");
    assert_eq!(client.retry_dead(&running.url, DeadKind::Mails, Some(&id)).await.unwrap().changed, 1);
    assert_eq!(client.list_dead::<DeadMail>(&running.url, DeadKind::Mails, 50).await.unwrap().total, 0);
    assert_eq!(client.retry_dead(&running.url, DeadKind::Mails, None).await.unwrap().changed, 0);

    let mail = running.database.claim_mails(&Token { term: 1, holder: 1 }, 1, CLAIM).await.unwrap().remove(0);
    running.database.settle_mail(&mail, &MailOutcome::Dead { error: "550 no".into() }).await.unwrap();
    let unknown = client.discard_dead(&running.url, DeadKind::Mails, Some(&next)).await.unwrap_err();
    assert!(matches!(unknown, ClientError::Refused { status: 404, .. }), "{unknown}");
    assert_eq!(client.discard_dead(&running.url, DeadKind::Mails, Some(&id)).await.unwrap().changed, 1);
    assert_eq!(client.discard_dead(&running.url, DeadKind::Mails, None).await.unwrap().changed, 0);
    running.stop().await;
}

#[tokio::test]
async fn dead_letters_are_replayed_by_name_or_all_in_so_many_words() {
    let web = StandIn::start(1, []).await;
    let running = RunningManager::start(With { fence: Some(web.leader(1)), ..With::default() }).await;
    running.broker.put(raw_message("bad", "no item"));
    running.broker.put(raw_message("a b&c=\u{fc}", "no item"));
    eventually(async || running.broker.rejected().len() == 2).await;
    let replay = async |query: &str| {
        let post = browser().post(format!("{}/v1/dead-letters/retry{query}", running.url));
        post.header(AUTHORIZATION, testing::bearer().header()).send().await.unwrap().status().as_u16()
    };
    for query in ["", "?all=false", "?id=bad&all=true", "?every=true"] {
        assert_eq!(replay(query).await, 400, "{query}");
    }
    assert_eq!(replay("?id=none").await, 404);
    let list =
        browser().get(format!("{}/v1/dead-letters", running.url)).header(AUTHORIZATION, testing::bearer().header());
    let list: Value = list.send().await.unwrap().json().await.unwrap();
    assert_eq!(list["entries"][0]["message_id"], "bad");
    for query in ["?limit=0", "?limit=1001", "?limit=x"] {
        let get = browser().get(format!("{}/v1/dead-letters{query}", running.url));
        let answer = get.header(AUTHORIZATION, testing::bearer().header()).send().await.unwrap();
        assert_eq!(answer.status(), 400, "{query}");
    }
    // A list of dead letters reveals their content.
    for path in ["/v1/dead-letters", "/v1/dead-letter?id=bad", "/v1/trace?item=bad"] {
        assert_eq!(running.get(path).await.status(), 401, "{path}");
    }
    let odd = testing::client().dead_letter(&running.url, "a b&c=\u{fc}").await.unwrap();
    assert_eq!(odd.body.as_deref(), Some("no item"));
    let bare = browser().post(format!("{}/v1/dead-letters/retry?all=true", running.url)).send().await.unwrap();
    assert_eq!(bare.status(), 401);
    assert_eq!(running.broker.rejected().len(), 2);
    running.stop().await;
}

#[tokio::test]
async fn a_file_that_no_leader_takes_is_shown_left_alone_and_tried_again_when_asked() {
    let stop = CancellationToken::new();
    let (ftp_root, ftp) = ftp_server(&stop).await;
    let web = StandIn::start(1, []).await;
    web.set(|script| script.poison = vec![("/bad.csv".into(), Mood::Content)]);
    for name in ["bad.csv", "good.csv"] {
        std::fs::write(ftp_root.path().join(name), name).unwrap();
    }
    // A sparse file that is too large for the leader.
    std::fs::File::create(ftp_root.path().join("large.csv")).unwrap().set_len(65 << 20).unwrap();
    let with = || With { ftp: Some(ftp.clone()), fence: Some(web.leader(1)), ..With::default() };
    let running = RunningManager::start(with()).await;
    let client = testing::client();
    eventually(async || {
        client.list_dead::<DeadFile>(&running.url, DeadKind::Files, 50).await.is_ok_and(|dead| dead.total == 2)
    })
    .await;
    eventually(async || web.set(|script| script.files.contains(&"/good.csv".to_owned()))).await;
    let reasons: BTreeMap<_, _> = {
        let dead = client.list_dead::<DeadFile>(&running.url, DeadKind::Files, 50).await.unwrap().entries;
        dead.into_iter().map(|dead| (dead.file.path, (dead.file.size, dead.reason))).collect()
    };
    assert_eq!(reasons["/bad.csv"], (7, "422: bad".to_owned()));
    assert!(reasons["/large.csv"].0 == 65 << 20 && reasons["/large.csv"].1.contains("larger than"), "{reasons:?}");

    // A new manager knows only the database, and does not fetch them either.
    let RunningManager { folder, shutdown, manager, .. } = running;
    shutdown.cancel();
    manager.await.unwrap().unwrap();
    let running = RunningManager::start_in(folder, with()).await;
    // The order within the first cycle is unknown, but the second cycle begins after it.
    for name in ["next.csv", "last.csv"] {
        std::fs::write(ftp_root.path().join(name), name).unwrap();
        eventually(async || web.set(|script| script.files.contains(&format!("/{name}")))).await;
    }
    let times = |path: &str| web.set(|script| script.files.iter().filter(|sent| *sent == path).count());
    assert_eq!((times("/bad.csv"), times("/large.csv")), (1, 0));

    assert_eq!(running.get("/v1/dead-files").await.status(), 401);
    let bare = browser().post(format!("{}/v1/dead-files/retry?all=true", running.url)).send().await.unwrap();
    assert_eq!((bare.status().as_u16(), running.database.dead_files(9).await.unwrap().1), (401, 2));
    let missing = client.retry_dead(&running.url, DeadKind::Files, Some("/none.csv")).await;
    assert!(matches!(missing, Err(ClientError::Refused { status: 404, .. })), "{missing:?}");

    web.set(|script| script.poison.clear());
    assert_eq!(client.retry_dead(&running.url, DeadKind::Files, Some("/bad.csv")).await.unwrap().changed, 1);
    eventually(async || times("/bad.csv") == 2).await;
    // A file that still cannot be stored is given up again, without another mail.
    assert_eq!(client.retry_dead(&running.url, DeadKind::Files, None).await.unwrap().changed, 1);
    eventually(async || running.database.dead_files(9).await.unwrap().1 == 1).await;
    assert_eq!(running.database.counts().await.unwrap().mails_waiting, 3, "of the leader, and of two files");
    running.stop().await;
    stop.cancel();
}

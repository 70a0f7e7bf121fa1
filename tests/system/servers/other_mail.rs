//! Mail servers as other people set them up: the outbox and `config check --connect` against Postfix.

use std::process::Command;

use libtest_mimic::Trial;
use symphony_adapters::{
    smtp::{MailError, MailSettings, Mailer, OutgoingMail},
    tls::Tls,
};
use symphony_model::records::Counts;
use symphony_test_support::until;
use symphony_tests::{
    database::{leader, run},
    servers::postfix::Postfix,
};

use crate::{PROGRAM, pipeline::outbox::Outbox};

pub(crate) fn trials() -> Vec<Trial> {
    vec![
        Postfix::trial("other_mail::postfix_accepts_the_name_in_ehlo", || run(ehlo())),
        Postfix::trial("other_mail::a_refusal_of_the_account_is_temporary", || run(account())),
        Postfix::trial("other_mail::a_refused_recipient_silences_nobody_else_and_is_shown", || run(unknown())),
        Postfix::trial("other_mail::a_greylisted_recipient_gets_the_mail_later_and_nobody_twice", || run(greylisted())),
        Postfix::trial("other_mail::trouble_ends_when_the_outbox_is_empty", || run(emptied())),
        Postfix::trial("other_mail::the_check_names_each_refused_recipient_and_sends_nothing", check),
    ]
}

async fn send(url: String, to: &str) -> Result<(), MailError> {
    let (from, to) = ("symphony@example.org".to_owned(), vec![to.to_owned()]);
    let mailer =
        Mailer::new(&MailSettings { url, from, to, timeout: MailSettings::TIMEOUT }, &Tls::new(None).unwrap(), None)
            .unwrap();
    mailer.send(&OutgoingMail { id: "row-1".into(), subject: "Hello".into(), text: "World".into() }).await
}

async fn mails_of(postfix: &Postfix, user: &str) -> Vec<String> {
    until("a mail", async || Some(postfix.received(user)).filter(|mails| !mails.is_empty())).await
}

async fn ehlo() {
    let postfix = Postfix::start();
    send(postfix.url(), "ann@example.org").await.unwrap();
    send(postfix.url() + "?ehlo=box.example.net", "bob@example.org").await.unwrap();
    assert!(mails_of(&postfix, "bob").await[0].contains("Received: from box.example.net "));
}

async fn account() {
    let postfix = Postfix::start();
    let url = postfix.url() + "?ehlo=box.example.net";
    let relayed = send(url.clone(), "ann@example.net").await;
    assert!(matches!(relayed, Err(MailError::Transient(_))), "{relayed:?}");
    postfix.refuse_senders("symphony@example.org 550 5.4.5 enough for today\n");
    let limited = send(url, "ann@example.org").await;
    assert!(matches!(limited, Err(MailError::Transient(_))), "{limited:?}");
}

async fn unknown() {
    let postfix = Postfix::start();
    let outbox = Outbox::start(postfix.url(), &["left@example.org", "ann@example.org"]).await;
    outbox.settles_at(Counts { mails_dead: 7, ..Counts::default() }).await;
    let (dead, _) = outbox.database.dead_mails(1).await.unwrap();
    assert!(dead[0].error.contains("left@example.org") && dead[0].error.contains("5.1.1"), "{dead:?}");
    assert_eq!(mails_of(&postfix, "ann").await.len(), 1);

    // The operator corrects the address. Only the new one gets the mails.
    let (database, folder) = outbox.stop().await;
    database.retry_mails(&leader(1, 1).token, None).await.unwrap();
    let outbox = Outbox::resume(database, folder, postfix.url(), &["bob@example.org", "ann@example.org"]).await;
    outbox.settles_at(Counts { mails_sent: 7, ..Counts::default() }).await;
    until("seven mails", async || (postfix.received("bob").len() == 7).then_some(())).await;
    assert_eq!(postfix.received("ann").len(), 1);
    outbox.stop().await;
}

async fn greylisted() {
    let postfix = Postfix::start();
    postfix.refuse_recipients("bob@example.org 450 4.2.0 greylisted\n");
    let outbox = Outbox::start(postfix.url(), &["bob@example.org", "ann@example.org"]).await;
    mails_of(&postfix, "ann").await;
    until("the trouble to be shown", async || outbox.trouble().filter(|detail| detail.contains("greylisted"))).await;
    postfix.refuse_recipients("");
    outbox.settles_at(Counts { mails_sent: 7, ..Counts::default() }).await;
    assert_eq!((mails_of(&postfix, "bob").await.len(), postfix.received("ann").len()), (1, 1));
    outbox.stop().await;
}

async fn emptied() {
    let postfix = Postfix::start();
    postfix.refuse_recipients("bob@example.org 450 4.2.0 greylisted\n");
    let outbox = Outbox::start(postfix.url(), &["bob@example.org"]).await;
    until("the trouble to be shown", async || outbox.trouble().filter(|detail| detail.contains("greylisted"))).await;
    // Act as another manager, whose mails the server accepts.
    for id in 1..=7 {
        outbox.mark_as_sent(id).await;
    }
    until("the end of the trouble", async || outbox.trouble().is_none().then_some(())).await;
    outbox.stop().await;
}

fn check() {
    let postfix = Postfix::start();
    let folder = tempfile::tempdir().unwrap();
    let check = |url: &str, to: &str| {
        let settings = [format!("mail.url={url}"), format!("mail.to={to}"), "mail.from=symphony@example.org".into()];
        let mut command = Command::new(PROGRAM);
        command.current_dir(folder.path()).env_clear().args(["config", "check", "--connect"]);
        let output = command.args(settings.iter().flat_map(|setting| ["--set", setting])).output().unwrap();
        (output.status.code(), String::from_utf8(output.stdout).unwrap())
    };
    let faults =
        |text: &str| text.lines().filter(|line| line.starts_with("  fault")).map(str::to_owned).collect::<Vec<_>>();

    let (code, text) = check(&postfix.url(), r#"["ann@example.org"]"#);
    assert_eq!((code, faults(&text).len()), (Some(0), 0), "{text}");
    let (code, text) = check(&postfix.url(), r#"["ann@example.org", "left@example.org"]"#);
    assert!(code == Some(1) && matches!(&faults(&text)[..], [fault] if fault.contains("left@example.org")), "{text}");
    let (code, text) = check(&postfix.url().replace("//", "//user:hunter2@"), r#"["ann@example.org"]"#);
    assert!(code == Some(1) && text.contains("STARTTLS") && !text.contains("hunter2"), "{text}");
    assert_eq!(check("file:out/mails", r#"["ann@example.org"]"#).0, Some(0));
    assert!(postfix.received("ann").is_empty() && folder.path().read_dir().unwrap().next().is_none());
}

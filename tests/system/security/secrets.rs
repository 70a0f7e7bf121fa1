//! Searches the trace-level log of every role for every secret.

use std::{fs, time::Duration};

use libtest_mimic::Trial;
use symphony_config as config;
use symphony_shop as shop;
use symphony_test_support::{free_port, until};
use symphony_tests::{
    cluster::{Cluster, TOKEN, programs, until_ready},
    runtime::block_on,
    secrets::lines_with,
    servers::{
        certificates::Certificates,
        postgres::{self, Postgres},
        rabbitmq,
        shared::VirtualHost,
        smtp::SmtpServer,
        trial,
        vsftpd::Vsftpd,
    },
    symphony::{Symphony, Visitor},
};

use crate::PROGRAM;

const PRODUCTS: usize = 24;
const FTP_PASSWORD: &str = "purple-monkey";
const MAIL_PASSWORD: &str = "dishwasher";

pub(crate) fn trials() -> Vec<Trial> {
    let name = "secrets::no_filter_of_the_log_shows_a_secret";
    vec![trial(name, &programs(&[Vsftpd::PROGRAM, SmtpServer::PROGRAM]), || block_on(no_filter_shows_a_secret()))]
}

async fn no_filter_shows_a_secret() {
    let certificates = Certificates::new();
    let postgres = Postgres::start();
    let broker = VirtualHost::take();
    let ftp = Vsftpd::start();
    // The server offers authentication only over TLS.
    let smtp = SmtpServer::start_with_tls(&certificates.good());
    let shop_address = format!("127.0.0.1:{}", free_port());
    let more = format!(
        "[log]\nfilter = \"trace\"\n\n[tls]\nca = {:?}\n\n\
         [shop]\nlisten = \"{shop_address}\"\nproducts = {PRODUCTS}\nprice_change_every = \"1d\"\n\n\
         [ftp]\naddress = \"{}\"\nuser = \"{}\"\npassword = \"{FTP_PASSWORD}\"\nfolder = \"data\"\n\n\
         [mail]\nurl = \"smtp://mailer:{MAIL_PASSWORD}@{}?tls=required\"\nfrom = \"symphony@example.org\"\n\
         to = [\"ops@example.org\"]\n",
        certificates.ca(),
        ftp.address(),
        Vsftpd::USER,
        smtp.address()
    );
    let site = config::Site { delay: Some(Duration::ZERO), ..shop::site(&format!("http://{shop_address}")) };
    let cluster = Cluster::new(PROGRAM, 1, &broker.url(), &postgres.create_database(), &more, site);
    let mut roles: Vec<Symphony> = ["shop", "manager"].map(|role| cluster.start(role, &[])).into();
    roles.push(cluster.start_node(1));
    let visitor = Visitor::new();
    let web = &cluster.urls()[&1];
    until_ready(&visitor, [web, &format!("http://{shop_address}")]).await;
    let mut scraper = cluster.start("scraper", &["--once"]);
    scraper.succeed();

    // Wait until every password has been used. The mail server refuses the login.
    until("all items", || async { (visitor.items(web).await.len() == PRODUCTS).then_some(()) }).await;
    until("a file", || async {
        let page: serde_json::Value = visitor.try_json(&format!("{web}/v1/files")).await?;
        (!page["rows"].as_array()?.is_empty()).then_some(())
    })
    .await;
    until("the mail server's refusal", || async { roles[1].log().contains("(535)").then_some(()) }).await;
    for role in &mut roles {
        role.stop();
    }
    roles.push(scraper);

    let keys = fs::read_to_string(cluster.folder().join(config::Node::default().keys)).unwrap();
    let key = keys.split_whitespace().find(|word| word.len() == 64).unwrap();
    let secrets = [TOKEN, FTP_PASSWORD, MAIL_PASSWORD, postgres::PASSWORD, rabbitmq::PASSWORD, key];
    let mut shown = Vec::new();
    for (number, role) in roles.iter().enumerate() {
        let log = role.log();
        assert!(log.contains("DEBUG"), "{log}");
        for secret in secrets {
            shown.extend(lines_with(&log, secret).iter().map(|line| format!("role {number}: {secret}: {line}")));
        }
    }
    assert!(shown.is_empty(), "{}", shown.join("\n"));
}

//! The scraper with malicious and broken sites.

use std::{
    net::{Ipv4Addr, SocketAddr},
    sync::Arc,
};

use symphony_config as config;
use symphony_scraper::ScrapeError;

use crate::{
    item,
    recorder::{Folder, Recorder},
    scrape, settings,
    site::Site,
};

/// A site with two items that was scraped once, with the scraper's state and output.
struct Known {
    site: Arc<Site>,
    state: tempfile::TempDir,
    broker: Arc<Recorder>,
    folder: Arc<Folder>,
}

impl Known {
    async fn new() -> Self {
        let site = Site::start().await;
        site.page("/", "<a href=/p1>1</a><a href=/p2>2</a>").page("/p1", item("a", "€1")).page("/p2", item("b", "€1"));
        let known = Self { site, state: tempfile::tempdir().unwrap(), broker: Recorder::new(), folder: Folder::new() };
        known.scrape().await.unwrap();
        assert_eq!(known.folder.names().len(), 2);
        known
    }

    async fn scrape(&self) -> Result<(), ScrapeError> {
        let mut settings = settings(&self.site.url());
        settings.retries = 0;
        scrape(settings, self.state.path(), &self.broker, &self.folder).await.0
    }

    /// Asserts that no item was recorded as gone so far: removes one, and expects the next run to report exactly one.
    async fn check_nothing_is_gone(&self) {
        assert_eq!(self.folder.names().len(), 2, "a run that changed nothing uploads nothing");
        self.site.page("/p1", item("a", "€1"));
        self.site.page("/", "<a href=/p1>1</a>");
        self.scrape().await.unwrap();
        assert_eq!(self.folder.documents().last().unwrap()["statistics"]["items_gone"], 1);
    }
}

#[tokio::test]
async fn a_run_that_reads_no_page_has_failed_and_nothing_is_gone() {
    let troubles: [fn(&Site); 5] = [
        |site| {
            site.redirect("/", "/");
        },
        |site| {
            site.redirect("/", "/x").redirect("/x", "/");
        },
        |site| {
            site.trouble("/", &[404]);
        },
        |site| {
            site.trouble("/", &[500]);
        },
        |site| {
            site.page("/robots.txt", "User-agent: *\nDisallow: /");
        },
    ];
    for (index, trouble) in troubles.into_iter().enumerate() {
        let known = Known::new().await;
        trouble(&known.site);
        let result = known.scrape().await;
        assert!(matches!(result, Err(ScrapeError::Unreachable { .. })), "{index}: {result:?}");
        known.site.end_troubles();
        known.check_nothing_is_gone().await;
    }
}

#[tokio::test]
async fn a_site_that_suddenly_shows_no_items_has_not_lost_them() {
    let known = Known::new().await;
    known.site.page("/", "<form>Log in</form>");
    let result = known.scrape().await;
    assert!(matches!(result, Err(ScrapeError::NoItems { known: 2, .. })), "{result:?}");
    known.check_nothing_is_gone().await;
}

#[tokio::test]
async fn an_item_whose_page_redirects_in_circles_is_not_gone() {
    let known = Known::new().await;
    known.site.redirect("/p1", "/p1");
    known.scrape().await.unwrap();
    known.site.end_troubles();
    known.check_nothing_is_gone().await;
}

#[tokio::test]
async fn items_that_only_a_missing_start_page_leads_to_are_not_gone() {
    let known = Known::new().await;
    let mut settings = settings(&known.site.url());
    settings.start = vec![format!("{}/p1", known.site.url()), format!("{}/p3", known.site.url())];
    scrape(settings, known.state.path(), &known.broker, &known.folder).await.0.unwrap();
    known.check_nothing_is_gone().await;
}

#[tokio::test]
async fn a_page_with_too_many_items_is_read_in_part_and_takes_no_more_memory_than_that() {
    let site = Site::start().await;
    site.page("/", "<a href=/p1>1</a><a href=/p2>2</a>").page("/p2", item("b", "€1"));
    let items: String = (0..8_000).map(|id| format!("<p class=item id={id}>")).collect();
    site.page("/p1", format!("<title>{}</title>{items}", "title ".repeat(5_000)));
    let mut settings = config::Site { title: None, ..settings(&site.url()) };
    let (broker, folder) = (Recorder::new(), Folder::new());
    let state = tempfile::tempdir().unwrap();
    scrape(settings.clone(), state.path(), &broker, &folder).await.0.unwrap();
    let published: usize = broker.messages().iter().map(|message| message.body.len()).sum();
    assert!(published < 10_000_000 && broker.count() > 1_000, "{published} bytes in {} messages", broker.count());
    let statistics = folder.documents()[0]["statistics"].clone();
    assert_eq!((&statistics["complete"], &statistics["limits_reached"][0]), (&false.into(), &"page_size".into()));

    settings.items_max = 10;
    let (broker, folder) = (Recorder::new(), Folder::new());
    let state = tempfile::tempdir().unwrap();
    scrape(settings, state.path(), &broker, &folder).await.0.unwrap();
    assert!((1..=10).contains(&broker.count()), "{}", broker.count());
    let statistics = folder.documents()[0]["statistics"].clone();
    assert_eq!(statistics["complete"], false);
    assert!(statistics["limits_reached"].as_array().unwrap().contains(&"items_max".into()), "{statistics}");
}

#[tokio::test]
async fn a_page_that_describes_a_huge_tree_does_not_keep_the_others() {
    let site = Site::start().await;
    site.page("/", "<a href=/p1>1</a><a href=/p2>2</a><a href=/p3>3</a>").page("/p3", item("c", "€1"));
    site.page("/p1", "<div>".repeat(40_000));
    // Each paragraph repeats all formatting elements that are open.
    let formatting: String = (0..400).map(|id| format!("<b id={id}>")).collect();
    site.page("/p2", format!("<p>{formatting}") + &"<p>x".repeat(15_000));
    let mut settings = settings(&site.url());
    // This selector descends into each element.
    settings.item = Some(".item:not(:has(.item))".into());
    let (broker, folder) = (Recorder::new(), Folder::new());
    let state = tempfile::tempdir().unwrap();
    scrape(settings, state.path(), &broker, &folder).await.0.unwrap();
    assert_eq!(broker.titles(), ["c".to_owned()].into());
    let statistics = folder.documents()[0]["statistics"].clone();
    assert_eq!((&statistics["errors"], &statistics["complete"]), (&2.into(), &false.into()), "{statistics}");
}

/// Starts a server at a loopback address that the site's configuration does not name.
async fn private() -> Arc<Site> {
    let private = Site::start_at(SocketAddr::from((Ipv4Addr::new(127, 0, 0, 2), 0))).await;
    private.page("/", item("secret", "€1")).page("/robots.txt", "User-agent: *\nDisallow:");
    private
}

#[tokio::test]
#[cfg_attr(target_os = "macos", ignore = "needs the loopback address 127.0.0.2")]
async fn a_site_cannot_lead_to_private_addresses() {
    let private = private().await;
    let port = private.url().rsplit_once(':').unwrap().1.to_owned();
    let by_name = Site::start().await;
    by_name.page("/", item("secret", "€1"));
    let targets =
        [private.url(), format!("http://[::ffff:127.0.0.2]:{port}"), by_name.url().replace("127.0.0.1", "localhost")];
    for target in targets {
        let site = Site::start().await;
        site.page("/", item("a", "€1") + "<a href=/p1>1</a>").redirect("/p1", &format!("{target}/"));
        let mut settings = settings(&site.url());
        settings.follow = Some("^http://|/p".into());
        let (broker, folder) = (Recorder::new(), Folder::new());
        let state = tempfile::tempdir().unwrap();
        scrape(settings.clone(), state.path(), &broker, &folder).await.0.unwrap();
        assert_eq!(broker.titles(), ["a".to_owned()].into(), "{target}");
        assert_eq!(folder.documents()[0]["statistics"]["complete"], false);

        // A redirect of the start page is refused too.
        site.redirect("/", &format!("{target}/"));
        let result = scrape(settings.clone(), state.path(), &broker, &folder).await.0;
        assert!(matches!(&result, Err(ScrapeError::Unreachable { .. })), "{result:?}");
        assert_eq!((private.hits("/robots.txt").len(), by_name.hits("/robots.txt").len()), (0, 0));
    }

    let site = Site::start().await;
    site.redirect("/", &format!("{}/", private.url()));
    let settings = config::Site { private_network: true, ..settings(&site.url()) };
    let (broker, folder) = (Recorder::new(), Folder::new());
    let state = tempfile::tempdir().unwrap();
    scrape(settings, state.path(), &broker, &folder).await.0.unwrap();
    assert_eq!(broker.titles(), ["secret".to_owned()].into());
}

#[tokio::test]
#[cfg_attr(target_os = "macos", ignore = "needs the loopback address 127.0.0.2")]
async fn robots_txt_cannot_lead_to_private_addresses() {
    let (site, private) = (Site::start().await, private().await);
    site.page("/", item("a", "€1")).redirect("/robots.txt", &format!("{}/robots.txt", private.url()));
    let (broker, folder) = (Recorder::new(), Folder::new());
    let state = tempfile::tempdir().unwrap();
    let result = scrape(settings(&site.url()), state.path(), &broker, &folder).await.0;
    let Err(ScrapeError::Unreachable { reason, .. }) = &result else { panic!("{result:?}") };
    assert!(reason.contains("robots.txt"), "{reason}");
    assert_eq!((private.hits("/robots.txt").len(), broker.count()), (0, 0));
}

#[tokio::test]
async fn a_site_is_closed_if_one_of_its_rules_is_odd() {
    let odd = format!("Disallow: /{}$", "a*b".repeat(5_000));
    let rules = [
        format!("User-agent: *\nDisallow: /\n{odd}"),
        format!("User-agent: *\n{odd}\nDisallow: /"),
        "User-agent: symphony/1.0\nDisallow: /\nUser-agent: *\nAllow: /".to_owned(),
        // The size limit cuts the last line. The truncated rule would allow everything.
        format!("User-agent: *\nDisallow: /\n#{}\nAllow: /xyz", "x".repeat(512 * 1024 - 36)),
    ];
    for rules in rules {
        let site = Site::start().await;
        site.page("/", item("a", "€1")).page("/robots.txt", rules.clone());
        let (broker, folder) = (Recorder::new(), Folder::new());
        let state = tempfile::tempdir().unwrap();
        let result = scrape(settings(&site.url()), state.path(), &broker, &folder).await.0;
        assert!(matches!(result, Err(ScrapeError::Unreachable { .. })), "{result:?} for {}", &rules[..40]);
        assert_eq!((site.pages_hit(), broker.count()), (0, 0));
    }
}

#[tokio::test]
async fn robots_txt_may_be_five_redirects_away_and_no_more() {
    for (redirects, reached) in [(5, true), (6, false)] {
        let site = Site::start().await;
        site.page("/", item("a", "€1")).redirect("/robots.txt", "/r1.txt");
        for number in 1..redirects {
            site.redirect(&format!("/r{number}.txt"), &format!("/r{}.txt", number + 1));
        }
        site.page(&format!("/r{redirects}.txt"), "User-agent: *\nDisallow: /private");
        let (broker, folder) = (Recorder::new(), Folder::new());
        let state = tempfile::tempdir().unwrap();
        let result = scrape(settings(&site.url()), state.path(), &broker, &folder).await.0;
        assert_eq!((result.is_ok(), broker.count()), (reached, usize::from(reached)), "{redirects}");
    }
}

//! Reports when a server stops responding, and when it responds again.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use symphony_adapters::http::health::{DependencyReport, DependencyStatus, Report};
use symphony_scraper::{Progress, SiteProgress};

/// Time without a response that counts as a stall. A change of leaders takes less.
const SERVER_PATIENCE: Duration = Duration::from_secs(3);
/// The same for sites, which may demand pauses between requests.
const SITE_PATIENCE: Duration = Duration::from_secs(30);

/// The servers that did not respond at the last check.
#[derive(Debug, Default)]
pub(super) struct Stalls {
    silences: BTreeMap<String, Silence>,
    sites: BTreeMap<String, SiteProgress>,
}

#[derive(Debug)]
struct Silence {
    since: Instant,
    is_reported: bool,
}

impl Stalls {
    /// Returns the lines to print at `now`.
    pub(super) fn poll(&mut self, servers: &Report, scraper: &Progress, now: Instant) -> Vec<String> {
        let mut silent = BTreeMap::new();
        for DependencyReport { name, status, detail, .. } in &servers.dependencies {
            if *status == DependencyStatus::Down {
                silent.insert(name.clone(), (SERVER_PATIENCE, detail.clone().unwrap_or_default()));
            }
        }
        for (site, progress) in &scraper.current {
            if self.sites.get(site) == Some(progress) {
                let SiteProgress { pages_visited, pages_waiting, .. } = progress;
                let reason = format!("{pages_visited} pages visited, {pages_waiting} waiting");
                silent.insert(format!("site {site}"), (SITE_PATIENCE, reason));
            }
        }
        self.sites.clone_from(&scraper.current);

        let mut lines = Vec::new();
        self.silences.retain(|name, silence| {
            let is_over = !silent.contains_key(name);
            if is_over && silence.is_reported {
                let seconds = now.duration_since(silence.since).as_secs();
                lines.push(format!("{name:<8} answers, after {seconds} s"));
            }
            !is_over
        });
        for (name, (patience, reason)) in silent {
            let silence = self.silences.entry(name.clone()).or_insert(Silence { since: now, is_reported: false });
            if !silence.is_reported && now.duration_since(silence.since) >= patience {
                silence.is_reported = true;
                lines.push(format!("{name:<8} does not answer: {reason}"));
            }
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use symphony_adapters::http::Health;

    use super::*;

    #[test]
    fn a_stalled_server_is_told_once_and_so_is_its_return() {
        let health = Health::new();
        let progress = Progress::default();
        let start = Instant::now();
        let ftp = health.dependency("ftp");
        let mut stalls = Stalls::default();
        let mut poll = |seconds| stalls.poll(&health.report(), &progress, start + Duration::from_secs(seconds));
        ftp.up();
        assert!(poll(0).is_empty());
        ftp.down("greeting: timed out");
        assert!(poll(10).is_empty());
        assert_eq!(poll(13), ["ftp      does not answer: greeting: timed out"]);
        assert!(poll(20).is_empty());
        ftp.up();
        assert_eq!(poll(25), ["ftp      answers, after 15 s"]);
        assert!(poll(30).is_empty());
    }

    #[test]
    fn a_short_silence_is_not_worth_a_line() {
        let health = Health::new();
        let progress = Progress::default();
        let start = Instant::now();
        let leader = health.dependency("leader");
        let mut stalls = Stalls::default();
        leader.down("no leader is known");
        assert!(stalls.poll(&health.report(), &progress, start).is_empty());
        leader.up();
        assert!(stalls.poll(&health.report(), &progress, start + Duration::from_secs(60)).is_empty());
    }

    #[test]
    fn a_site_stalls_when_no_page_comes() {
        let servers = Health::new().report();
        let mut progress = Progress::default();
        let start = Instant::now();
        let mut stalls = Stalls::default();
        let site = SiteProgress { pages_visited: 2, pages_waiting: 5, ..SiteProgress::default() };
        progress.current.insert("shop".to_owned(), site);
        for seconds in [0, 1, 30] {
            assert!(stalls.poll(&servers, &progress, start + Duration::from_secs(seconds)).is_empty());
        }
        let lines = stalls.poll(&servers, &progress, start + Duration::from_secs(31));
        assert_eq!(lines, ["site shop does not answer: 2 pages visited, 5 waiting"]);
        progress.current.clear();
        let lines = stalls.poll(&servers, &progress, start + Duration::from_secs(41));
        assert_eq!(lines, ["site shop answers, after 40 s"]);
    }
}

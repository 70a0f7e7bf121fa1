//! Sites that are not read, and the pages of other sites that a user has named or watches.

use std::collections::{BTreeMap, HashSet};

use symphony_model::{
    health::{Condition, Health, SourceHealth},
    run::RunResult,
};
use symphony_notify::encoded;
use symphony_store::{DatabaseError, Store};

use super::entry::{ProblemEntry, ProblemKind};
use crate::definitions::{Defined, DefinedSite};

const UNREADABLE_REMEDY: &str =
    "Try its address in your browser. Then open the site here, and check it again, edit it or pause it.";
const OVERDUE_REMEDY: &str = "Look under Pipeline whether the scraper and the queue work.";

/// Returns the problems of the active sites, except those that the application manages.
pub(super) async fn read(database: &Store, defined: &Defined) -> Result<Vec<ProblemEntry>, DatabaseError> {
    let sites: Vec<_> = defined.sites().filter(|site| !site.is_paused && !defined.is_managed(&site.name)).collect();
    let names: Vec<_> = sites.iter().map(|site| site.name.as_str()).collect();
    let now_ms = database.now_ms().await?;
    let suspects = database.suspect_sites(&names, now_ms).await?;

    let mut entries = Vec::new();
    for site in sites {
        let Some(facts) = suspects.get(&site.name) else { continue };
        if let Some(entry) = whole_site(site, facts.health(now_ms), facts.result.as_ref()) {
            entries.push(entry);
        } else if let Some(run) = &facts.result {
            for (url, reason) in unread_pages(database, run).await? {
                entries.push(entry(site, format!("The page {url} cannot be read: {reason}."), UNREADABLE_REMEDY));
            }
        }
    }
    Ok(entries)
}

fn whole_site(site: &DefinedSite, health: SourceHealth, last_run: Option<&RunResult>) -> Option<ProblemEntry> {
    if health.word() == Health::Unreadable {
        // `false` sorts first, so this is the first finding that is `broken`, or else the first of all.
        let gravest = last_run?.findings.iter().min_by_key(|finding| !finding.broken);
        let reason = gravest.map_or("its pages fail", |finding| finding.text.trim_end_matches('.'));
        return Some(entry(site, format!("The shop cannot be read: {reason}."), UNREADABLE_REMEDY));
    }
    (health.condition() == Condition::Overdue).then(|| entry(site, "Its check is overdue.".to_owned(), OVERDUE_REMEDY))
}

/// Returns why a run has not read start pages and watched items, by their URLs. A mail tells of the same items.
async fn unread_pages<'a>(database: &Store, run: &'a RunResult) -> Result<BTreeMap<String, &'a str>, DatabaseError> {
    let mut pages: BTreeMap<_, _> = run.unread_pages.iter().map(|page| (page.url.clone(), &*page.reason)).collect();
    if run.unread.is_empty() {
        return Ok(pages);
    }

    let unread: Vec<_> = run.unread.iter().map(|item| item.id.as_str()).collect();
    let mut ids: Vec<_> = database.watches_of(&unread).await?.into_iter().map(|watch| watch.item_id).collect();
    ids.extend(run.unread.iter().filter(|item| item.is_start).map(|item| item.id.clone()));

    // The variants of one page differ in their queries.
    let path = |url: &String| url.split(['?', '#']).next().map(str::to_owned);
    let mut listed: HashSet<_> = pages.keys().map(path).collect();
    for item in database.items_with_ids(&ids).await? {
        if listed.insert(path(&item.url)) {
            pages.insert(item.url, "it fails, or no longer shows its product");
        }
    }
    Ok(pages)
}

fn entry(site: &DefinedSite, cause: String, remedy: &str) -> ProblemEntry {
    // The name of a site from the pages may be a generated one.
    let host = site.hosts.first().filter(|_| site.declared_by.is_empty());
    ProblemEntry {
        kind: ProblemKind::Site,
        title: host.unwrap_or(&site.name).clone(),
        cause,
        remedy: remedy.to_owned(),
        page: format!("/app/sites/{}", encoded(&site.name)),
        count: 1,
        since_ms: None,
        detail: None,
    }
}

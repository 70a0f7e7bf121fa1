//! Finds rules that cannot fire, because the stored items lack a field or a price that they need. It also lists the
//! muted limits, which the leader has found.
//!
//! A *need* is something that at least one item must have for a rule to fire. A rule for changes of `weight` needs the
//! field `weight`. If the site calls that field `mass`, the need is *unmet*, and the rule is a problem.
//!
//! Each time the problems are listed, a need is checked by a *search* in the database:
//!
//! 1. If one of the latest 50 items meets the need, it is met. Without any items, nothing is reported.
//! 2. Otherwise the search reads 50 items that have the field, or 50 from each end of the order by price.
//! 3. If none of those meets the need either, it is unmet.
//!
//! A met need is not searched for again for ten minutes. An unmet one is searched for every time, so that its problem
//! ends as soon as a fitting item is stored.

use std::{collections::HashMap, time::Duration};

use symphony_model::{
    alert::{MutedLimit, Need, Rule},
    item::{kind::price_field, nested},
    listing::{ItemSelection, ItemSort, ListedItem},
};
use symphony_notify::{describe_muted_limit, encoded, muted_limit_remedy};
use symphony_store::{DatabaseError, Store};
use tokio::{sync::watch, time::Instant};

use super::entry::{ProblemEntry, ProblemKind};
use crate::{WebState, definitions::Defined};

/// Number of items that each query of a search reads.
const SAMPLE_LEN: Option<u32> = Some(50);

/// Time for which a met need is not searched for again.
const MET_NEED_CACHE_TIME: Duration = Duration::from_secs(600);

/// Most searches each time the problems are listed. Of 150 met needs, the first listing checks 100 and remembers them,
/// and the second checks the other 50. A need that was not checked is not reported.
const SEARCHES_PER_LISTING_MAX: usize = 100;

/// A need among the items of one site, or of all.
type SiteNeed = (Option<String>, Need);

/// The needs that an item has met lately, with the time of the search. Clones share them.
#[derive(Clone, Default)]
pub(crate) struct MetNeeds(watch::Sender<HashMap<SiteNeed, Instant>>);

/// Returns the active rules that cannot fire, and the sites whose prices no rule can see.
pub(super) async fn read(web: &WebState, defined: &Defined) -> Result<Vec<ProblemEntry>, DatabaseError> {
    web.met_needs.0.send_modify(|met| met.retain(|_, at| at.elapsed() < MET_NEED_CACHE_TIME));
    let mut searches = Searches { web, unmet: Vec::new(), count: 0 };

    let muted = web.database.muted_limits().await?;
    let is_of_rule =
        |muted: &MutedLimit, rule: &Rule| muted.rule == rule.recipients.rule && rule.limits.contains(&muted.limit);
    // The leader has stored the muted limits. Leave out those that their rule no longer has.
    let current = muted.present().filter(|muted| defined.rules.iter().any(|rule| is_of_rule(muted, rule)));
    let mut entries: Vec<_> = current.map(muted_entry).collect();

    // Skip the rules about a managed site. The application reports its problems.
    let is_of_managed = |rule: &&Rule| rule.site.as_ref().is_some_and(|site| defined.is_managed(site));
    let rules: Vec<_> = defined.rules.iter().filter(|rule| !is_of_managed(rule)).collect();
    for rule in &rules {
        for group in rule.needs() {
            if searches.are_all_unmet(rule, &group).await? {
                entries.push(rule_entry(rule, &group));
                break;
            }
        }
    }
    if rules.iter().any(|rule| rule.site.is_none() && rule.follows_prices()) {
        entries.extend(sites_without_price(defined));
    }
    Ok(entries)
}

/// The searches for one listing of the problems.
struct Searches<'a> {
    web: &'a WebState,
    unmet: Vec<SiteNeed>,
    count: usize,
}

impl Searches<'_> {
    async fn are_all_unmet(&mut self, rule: &Rule, needs: &[Need]) -> Result<bool, DatabaseError> {
        for need in needs {
            if !self.is_unmet((rule.site.clone(), need.clone())).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn is_unmet(&mut self, key: SiteNeed) -> Result<bool, DatabaseError> {
        if self.unmet.contains(&key) {
            return Ok(true);
        }
        if self.count >= SEARCHES_PER_LISTING_MAX || self.web.met_needs.0.borrow().contains_key(&key) {
            return Ok(false);
        }

        self.count += 1;
        let (site, need) = &key;
        let evidence = Box::pin(search(&self.web.database, site.as_deref(), need)).await?;
        match evidence {
            Evidence::Met => self.web.met_needs.0.send_modify(|met| met.extend([(key, Instant::now())])),
            Evidence::Unmet => self.unmet.push(key),
            Evidence::NoItems => {}
        }
        Ok(evidence == Evidence::Unmet)
    }
}

/// What the stored items say about a need.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Evidence {
    Met,
    Unmet,
    NoItems,
}

/// Looks at the latest items, and then at those that an index finds for the need.
async fn search(database: &Store, site: Option<&str>, need: &Need) -> Result<Evidence, DatabaseError> {
    let meets_need = |row: &ListedItem| need.is_met_by(&row.stored.item);
    let all = ItemSelection { site: site.map(str::to_owned), ..ItemSelection::default() };
    let latest = database.items(&all, None, SAMPLE_LEN).await?.rows;
    if latest.is_empty() {
        return Ok(Evidence::NoItems);
    }
    if latest.iter().any(meets_need) {
        return Ok(Evidence::Met);
    }

    let selections = match need {
        Need::Field(path) => nested::splits(path)
            .map(|(name, _)| ItemSelection { field: Some(name.to_owned()), ..all.clone() })
            .collect(),
        // Items are sorted by currency first, so the two orders find items of the first and of the last currency.
        Need::Price | Need::PriceIn(_) | Need::Stock => {
            Vec::from([ItemSort::PriceAsc, ItemSort::PriceDesc].map(|sort| ItemSelection { sort, ..all.clone() }))
        }
    };
    for selection in selections {
        let page = match database.items(&selection, None, SAMPLE_LEN).await {
            // The name is too long for a search.
            Err(DatabaseError::Invalid(_)) => continue,
            page => page?,
        };
        // The query has stopped before it found an item. That proves nothing, so no problem is reported.
        let is_cut_short = page.rows.is_empty() && page.next.is_some();
        if is_cut_short || page.rows.iter().any(meets_need) {
            return Ok(Evidence::Met);
        }
    }
    Ok(Evidence::Unmet)
}

fn muted_entry(muted: &MutedLimit) -> ProblemEntry {
    ProblemEntry {
        kind: ProblemKind::Rule,
        title: format!("Rule “{}”", muted.rule),
        cause: describe_muted_limit(muted),
        remedy: muted_limit_remedy(muted),
        page: format!("/app/rules/{}", encoded(&muted.rule)),
        count: 1,
        since_ms: None,
        detail: None,
    }
}

fn rule_entry(rule: &Rule, unmet: &[Need]) -> ProblemEntry {
    let words = |need: &Need| match need {
        Need::Field(path) => format!("the field “{path}”"),
        Need::Price => "a price".to_owned(),
        Need::PriceIn(currency) => format!("a price in {currency}"),
        Need::Stock => "a field that tells the stock".to_owned(),
    };
    let lacking = unmet.iter().map(words).collect::<Vec<_>>().join(" or ");
    let of_site = rule.site.as_ref().map(|site| format!(" of “{site}”")).unwrap_or_default();
    let advice = match unmet.first() {
        Some(Need::Price | Need::PriceIn(_)) => {
            " Among several amounts, only a field with the name price is the price."
        }
        Some(Need::Field(_)) => " A nested field is written as in payment.state.",
        Some(Need::Stock) | None => "",
    };
    let name = &rule.recipients.rule;
    ProblemEntry {
        kind: ProblemKind::Rule,
        title: format!("Rule “{name}”"),
        cause: format!("It needs {lacking}, and no item{of_site} was found with that."),
        remedy: format!("Open the rule, and correct, pause or remove it.{advice}"),
        page: format!("/app/rules/{}", encoded(name)),
        count: 1,
        since_ms: None,
        detail: None,
    }
}

/// Returns the sites that read several amounts, of which none is the price.
fn sites_without_price(defined: &Defined) -> impl Iterator<Item = ProblemEntry> {
    defined.sites().filter(|site| !site.is_paused).filter_map(|site| {
        let amounts = site.settings.own_amounts();
        (amounts.len() > 1 && price_field(amounts.iter().copied()).is_none()).then(|| ProblemEntry {
            kind: ProblemKind::Rule,
            title: format!("Rules ignore the prices of “{}”", site.name),
            cause: format!("The site reads the amounts {}, and none has the name price.", amounts.join(", ")),
            remedy: "Give the field with the price the name price.".to_owned(),
            page: format!("/app/sites/{}", encoded(&site.name)),
            count: 1,
            since_ms: None,
            detail: None,
        })
    })
}

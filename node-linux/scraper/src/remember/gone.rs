//! Decides which of the items that a run has not seen are gone.

use super::{
    ledger::Published,
    routes::{Past, Routes, has_blank_page},
    sort::Sorted,
};
use crate::{
    hash::Hash128,
    plan::{FieldPlan, SitePlan},
    progress::findings::Severity,
};

/// Time for which an unreadable page of a list may hide the items that have moved there, in milliseconds. After that,
/// the list has probably become shorter.
const LIST_DOUBT_MS: i64 = 24 * 3600 * 1000;

/// The known items that a run has not seen.
pub(crate) struct Unseen {
    /// Number of those that this run is the first to find gone.
    pub(crate) newly_gone: u64,
    /// Number of those that may still exist.
    pub(crate) unconfirmed: u64,
    /// All that are gone, also since earlier runs. It is empty after a crawl that was not complete.
    pub(crate) gone: Vec<Hash128>,
}

/// Records what a run at `now_ms` has seen, and what is gone. After a crawl that is not `complete`, no further item is
/// gone.
pub(crate) fn mark(
    sorted: &mut Sorted,
    plan: &SitePlan,
    (past, routes): (&Past, &Routes),
    complete: bool,
    now_ms: i64,
) -> Unseen {
    let Sorted { ledger, seen, unreadable, findings, .. } = sorted;
    let is_confirmed =
        |published: &Published| published.trail.as_ref().map(|trail| past.confirms_absence(routes, trail));
    let is_listed = |published: &Published| published.trail.as_ref().is_some_and(|trail| trail.listed);
    let list_is_in_doubt = ledger.present().filter(|(id, _)| seen.values(**id).is_none()).any(|(_, published)| {
        let is_recent = past.last_run_ms.saturating_sub(published.seen_at_ms) < LIST_DOUBT_MS;
        is_listed(published) && is_recent && is_confirmed(published) == Some(false)
    });
    // Release 0.1 has not recorded the places of its items.
    let all_pages_are_read = !has_blank_page(routes);
    let (mut gone, mut unconfirmed) = (0, 0);
    for (id, published) in &mut ledger.published {
        if seen.values(*id).is_some() {
            (published.seen_at_ms, published.gone) = (now_ms, false);
        } else if !published.gone {
            published.gone = complete
                && !unreadable.contains(id)
                && !(list_is_in_doubt && is_listed(published))
                && is_confirmed(published).unwrap_or(all_pages_are_read);
            *(if published.gone { &mut gone } else { &mut unconfirmed }) += 1;
        }
    }
    let all_gone = ledger.published.iter().filter(|(_, published)| complete && published.gone).map(|(id, _)| *id);
    let unseen = Unseen { newly_gone: gone, unconfirmed, gone: all_gone.collect() };
    ledger.forget(complete, now_ms);
    if unconfirmed > 0 && complete {
        let is_most = unconfirmed > seen.ids().count() as u64;
        let suspects = plan.item.iter().map(|query| format!("item ({:?})", query.text));
        let needed = plan.fields.iter().filter(|field| field.required || plan.key.as_ref() == Some(&field.name));
        let suspects: Vec<_> = suspects.chain(needed.map(FieldPlan::setting)).collect();
        let advice = if suspects.is_empty() { String::new() } else { format!("; check {}", suspects.join(", ")) };
        let sentence = format!(
            "{unconfirmed} known items cannot be read on their pages, which show an error or have another layout; they \
             stay as they are stored{advice}"
        );
        findings.add(if is_most { Severity::Broken } else { Severity::Warning }, sentence);
    }
    unseen
}

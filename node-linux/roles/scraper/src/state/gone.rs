//! Decides which of the items that a run has not seen are gone.
//!
//! A run that finds no item at all marks none as gone. With selectors, `follow`, `next` or `products_only`, the run
//! must also be complete. A missing start page makes it incomplete, with one exception: the page is one of several with
//! `products_only`, and has led to no other page. Its item is then gone, provided that the other pages can be read.

use std::collections::{BTreeSet, HashSet};

use symphony_model::{
    page_url::without_tracking,
    run::{RunMessage, UnreadItem},
};

use super::{
    absence::{Absence, Evidence},
    diff::RunDiff,
    routes::{PageStatus, Route, RouteHistory, Routes},
};
use crate::{
    hash::{Hash128, PageId},
    plan::{FieldPlan, SitePlan},
    progress::findings::Severity,
};

/// The known items that a crawl has not seen, although it should have.
#[derive(Default)]
pub(crate) struct Absent {
    /// Those that the site no longer has.
    pub(crate) gone: HashSet<Hash128>,
    /// Those that the start pages no longer lead to. They may well be on sale.
    pub(crate) dropped: BTreeSet<Hash128>,
}

/// The known items that a run has not seen.
pub(crate) struct Unseen {
    /// Number of those that may still exist.
    pub(crate) unconfirmed: u64,
    /// Those that are gone. After a complete crawl, that includes those of earlier runs.
    pub(crate) gone: Vec<Hash128>,
}

/// An unread item. The order puts those of start pages first, and among equals those that are not gone.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RankedItem {
    /// Whether the item belongs to another page than a start page.
    is_linked: bool,
    is_gone: bool,
    id: Hash128,
}

/// Returns what a crawl has missed. Dropped items count as gone unless the run `may_retire` them.
pub(crate) fn absent(diff: &RunDiff, evidence: &Evidence<'_>, may_retire: bool) -> Absent {
    let RunDiff { ledger, seen, unreadable, .. } = diff;
    // The items of a selected list may have moved to a page that was not read.
    let relies_on_lists = !evidence.plan.explores();
    if relies_on_lists && !evidence.is_complete {
        return Absent::default();
    }

    let unseen = ledger.present().filter(|(id, _)| seen.values(**id).is_none()).map(|(id, published)| {
        let is_listed = relies_on_lists && published.sighting.as_ref().is_some_and(|sighting| sighting.listed);
        (*id, published, is_listed, evidence.absence(*id, published))
    });
    let unseen: Vec<_> = unseen.collect();
    // The items of a list may have moved to a page of it that cannot be read. So while one listed item is in doubt, none is
    // gone. After a day, the list has probably become shorter, and that doubt ends.
    let list_is_in_doubt = unseen.iter().any(|(_, published, is_listed, absence)| {
        *is_listed && evidence.is_recent(published) && *absence == Absence::Doubtful
    });
    let all_pages_are_read = !evidence.has_blank_page();
    // A shop that is closed for maintenance shows few items. It counts as open if the run has seen at least half.
    let is_shop_open = unseen.len() <= seen.ids().count();
    let mut absent = Absent::default();
    for (id, _, is_listed, absence) in unseen {
        match absence {
            _ if unreadable.contains(&id) || (list_is_in_doubt && is_listed) => false,
            Absence::Dropped if may_retire => absent.dropped.insert(id),
            Absence::Confirmed | Absence::Dropped => absent.gone.insert(id),
            Absence::Abandoned => is_shop_open && absent.gone.insert(id),
            Absence::Unknown => all_pages_are_read && absent.gone.insert(id),
            Absence::Doubtful => false,
        };
    }
    absent
}

/// Returns the known items that a run has tried to read in vain, those of start pages first. Call it before [`mark`].
pub(crate) fn unread(
    RunDiff { ledger, seen, .. }: &RunDiff,
    evidence: &Evidence<'_>,
    absent: &Absent,
) -> Vec<UnreadItem> {
    let &Evidence { plan, history, routes, has_cut, .. } = evidence;
    let sighting = |id: &Hash128| ledger.published.get(id)?.sighting.as_ref();
    let with_items: HashSet<_> = seen.ids().filter_map(|id| Some(sighting(&id)?.page_id)).collect();
    let starts: HashSet<_> = plan.start.iter().map(|url| PageId::from_url(&without_tracking(url))).collect();
    // A start page that redirects or fails stands for the item that it has led to.
    let has_no_links =
        |page_id: &PageId| !matches!(routes.get(page_id), Some(Route { status: PageStatus::Read { .. }, .. }));
    let rank = |id: &Hash128| {
        let sighting = sighting(id).filter(|_| seen.values(*id).is_none())?;
        let is_unread = match evidence.absence(*id, ledger.published.get(id)?) {
            _ if absent.gone.contains(id) => true,
            Absence::Doubtful | Absence::Abandoned => !has_cut,
            Absence::Confirmed => !sighting.listed && routes.contains_key(&sighting.page_id),
            Absence::Dropped | Absence::Unknown => false,
        };
        let parent = history.ancestors(sighting.page_id).nth(1).filter(has_no_links);
        let is_start = !sighting.listed
            && !with_items.contains(&sighting.page_id)
            && [sighting.page_id].iter().chain(&parent).any(|page_id| starts.contains(page_id));
        is_unread.then_some(RankedItem { is_linked: !is_start, is_gone: absent.gone.contains(id), id: *id })
    };
    let unread: BTreeSet<_> = ledger.present().filter_map(|(id, _)| rank(id)).collect();
    let item = |RankedItem { is_linked, id, .. }| UnreadItem { id: id.to_string(), is_start: !is_linked };
    unread.into_iter().take(RunMessage::GONE_MAX).map(item).collect()
}

/// Returns the pages that a second crawl for the `missing` items need not visit: all but the lists, the pages of those
/// items, and the ways there.
pub(crate) fn skippable_pages(
    diff: &RunDiff,
    history: &RouteHistory,
    routes: &Routes,
    missing: &HashSet<Hash128>,
) -> Routes {
    let sighting = |id: Hash128| diff.ledger.published.get(&id)?.sighting.as_ref();
    let item_pages: HashSet<_> =
        diff.seen.ids().filter_map(sighting).filter(|it| !it.listed).map(|it| it.page_id).collect();
    let is_list =
        |page_id, route: &Route| matches!(route.status, PageStatus::Read { .. }) && !item_pages.contains(page_id);
    let lists = routes.iter().filter(|(page_id, route)| route.parent.is_none() || is_list(*page_id, route));
    let ancestors =
        missing.iter().copied().filter_map(sighting).flat_map(|sighting| history.ancestors(sighting.page_id));
    let mut revisit: Vec<_> = lists.map(|(page_id, _)| *page_id).chain(ancestors).collect();
    let mut skippable = routes.clone();
    while let Some(page_id) = revisit.pop() {
        let Some(route) = skippable.remove(&page_id) else { continue };
        revisit.extend(route.parent);
        if let PageStatus::Moved { to, .. } = route.status {
            revisit.push(to);
        }
    }
    skippable
}

/// Records what a run at `now_ms` has seen, and what is gone. Dropped items stay until the database has retired them.
pub(crate) fn mark(diff: &mut RunDiff, plan: &SitePlan, absent: &Absent, complete: bool, now_ms: i64) -> Unseen {
    let RunDiff { ledger, seen, findings, .. } = diff;
    let mut unconfirmed = 0;
    for (id, published) in &mut ledger.published {
        // A time from a clock that was ahead would pass for that of the latest run.
        published.seen_at_ms = published.seen_at_ms.min(now_ms - 1);
        if seen.values(*id).is_some() {
            published.seen_at_ms = now_ms;
            published.gone = false;
        } else if !published.gone {
            published.gone = absent.gone.contains(id);
            unconfirmed += u64::from(!published.gone && !absent.dropped.contains(id));
        }
    }

    let gone = ledger.published.iter().filter(|(id, it)| it.gone && (complete || absent.gone.contains(id)));
    let unseen = Unseen { unconfirmed, gone: gone.map(|(id, _)| *id).collect() };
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

//! Lists that are not read or are ambiguous.

use std::collections::HashMap;

use symphony_model::{feed::ListState, number::NumberColumns};
use symphony_notify::{describe_list_state, encoded, list_page};
use symphony_store::{DatabaseError, Store};

use super::entry::{ProblemDetail, ProblemEntry, ProblemKind};
use crate::definitions::Defined;

pub(super) async fn links(database: &Store) -> Result<Vec<ProblemEntry>, DatabaseError> {
    let entries = database.failing_links().await?.into_iter().map(|link| ProblemEntry {
        kind: ProblemKind::Link,
        page: format!("/app/lists/{}", encoded(&link.feed)),
        title: link.feed,
        cause: format!("The list cannot be fetched: {}.", link.error),
        remedy: "Open the list, and check its link and its password. Symphony keeps trying.".to_owned(),
        count: 1,
        since_ms: None,
        detail: None,
    });
    Ok(entries.collect())
}

pub(super) async fn lists(database: &Store) -> Result<Vec<ProblemEntry>, DatabaseError> {
    let entries = database.held_or_refused_lists().await?.into_iter().map(|list| {
        let remedy = match list.state {
            ListState::Held => "Look at its rows, and then accept or dismiss it.",
            _ => "Correct its columns under Lists and retry it, or dismiss it.",
        };
        // The reason may quote cells of the file.
        let reason = describe_list_state(&list);
        let cause = format!("The list is {}. The reason is shown only with a login or a token.", list.state.name());
        ProblemEntry {
            kind: ProblemKind::List,
            title: format!("{} ({})", list.file_name(), list.settings.name),
            cause,
            remedy: remedy.to_owned(),
            page: list_page(&list.sha256),
            count: 1,
            since_ms: None,
            detail: Some(ProblemDetail::List { id: list.id, state: list.state, reason, evidence: list.evidence() }),
        }
    });
    Ok(entries.collect())
}

/// Returns one problem for each feed with numbers that have two meanings. `numbers` has the columns of each feed.
pub(super) fn ambiguous_columns(defined: &Defined, numbers: &HashMap<String, NumberColumns>) -> Vec<ProblemEntry> {
    const REMEDY: &str = "Open the list, and set its decimal separator or correct its cells. Until then, limits and charts may \
                          misread the column. Then look for rows that are already beyond a limit: the new setting alone \
                          sends no alert about them.";

    let mut entries = Vec::new();
    for feed in defined.feeds.active().map(|feed| &feed.name) {
        let problems = numbers.get(feed).into_iter().flat_map(NumberColumns::problems);
        let (fields, problems): (Vec<_>, Vec<_>) = problems.unzip();
        let Some(((field, others), problem)) = fields.split_first().zip(problems.first()) else { continue };
        let further = match others {
            [] => String::new(),
            _ => format!(" Also in doubt: “{}”.", others.join("”, “")),
        };

        entries.push(ProblemEntry {
            kind: ProblemKind::List,
            title: format!("Ambiguous numbers in “{field}” ({feed})"),
            cause: format!("In the last list, {problem}.{further}"),
            remedy: REMEDY.to_owned(),
            page: format!("/app/lists/{}", encoded(feed)),
            count: 1,
            since_ms: None,
            detail: None,
        });
    }
    entries
}

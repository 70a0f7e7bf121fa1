//! Messages about runs that share a transaction, and the baselines of routine runs.

use symphony_model::{
    alert::Rules,
    run::{RunMessage, RunResult},
    work::SiteRef,
};
use symphony_store::{RunReport, Store};

use super::{
    changes::{priced, run},
    item, open_as_leader, promises,
};

promises! {
    quick: [
        a_batch_has_the_effect_of_its_messages_in_order,
        a_routine_follows_only_a_good_run_whose_result_is_stored,
        only_a_run_after_a_change_has_a_summary,
    ],
}

fn result(started_at_ms: i64, complete: bool) -> RunMessage {
    run(started_at_ms, &[], Some(RunResult { complete, ..RunResult::default() }))
}

async fn a_batch_has_the_effect_of_its_messages_in_order(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[priced(1, "€95")]).await.unwrap();
    let store: Store = database.into();
    let other = RunMessage { site: "other".into(), ..result(5, false) };
    let gone = RunMessage { gone: vec![item(1).id], ..run(20, &[], None) };
    let messages = [run(20, &[], None), other, gone, result(20, true), result(10, false), run(30, &[], None)];
    let reports = messages.each_ref().map(|message| RunReport::Site(message, None));

    for gone in [1, 0] {
        assert_eq!(store.store_runs(&token, &reports, &Rules::default()).await.unwrap(), gone);
        let runs = store.site_runs("shop").await.unwrap().unwrap();
        assert_eq!(
            (runs.started_at_ms, runs.result_started_at_ms, runs.result),
            (30, Some(20), result(20, true).result)
        );
        assert_eq!(store.site_runs("other").await.unwrap().unwrap().result_started_at_ms, Some(5));
    }
}

async fn a_routine_follows_only_a_good_run_whose_result_is_stored(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[priced(1, "€95")]).await.unwrap();
    let store: Store = database.clone().into();
    let site = SiteRef { id: "first-name".into(), name: "shop".into() };
    store.keep_site_notes(&token, &site.id, "hash", "{}").await.unwrap();
    let usual = store.baseline(&site, None).await.unwrap();

    for (message, previous_start_ms, is_routine) in [
        (run(10, &[], None), 10, false),
        (result(10, true), 10, true),
        (result(10, true), 20, false),
        (run(20, &[], None), 10, false),
        (result(20, false), 20, false),
    ] {
        database.store_run(&token, &message, &Rules::default(), None).await.unwrap();
        let routines = store.routines(vec![(site.clone(), previous_start_ms)]).await.unwrap();
        let found = routines.get("shop").map(|routine| (&routine.baseline.items, &routine.baseline.notes));
        assert_eq!(found, is_routine.then_some((&usual.items, &usual.notes)), "{message:?}");
    }
}

async fn only_a_run_after_a_change_has_a_summary(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let store: Store = database.clone().into();
    for (number, price, count) in [(1, "€95", 1), (2, "€95", 0), (3, "€90", 1), (4, "€90", 0)] {
        database.store_items(&token, &[priced(number, price)]).await.unwrap();
        let message = result(number, true);
        store.store_unchanged_runs(&token, &[RunReport::Site(&message, None)], &Rules::default(), &[]).await.unwrap();

        let summaries = store.due_summaries().await.unwrap();
        assert_eq!(summaries.len(), count, "{number}");
        for summary in summaries {
            store.close_summary(&token, &summary, None).await.unwrap();
        }
    }
}

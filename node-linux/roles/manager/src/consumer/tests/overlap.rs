//! Two batches in flight.

use symphony_test_support::eventually;

use super::*;

/// Starts a consumer whose leader does not store the batch with the message `m00`.
async fn consumer(broker: &RecordingBroker) -> (Running, StandIn) {
    let web = StandIn::start(7, []).await;
    web.set(|script| script.poison = vec![("m00".into(), Mood::NotLeader(None))]);
    let running = Running::led_by(&web, broker, long());
    (running, web)
}

/// Waits until the first batch was posted three times.
async fn repeated(web: &StandIn) {
    eventually(async || web.posts().iter().filter(|(_, batch)| *batch == ids(BATCH_LEN)).count() >= 3).await;
}

#[tokio::test]
async fn one_full_batch_is_uploaded_while_the_one_before_is_not_stored() {
    let broker = filled(3 * BATCH_LEN);
    let (running, web) = consumer(&broker).await;
    repeated(&web).await;
    eventually(async || broker.acked().len() >= BATCH_LEN).await;
    assert_eq!(web.stored(), ids(2 * BATCH_LEN)[BATCH_LEN..]);
    web.set(|script| script.poison.clear());
    running.finished(3 * BATCH_LEN).await;
    assert_eq!(web.stored(), ids(3 * BATCH_LEN));
    running.stop().await;
}

#[tokio::test]
async fn an_item_a_message_id_and_a_run_never_overtake_the_batch_before() {
    for last in [raw_message("again", message("m03").body), raw_message("m03", message("other").body), runs::run("run")]
    {
        let broker = filled(2 * BATCH_LEN - 1);
        broker.put(last.clone());
        let (running, web) = consumer(&broker).await;
        repeated(&web).await;
        assert_eq!(web.stored(), [""; 0], "{}", last.id);
        web.set(|script| script.poison.clear());
        running.finished(2 * BATCH_LEN).await;
        assert_eq!(web.set(|script| script.stored.clone()), [ids(2 * BATCH_LEN - 1), vec![last.id]].concat());
        running.stop().await;
    }
}

#[tokio::test]
async fn two_batches_that_no_leader_stores_return_to_the_queue_once_and_in_order() {
    let broker = filled(2 * BATCH_LEN);
    let timeouts = Timeouts { upload: Duration::from_millis(300), ..long() };
    let web = StandIn::start(7, []).await;
    web.set(|script| script.otherwise = Mood::NotLeader(None));
    let running = Running::led_by(&web, &broker, timeouts);
    eventually(async || !web.posts().is_empty()).await;
    web.set(|script| script.is_ready = false);
    eventually(async || broker.at_rest_and_in_hand() == (2 * BATCH_LEN, 0)).await;
    assert_eq!(broker.requeued(), ids(2 * BATCH_LEN));
    running.stop().await;
}

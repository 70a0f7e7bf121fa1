//! Two clusters with the same name on one database. The module `holder` tests how long a leader waits.

use futures_util::future::join_all;

use super::*;

fn other(term: u64, holder: u16) -> Leader {
    Leader { token: Token { term, holder }, url: "http://other".into() }
}

async fn assert_stays_out(node: &mut TestNode, door: &Door, holder: &Leader) {
    door.until_judged().await;
    assert_eq!(door.at.borrow().as_ref(), Some(holder));
    assert_eq!((node.handle.current().promoted, node.raised.try_recv().ok()), (None, None));
    assert!(!*node.handle.is_database_free.borrow());
    let why = node.health.error_of("fence").unwrap();
    assert!(why.contains(&holder.url) && !node.health.is_ready(), "{why}");
}

#[tokio::test]
async fn a_living_stranger_keeps_the_fence_in_any_term() {
    let twin = Leader { token: Token { term: 4, holder: 1 }, url: "http://one".into() };
    let holders = [other(2, 2), other(4, 1), other(4, 2), other(9, 1), twin];
    join_all(holders.map(async |holder| {
        let door = Door::held_by(holder.clone());
        let mut node = start_with(door.clone());
        node.election.send_replace(won(4));
        assert_stays_out(&mut node, &door, &holder).await;
    }))
    .await;
}

#[tokio::test]
async fn the_token_of_a_stranger_that_has_gone_is_not_used_again() {
    let door = Door::new(0, true);
    door.at.send_replace(Some(other(4, 1)));
    let mut node = start_with(door);
    node.election.send_replace(won(4));
    assert_eq!(in_time(node.raised.recv()).await.unwrap(), Some(5));

    node.election.send_replace(won(6));
    promoted_becomes(&node, token(6)).await;
    assert!(node.health.is_ready());
}

#[tokio::test]
async fn a_follower_does_not_take_a_stranger_for_its_leader_with_the_same_token() {
    // Both clusters have begun at once, so the history has an election that fits.
    let door = Door { is_in_history: true, ..Door::new(0, true) };
    *door.leader_waits.lock().unwrap() = Some(true);
    let mut node = start_with(door.clone());
    node.election.send_replace(status(3, Some(2)));
    door.until_judged().await;
    door.give_to(other(3, 2));
    door.until_judged().await;
    assert_eq!(node.handle.current().leader_url, None);

    // Our leader dies.
    *door.leader_waits.lock().unwrap() = None;
    door.until_judged().await;
    node.election.send_replace(won(4));
    assert_stays_out(&mut node, &door, &other(3, 2)).await;
}

#[tokio::test]
async fn a_follower_asks_its_leader_even_if_its_cluster_has_had_the_fence() {
    let door = Door::new(0, true);
    let mut node = promoted(door.clone(), 1).await;
    *door.leader_waits.lock().unwrap() = Some(true);
    door.give_to(other(2, 2));
    node.election.send_replace(status(2, Some(2)));
    eventually(async || !*node.handle.is_database_free.borrow()).await;

    node.election.send_replace(won(3));
    assert_stays_out(&mut node, &door, &other(2, 2)).await;
}

#[tokio::test]
async fn of_two_leaders_that_find_the_fence_free_one_gets_it() {
    let door = Door::new(0, false);
    let mut node = start_with(door.clone());
    node.election.send_replace(won(1));
    eventually(async || door.readings.load(Ordering::SeqCst) > 0).await;

    door.give_to(other(1, 1));
    door.open.add_permits(1);
    assert_stays_out(&mut node, &door, &other(1, 1)).await;
}

#[tokio::test]
async fn a_leader_without_writes_notices_that_it_has_lost_the_fence() {
    let door = Door::new(0, true);
    let mut node = promoted(door.clone(), 4).await;
    door.give_to(other(7, 2));
    promoted_becomes(&node, None).await;
    assert_stays_out(&mut node, &door, &other(7, 2)).await;
}

#[tokio::test]
async fn a_node_succeeds_its_own_leader_although_that_seems_to_live() {
    for leader_waits in [Some(false), None] {
        let door = Door::held_by(other(2, 3));
        *door.leader_waits.lock().unwrap() = leader_waits;
        let node = start_with(door);
        node.election.send_replace(status(2, Some(3)));
        eventually(async || node.handle.current().leader_url.is_some()).await;

        node.election.send_replace(won(3));
        promoted_becomes(&node, token(3)).await;
    }
}

#[tokio::test]
async fn a_node_that_has_just_started_knows_its_predecessor_from_the_history() {
    promoted(Door { is_in_history: true, ..Door::held_by(other(2, 3)) }, 3).await;
}

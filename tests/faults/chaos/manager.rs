//! The manager is killed between POST and acknowledgement, so the broker redelivers committed items.

use std::time::Duration;

use symphony_test_support::until;
use tokio::time::{Instant, sleep};

use super::{Share, world::World};
use symphony_sim::rng::Rng;

/// The number of strikes in a full round.
const STRIKES: u32 = 10;

/// If nothing is committed within this time, the manager held no messages.
const COMMIT_TIME_MAX: Duration = Duration::from_secs(1);

pub(super) async fn strike(world: &mut World, rng: &mut Rng, share: Share) -> u32 {
    for _ in 0..share.of(STRIKES) {
        while !hold_acknowledgements(world).await {
            world.to_broker.resume();
            world.flows().await;
        }
        sleep(Duration::from_millis(rng.below(300))).await;
        let before = world.recognised().await;
        world.kill_manager();
        // Discard the acknowledgements that the proxy has held back.
        world.to_broker.cut();
        world.to_broker.resume();
        world.start_manager();
        world.ready().await;
        let recognised = async || (world.recognised().await > before).then_some(());
        until("committed messages to be redelivered as duplicates", recognised).await;
    }
    share.of(STRIKES)
}

/// Pauses the proxy to the broker, and waits for a commit that the manager cannot acknowledge. Returns `false` if there
/// is none.
async fn hold_acknowledgements(world: &World) -> bool {
    world.to_broker.pause();
    // This count includes all acknowledged messages, because the commit comes first.
    let before = world.stored().await.messages;
    let begun = Instant::now();
    while begun.elapsed() < COMMIT_TIME_MAX {
        if world.stored().await.messages > before {
            return true;
        }
        sleep(Duration::from_millis(10)).await;
    }
    false
}

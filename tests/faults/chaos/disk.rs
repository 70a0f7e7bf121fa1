//! The leader's disk is full. The state file is overwritten in place, so the node can still lead, restart and vote. If
//! saving needed a new file, no leader would be elected here.

use std::time::Duration;

use tokio::{task::block_in_place, time::sleep};

use super::{
    Share,
    world::{NODES, World},
};
use symphony_sim::rng::Rng;

/// The number of strikes in a full round.
const STRIKES: u32 = 3;

pub(super) async fn strike(world: &mut World, rng: &mut Rng, share: Share) -> u32 {
    for _ in 0..share.of(STRIKES) {
        let leader = world.leader_after(0).await;
        if let Some(disk) = world.disks.get(&leader.node) {
            block_in_place(|| disk.fill());
        }
        world.flows().await;
        // From now on, a majority needs the node with the full disk, which must save a new boot and a vote.
        let other = leader.node % NODES + 1;
        world.kill_node(other);
        sleep(Duration::from_millis(rng.below(1_000))).await;
        world.kill_node(leader.node);
        world.start_node(leader.node);
        world.leader_after(leader.term).await;
        world.flows().await;
        if let Some(disk) = world.disks.get(&leader.node) {
            block_in_place(|| disk.free());
        }
        world.start_node(other);
        world.ready().await;
    }
    share.of(STRIKES)
}

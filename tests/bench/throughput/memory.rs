//! Measures how the manager's memory depends on the length of the queue.

use std::time::{Duration, Instant};

use super::{bare, stage::Stage};

/// How long the manager's memory is sampled.
const WATCH: Duration = Duration::from_secs(8);

/// Fills the queue, starts a manager, and returns its peak memory in bytes.
pub(super) async fn with_messages_waiting(stage: &mut Stage, messages: usize) -> u64 {
    bare::publish(stage, messages).await;
    stage.start_manager().await;
    let (begun, mut most) = (Instant::now(), 0);
    while begun.elapsed() < WATCH {
        most = stage.memory_of_manager().max(most);
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    stage.stop_manager();
    stage.empty().await;
    most
}

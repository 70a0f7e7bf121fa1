//! Limits the memory of all requests with items together. A request waits until its share is free.
//!
//! A request takes two *shares*, one after the other: one for the bytes of its body, before that is read, and one for its
//! JSON values, before its entries are parsed. A request is *light* if its entries are within `Weight::STEP_MAX`. A *heavy*
//! one takes the `HeavyPermit` as its second share, so heavy requests are parsed one at a time.

use std::time::Duration;

use axum::http::{HeaderMap, header};
use symphony_adapters::http::Problem;
use symphony_model::item::weight::Weight;
use symphony_store::HeavyPermit;
use tokio::{
    sync::{Semaphore, SemaphorePermit},
    time::timeout,
};

use super::BODY_SIZE_MAX;

/// Bytes of the bodies that are in memory at once. Large bodies have their own budget, so that slow uploads do not hold
/// up the managers.
static LARGE_BODIES: Semaphore = Semaphore::const_new(2 * BODY_SIZE_MAX);
static SMALL_BODIES: Semaphore = Semaphore::const_new(BODY_SIZE_MAX);

/// Values of the light requests that are parsed at once: the two batches that a manager has in flight.
static VALUES: Semaphore = Semaphore::const_new(2 * Weight::STEP_MAX.values);

/// Longest wait for each of the two shares.
const WAIT_MAX: Duration = Duration::from_secs(15);

/// `Retry-After` when that time is over.
const RETRY_AFTER: Duration = Duration::from_secs(2);

/// A part of a budget. It is returned when this is dropped.
pub(super) enum Share {
    Part { _permit: SemaphorePermit<'static> },
    Heavy { _permit: HeavyPermit },
}

/// Waits until the body of a request may be read. A body of unknown length counts as the largest.
pub(super) async fn for_body(headers: &HeaderMap) -> Result<Share, Problem> {
    let length = headers.get(header::CONTENT_LENGTH).and_then(|length| length.to_str().ok()?.parse().ok());
    let size = length.unwrap_or(BODY_SIZE_MAX).min(BODY_SIZE_MAX);
    acquire(if size > Weight::STEP_MAX.bytes { &LARGE_BODIES } else { &SMALL_BODIES }, size).await
}

/// Waits until entries of this weight may be parsed and stored.
pub(super) async fn for_entries(weight: Weight) -> Result<Share, Problem> {
    if !weight.exceeds(Weight::STEP_MAX) {
        return acquire(&VALUES, weight.values).await;
    }
    let permit = timeout(WAIT_MAX, HeavyPermit::acquire()).await;
    permit.map(|permit| Share::Heavy { _permit: permit }).map_err(|_| busy())
}

async fn acquire(budget: &'static Semaphore, amount: usize) -> Result<Share, Problem> {
    let permit = timeout(WAIT_MAX, budget.acquire_many(u32::try_from(amount).unwrap_or(u32::MAX))).await;
    permit.ok().and_then(Result::ok).map(|permit| Share::Part { _permit: permit }).ok_or_else(busy)
}

fn busy() -> Problem {
    Problem::unavailable("other large requests use the memory; repeat this one", RETRY_AFTER)
}

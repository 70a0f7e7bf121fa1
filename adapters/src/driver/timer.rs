//! The election's timer. It counts the time in which the machine sleeps, as leases do.

#[cfg(any(test, target_os = "macos"))]
mod portable;
#[cfg(not(target_os = "macos"))]
mod timerfd;

#[cfg(target_os = "macos")]
pub(super) use portable::Timer;
#[cfg(not(target_os = "macos"))]
pub(super) use timerfd::Timer;

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    #[tokio::test]
    async fn it_waits_as_long_as_told_and_no_earlier_wait_ends_a_later_one() {
        let timer = Timer::new().unwrap();
        assert_never_early(async |wait| timer.wait(wait).await).await;
    }

    #[cfg(not(target_os = "macos"))]
    #[tokio::test]
    async fn the_portable_timer_never_ends_early() {
        let timer = portable::Timer::new().unwrap();
        assert_never_early(async |wait| timer.wait(wait).await).await;
    }

    #[tokio::test]
    async fn a_dropped_wait_neither_shortens_nor_prolongs_the_next() {
        let timer = Timer::new().unwrap();
        let wait = Duration::from_millis(100);
        for dropped in [wait * 3 / 4, Duration::from_secs(3600)] {
            let _ = tokio::time::timeout(Duration::ZERO, timer.wait(dropped)).await;
            let began = Instant::now();
            symphony_test_support::in_time(timer.wait(wait)).await.unwrap();
            assert!(began.elapsed() >= wait);
        }
    }

    async fn assert_never_early(timer: impl AsyncFn(Duration)) {
        for micros in [0, 1, 300, 5_000, 20_000, 120_000] {
            let wait = Duration::from_micros(micros);
            let began = Instant::now();
            timer(wait).await;
            assert!(began.elapsed() >= wait, "{wait:?}");
        }
        let short = Duration::from_millis(1);
        tokio::select! {
            biased;
            () = timer(short) => {}
            () = std::future::ready(()) => {}
        }
        // The timer expires and the runtime notices, but nothing reads the descriptor.
        tokio::time::sleep(short * 5).await;
        let began = Instant::now();
        timer(short * 20).await;
        assert!(began.elapsed() >= short * 20, "{:?}", began.elapsed());
    }
}

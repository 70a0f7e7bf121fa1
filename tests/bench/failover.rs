//! Measures how long a cluster of real drivers is without a leader after its leader is killed.
//!
//! It uses real loopback sockets, files and clocks. The expectation is a lower bound for the mean of any
//! implementation: the shortest of the followers' timeouts, minus the part that has passed when the leader dies. With
//! packet loss, it includes the retries that the protocol needs.

mod cluster;
mod expectation;
mod relay;

use std::time::{Duration, Instant};

use serde::Serialize;

pub use cluster::FailoverCluster;

/// The settings of a measurement.
#[derive(Clone, Debug)]
pub struct FailoverSettings {
    /// Voters.
    pub nodes: u16,
    /// Shortest and longest election timeout.
    pub timeout: (Duration, Duration),
    /// Time between heartbeats.
    pub heartbeat: Duration,
    /// Leaders to stop.
    pub trials: u32,
    /// Share of datagrams lost, per cent.
    pub loss_percent: u8,
}

/// Milliseconds without a leader.
#[derive(Clone, Debug, Serialize)]
pub struct FailoverReport {
    /// Leaders stopped.
    pub trials: u32,
    /// Mean.
    pub mean_ms: f64,
    /// Median.
    pub p50_ms: f64,
    /// 99th percentile.
    pub p99_ms: f64,
    /// Longest.
    pub max_ms: f64,
    /// The mean from timeouts and packet loss alone, without network delay, disk or split votes.
    pub expected_ms: f64,
    /// The target, if there are reference figures for these settings.
    pub target: Option<Target>,
    /// Whether all figures are below the target, and the mean is at most 1.25 times the expectation.
    pub is_met: Option<bool>,
    /// Mean over expectation.
    pub ratio: f64,
    /// Elections in which the first candidate did not win.
    pub repeated: u32,
}

/// Figures to beat, milliseconds, of 1,000 trials with 5 servers: for 12 to 24 ms those of Ongaro's thesis, section
/// 9.3, for 150 to 300 ms the best that were found.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct Target {
    /// Mean.
    pub mean_ms: Option<f64>,
    /// Median.
    pub p50_ms: Option<f64>,
    /// 99th percentile.
    pub p99_ms: f64,
    /// Longest.
    pub max_ms: f64,
}

/// Mean over expectation, at most.
const RATIO_MAX: f64 = 1.25;

impl Target {
    /// Returns the reference figures for these settings, if there are any.
    fn of(settings: &FailoverSettings) -> Option<Self> {
        let ms = |(min, max): (Duration, Duration)| (min.as_millis(), max.as_millis());
        match (settings.nodes, settings.loss_percent, ms(settings.timeout)) {
            (5, 0, (12, 24)) => Some(Self { mean_ms: Some(35.0), p50_ms: None, p99_ms: 87.0, max_ms: 152.0 }),
            (5, 0, (150, 300)) => Some(Self { mean_ms: None, p50_ms: Some(171.0), p99_ms: 405.0, max_ms: 603.0 }),
            _ => None,
        }
    }

    fn is_met(&self, report: &FailoverReport) -> bool {
        report.ratio <= RATIO_MAX
            && self.mean_ms.is_none_or(|mean_ms| report.mean_ms < mean_ms)
            && self.p50_ms.is_none_or(|p50_ms| report.p50_ms < p50_ms)
            && report.p99_ms < self.p99_ms
            && report.max_ms < self.max_ms
    }
}

/// Kills the leader, measures the failover and restarts the node, once for each trial.
///
/// # Errors
/// The cluster did not start, or elected nobody within a minute.
pub async fn measure(settings: &FailoverSettings, mut progress: impl FnMut(u32)) -> Result<FailoverReport, String> {
    let mut cluster = FailoverCluster::start(settings).await?;
    let mut samples = Vec::new();
    let mut repeated = 0;
    for trial in 0..settings.trials {
        let (leader, term) = cluster.agreement().await?;
        // Any moment between two heartbeats is as likely as any other.
        tokio::time::sleep(settings.heartbeat.mul_f64(1.0 + rand::random::<f64>())).await;
        let stopped = Instant::now();
        cluster.kill(leader).await?;
        let (elected, later) = cluster.next_leader(term).await?;
        samples.push(elected.duration_since(stopped));
        repeated += u32::from(later > term + 1);
        cluster.revive(leader).await?;
        progress(trial + 1);
    }
    Ok(report(settings, samples, repeated))
}

fn report(settings: &FailoverSettings, mut samples: Vec<Duration>, repeated: u32) -> FailoverReport {
    samples.sort_unstable();
    let ms = |duration: &Duration| duration.as_secs_f64() * 1e3;
    let rank = |share: f64| {
        let index = (samples.len() as f64 * share).ceil() as usize;
        samples.get(index.saturating_sub(1)).map_or(f64::NAN, ms)
    };
    let mean_ms = samples.iter().map(ms).sum::<f64>() / samples.len() as f64;
    let expected_ms = expectation::mean(settings).as_secs_f64() * 1e3;
    let target = Target::of(settings);
    let mut report = FailoverReport {
        trials: settings.trials,
        mean_ms,
        p50_ms: rank(0.5),
        p99_ms: rank(0.99),
        max_ms: rank(1.0),
        expected_ms,
        target,
        is_met: None,
        ratio: mean_ms / expected_ms,
        repeated,
    };
    report.is_met = target.map(|target| target.is_met(&report));
    report
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_verdict_asks_for_all_of_its_figures() {
        let ms = Duration::from_millis;
        let settings =
            FailoverSettings { nodes: 5, timeout: (ms(12), ms(24)), heartbeat: ms(3), trials: 4, loss_percent: 0 };
        let verdict = |samples: [u64; 4]| report(&settings, samples.map(ms).into(), 0).is_met;
        assert_eq!(verdict([13, 13, 13, 13]), Some(true));
        assert_eq!(verdict([13, 13, 13, 30]), Some(false), "1.25 times the expectation is 13.1 ms");
        assert_eq!(verdict([1, 1, 1, 90]), Some(false), "the 99th percentile");
        let lossy = FailoverSettings { loss_percent: 10, ..settings };
        assert_eq!(report(&lossy, vec![ms(13)], 0).is_met, None, "no reference figures");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_few_trials_are_measured_with_and_without_loss() {
        let ms = Duration::from_millis;
        let check = async |loss_percent| {
            let settings = FailoverSettings {
                nodes: 3,
                timeout: (ms(1000), ms(2000)),
                heartbeat: ms(100),
                trials: 2,
                loss_percent,
            };
            let report = measure(&settings, |_| ()).await.unwrap();
            assert!(report.max_ms >= report.p50_ms && report.p50_ms > 0.0, "{report:?}");
        };
        tokio::join!(check(0), check(10));
    }
}

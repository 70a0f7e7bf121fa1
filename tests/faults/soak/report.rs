//! Compares the first tenth of the time with the last.

use std::fmt::Write as _;

use serde::Serialize;

use super::{
    log::{Complaints, Log},
    usage::Sample,
};
use crate::bench::throughput::median;

/// Resource use during one tenth of the time.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct SoakFigures {
    /// Runs of the scraper.
    pub runs: f64,
    /// Processor time of the whole program for each run, milliseconds.
    pub processor_ms_per_run: f64,
    /// Processor time of the whole program, percent of one core.
    pub processor_percent: f64,
    /// Resident memory without mapped files, MB.
    pub memory_mb: f64,
    /// Open files.
    pub open_files: f64,
    /// Threads.
    pub threads: f64,
    /// Disk space of the data, MB.
    pub disk_mb: f64,
}

impl SoakFigures {
    /// Takes medians over the samples, so that brief other load on the machine has no effect.
    fn of(samples: &[Sample]) -> Self {
        let middle = |value: fn(&Sample) -> u64| median(samples.iter().map(|sample| value(sample) as f64).collect());
        Self {
            runs: growth(samples, |sample| sample.runs),
            processor_ms_per_run: processor_ms(samples, |sample| sample.runs),
            processor_percent: processor_ms(samples, |sample| sample.at.as_secs_f64()) / 10.0,
            memory_mb: middle(|sample| sample.memory) / MEGABYTE,
            open_files: middle(|sample| sample.files),
            threads: middle(|sample| sample.threads),
            disk_mb: middle(|sample| sample.disk) / MEGABYTE,
        }
    }
}

const MEGABYTE: f64 = 1e6;

/// Parts of a tenth whose processor time is measured one by one.
const PARTS: usize = 5;

/// Returns the processor time for one unit of `work`: the median over the parts.
fn processor_ms(samples: &[Sample], work: fn(&Sample) -> f64) -> f64 {
    let length = samples.len().div_ceil(PARTS).max(1);
    // A part ends with the sample that begins the next.
    let starts = (0..samples.len()).step_by(length);
    let parts = starts.filter_map(|start| samples.get(start..samples.len().min(start + length + 1)));
    let costs = parts.map(|part| growth(part, |sample| sample.processor.as_secs_f64() * 1000.0) / growth(part, work));
    median(costs.filter(|cost| cost.is_finite()).collect())
}

fn growth(samples: &[Sample], value: impl Fn(&Sample) -> f64) -> f64 {
    samples.first().zip(samples.last()).map_or(0.0, |(first, last)| value(last) - value(first))
}

/// The allowed growth of a figure: a factor, plus a fixed amount for noise in small figures.
struct Limit {
    name: &'static str,
    value: fn(&SoakFigures) -> f64,
    factor: f64,
    amount: f64,
}

impl Limit {
    const fn new(name: &'static str, value: fn(&SoakFigures) -> f64, factor: f64, amount: f64) -> Self {
        Self { name, value, factor, amount }
    }

    /// Returns whether the growth is within the limit. A missing figure is NaN, and fails.
    fn is_kept(&self, first: &SoakFigures, last: &SoakFigures) -> bool {
        (..=(self.value)(first) * self.factor + self.amount).contains(&(self.value)(last))
    }
}

/// Only exceeding both limits is a failure. Other load on the machine makes runs longer. That raises the processor time
/// per run, which includes background work, but lowers it per second. Real growth raises both.
const PROCESSOR: [Limit; 2] = [
    Limit::new("processor time of a run, ms", |figures| figures.processor_ms_per_run, 1.5, 0.0),
    Limit::new("processor use, % of a core", |figures| figures.processor_percent, 1.5, 0.0),
];

const LIMITS: [Limit; 4] = [
    Limit::new("memory, MB", |figures| figures.memory_mb, 1.2, 4.0),
    Limit::new("open files", |figures| figures.open_files, 1.1, 8.0),
    Limit::new("threads", |figures| figures.threads, 1.1, 8.0),
    Limit::new("disk space, MB", |figures| figures.disk_mb, 1.2, 8.0),
];

/// The result of a soak test.
#[derive(Clone, Debug, Serialize)]
pub struct SoakReport {
    /// Time measured, seconds.
    pub seconds: f64,
    /// Runs of the scraper in that time.
    pub runs: f64,
    /// In the first tenth of the time.
    pub first: SoakFigures,
    /// In the last tenth.
    pub last: SoakFigures,
    /// Errors and panics in the log, by message.
    pub errors: Complaints,
    /// Warnings in the log, by message.
    pub warnings: Complaints,
    /// Why the soak has failed; empty if it passed.
    pub faults: Vec<String>,
}

impl SoakReport {
    pub(super) fn new(samples: &[Sample], log: Log) -> Self {
        let tenth = samples.len() / 10;
        let first = SoakFigures::of(samples.get(..tenth).unwrap_or_default());
        let last = SoakFigures::of(samples.get(samples.len() - tenth..).unwrap_or_default());
        let grown: Vec<&Limit> = LIMITS.iter().filter(|limit| !limit.is_kept(&first, &last)).collect();
        let is_slower = PROCESSOR.iter().all(|limit| !limit.is_kept(&first, &last));
        let grown = PROCESSOR.iter().filter(|_| is_slower).chain(grown);
        let mut faults: Vec<String> = grown
            .map(|Limit { name, value, .. }| {
                format!("{name}: {:.1} in the first tenth of the time, {:.1} in the last", value(&first), value(&last))
            })
            .collect();
        if growth(samples.get(samples.len() / 2..).unwrap_or_default(), |sample| sample.runs) < 1.0 {
            faults.push("no run of the scraper in the second half of the time".to_owned());
        }
        faults.extend(log.errors.values().map(|error| format!("{} times in the log: {}", error.count, error.first)));
        Self {
            seconds: growth(samples, |sample| sample.at.as_secs_f64()),
            runs: growth(samples, |sample| sample.runs),
            first,
            last,
            errors: log.errors,
            warnings: log.warnings,
            faults,
        }
    }

    /// Returns a table, and the warnings.
    #[must_use]
    pub fn text(&self) -> String {
        let mut text = format!("{:.0} runs in {:.0} s{:17}first tenth   last tenth\n", self.runs, self.seconds, "");
        for Limit { name, value, .. } in PROCESSOR.iter().chain(&LIMITS) {
            // Writing to a string cannot fail.
            let _ = writeln!(text, "{name:<32}{:>12.1} {:>12.1}", value(&self.first), value(&self.last));
        }
        for (message, warning) in &self.warnings {
            let _ = writeln!(text, "{} warnings: {message}", warning.count);
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const TEN_MINUTES: u32 = 600;

    /// Returns one sample a second of a program that uses `processor_ms` per run, plus 50 ms per second.
    fn samples(runs_per_second: fn(f64) -> f64, processor_ms: fn(f64) -> f64, disk: fn(f64) -> f64) -> Vec<Sample> {
        let (mut runs, mut processor) = (0.0, 0.0);
        let sample = |second: u32| {
            let progress = f64::from(second) / f64::from(TEN_MINUTES);
            runs += runs_per_second(progress);
            processor += 50.0 + runs_per_second(progress) * processor_ms(progress);
            Sample {
                at: Duration::from_secs(second.into()),
                runs,
                processor: Duration::from_secs_f64(processor / 1000.0),
                memory: 60_000_000,
                files: 90,
                threads: 28,
                disk: disk(progress) as u64,
            }
        };
        (0..TEN_MINUTES).map(sample).collect()
    }

    fn faults(samples: &[Sample]) -> Vec<String> {
        SoakReport::new(samples, Log::default()).faults
    }

    #[test]
    fn a_figure_that_grows_is_a_fault() {
        let steady = |_| 1e8;
        assert_eq!(faults(&samples(|_| 0.9, |_| 150.0, steady)), [""; 0]);
        let slower = faults(&samples(|_| 0.9, |progress| 100.0 + 200.0 * progress, steady));
        assert!(slower.iter().all(|fault| fault.starts_with("processor")) && slower.len() == 2, "{slower:?}");
        let larger = faults(&samples(|_| 0.9, |_| 150.0, |progress| 1e7 + 1e8 * progress));
        assert!(matches!(&*larger, [one] if one.starts_with("disk space, MB: 15")), "{larger:?}");
    }

    #[test]
    fn other_load_on_the_machine_is_no_fault() {
        let ever_slower = |progress| 0.9 - 0.8 * progress;
        assert_eq!(faults(&samples(ever_slower, |_| 150.0, |_| 1e8)), [""; 0]);
    }

    #[test]
    fn a_scraper_that_stops_and_a_panic_are_faults() {
        assert!(!faults(&[]).is_empty());
        let stops = |progress| if progress < 0.4 { 0.9 } else { 0.0 };
        let faults = faults(&samples(stops, |_| 150.0, |_| 1e8));
        assert!(matches!(&*faults, [one] if one.starts_with("no run")), "{faults:?}");
        let log = Log::read("{\"level\":\"ERROR\",\"message\":\"no\"}");
        let report = SoakReport::new(&samples(|_| 0.9, |_| 150.0, |_| 1e8), log);
        assert!(matches!(&*report.faults, [one] if one.contains("\"no\"")), "{:?}", report.faults);
    }
}

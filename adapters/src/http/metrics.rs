//! The metrics of this process in Prometheus's text format, version 0.0.4.

use std::{
    panic::AssertUnwindSafe,
    sync::{
        Arc, LazyLock, Once,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

use metrics::{Counter, Gauge, Histogram, HistogramFn, Key, KeyName, Metadata, Recorder, SharedString, Unit};
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle, PrometheusRecorder};

/// Upper bounds of the buckets of every histogram, in seconds.
const BOUNDS: [f64; 12] = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0, 30.0];

/// After this many samples of all histograms together, the samples are counted into their buckets and freed.
const SAMPLES_PER_UPKEEP: usize = 4096;

/// Installs the global recorder, and describes the metrics of this crate. Later calls return the same recorder.
pub fn install() -> &'static Registry {
    static REGISTRY: LazyLock<Registry> = LazyLock::new(Registry::new);
    static INSTALL: Once = Once::new();
    INSTALL.call_once(|| {
        if metrics::set_global_recorder(&*REGISTRY).is_err() {
            tracing::warn!("another metrics recorder is installed, so /metrics is empty");
        }
        crate::metric_help::describe();
    });
    &REGISTRY
}

/// All time series.
///
/// Counters and gauges do not wait for [`Self::render`], so the election's thread may use them. Only the first use of
/// a series may wait while the list of series is copied.
pub struct Registry {
    // The exporter ignores poisoned locks, so it stays usable after a panic.
    recorder: AssertUnwindSafe<PrometheusRecorder>,
    upkeep: AssertUnwindSafe<Arc<Upkeep>>,
}

impl Registry {
    /// Returns all metrics in Prometheus's text format.
    #[must_use]
    pub fn render(&self) -> String {
        // The exporter separates the metrics by empty lines, and their order changes with every call.
        let text = self.upkeep.exporter.render();
        let mut metrics: Vec<_> = text.split_terminator("\n\n").collect();
        metrics.sort_unstable();
        metrics.into_iter().flat_map(|metric| [metric, "\n"]).collect()
    }

    fn new() -> Self {
        // It fails only for an empty list.
        let recorder = PrometheusBuilder::new().set_buckets(&BOUNDS).unwrap_or_default().build_recorder();
        let upkeep = Arc::new(Upkeep { exporter: recorder.handle(), samples: AtomicUsize::new(0) });
        Self { recorder: AssertUnwindSafe(recorder), upkeep: AssertUnwindSafe(upkeep) }
    }
}

impl Recorder for Registry {
    fn describe_counter(&self, name: KeyName, unit: Option<Unit>, help: SharedString) {
        self.recorder.describe_counter(name, unit, help);
    }

    fn describe_gauge(&self, name: KeyName, unit: Option<Unit>, help: SharedString) {
        self.recorder.describe_gauge(name, unit, help);
    }

    fn describe_histogram(&self, name: KeyName, unit: Option<Unit>, help: SharedString) {
        self.recorder.describe_histogram(name, unit, help);
    }

    fn register_counter(&self, key: &Key, metadata: &Metadata<'_>) -> Counter {
        self.recorder.register_counter(key, metadata)
    }

    fn register_gauge(&self, key: &Key, metadata: &Metadata<'_>) -> Gauge {
        self.recorder.register_gauge(key, metadata)
    }

    fn register_histogram(&self, key: &Key, metadata: &Metadata<'_>) -> Histogram {
        let histogram = self.recorder.register_histogram(key, metadata);
        Histogram::from_arc(Arc::new(BoundedHistogram { histogram, upkeep: Arc::clone(&self.upkeep) }))
    }
}

/// The exporter, and how many samples it has got.
struct Upkeep {
    exporter: PrometheusHandle,
    samples: AtomicUsize,
}

/// A histogram whose memory is bounded even if nobody scrapes. The exporter keeps every sample until the next render or
/// upkeep.
struct BoundedHistogram {
    histogram: Histogram,
    upkeep: Arc<Upkeep>,
}

impl HistogramFn for BoundedHistogram {
    fn record(&self, sample: f64) {
        self.histogram.record(sample);
        if self.upkeep.samples.fetch_add(1, Relaxed).is_multiple_of(SAMPLES_PER_UPKEEP) {
            self.upkeep.exporter.run_upkeep();
        }
    }
}

#[cfg(test)]
mod tests {
    use metrics::{counter, describe_counter, describe_gauge, gauge, histogram};

    use super::*;

    fn render(record: impl FnOnce()) -> String {
        let registry = Registry::new();
        metrics::with_local_recorder(&registry, record);
        registry.render()
    }

    #[test]
    fn all_roles_of_a_process_share_their_metrics() {
        install();
        counter!("shared_total").increment(2);
        assert!(install().render().contains("shared_total 2"));
    }

    #[test]
    fn metrics_are_ordered_by_name_and_have_their_help() {
        let text = render(|| {
            describe_gauge!("a", "First.");
            describe_counter!("b_total", "Second.");
            counter!("b_total", "site" => "x\"\n").increment(2);
            counter!("b_total", "site" => "x\"\n").increment(3);
            gauge!("a").set(-0.5);
        });
        let first = "# HELP a First.\n# TYPE a gauge\na -0.5\n";
        let second = "# HELP b_total Second.\n# TYPE b_total counter\nb_total{site=\"x\\\"\\n\"} 5\n";
        assert_eq!(text, [first, second].concat());
    }

    #[test]
    fn a_bucket_counts_all_samples_up_to_its_bound() {
        let text = render(|| [0.25, 0.75, 40.0].into_iter().for_each(|sample| histogram!("t").record(sample)));
        for (bound, count) in [("0.1", 0), ("0.25", 1), ("0.5", 1), ("1", 2), ("30", 2), ("+Inf", 3)] {
            assert!(text.contains(&format!("t_bucket{{le=\"{bound}\"}} {count}\n")), "{text}");
        }
        assert!(text.ends_with("t_sum 41\nt_count 3\n"), "{text}");
    }
}

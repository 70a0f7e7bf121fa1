//! The metrics of this process in Prometheus's text format, version 0.0.4.

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    sync::{
        Arc, Mutex, MutexGuard, Once, PoisonError,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

use metrics::{Counter, Gauge, GaugeFn, Histogram, HistogramFn, Key, KeyName, Metadata, Recorder, SharedString, Unit};

pub use crate::compat::names::metrics::*;

/// Upper bounds of the buckets of every histogram, in seconds.
const BOUNDS: [f64; 12] = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0, 30.0];

/// Installs the global recorder. Later calls return the same one.
pub fn install() -> &'static Registry {
    static REGISTRY: Registry = Registry(Mutex::new(BTreeMap::new()));
    static INSTALL: Once = Once::new();
    INSTALL.call_once(|| {
        if metrics::set_global_recorder(&REGISTRY).is_err() {
            tracing::warn!("another metrics recorder is installed, so /metrics is empty");
        }
    });
    &REGISTRY
}

/// All time series, ordered by name.
pub struct Registry(Mutex<BTreeMap<Key, Series>>);

impl Registry {
    /// Returns all metrics in Prometheus's text format.
    #[must_use]
    pub fn render(&self) -> String {
        // Format a copy, so that the election's thread does not wait for the lock meanwhile.
        let all = self.lock().clone();
        let (mut text, mut previous_name) = (String::new(), "");
        for (key, series) in &all {
            if key.name() != previous_name {
                previous_name = key.name();
                let _ = writeln!(text, "# TYPE {} {}", key.name(), series.kind());
            }
            series.render(key, &mut text);
        }
        text
    }

    fn get_or_insert(&self, key: &Key, new: fn() -> Series) -> Series {
        let mut all = self.lock();
        match all.get(key) {
            Some(series) => series.clone(),
            None => all.entry(key.clone()).or_insert_with(new).clone(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Key, Series>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Recorder for Registry {
    fn describe_counter(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}
    fn describe_gauge(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}
    fn describe_histogram(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn register_counter(&self, key: &Key, _: &Metadata<'_>) -> Counter {
        match self.get_or_insert(key, || Series::Counter(Arc::default())) {
            Series::Counter(count) => Counter::from_arc(count),
            Series::Gauge(_) | Series::Histogram(_) => Counter::noop(),
        }
    }

    fn register_gauge(&self, key: &Key, _: &Metadata<'_>) -> Gauge {
        match self.get_or_insert(key, || Series::Gauge(Arc::default())) {
            Series::Gauge(bits) => Gauge::from_arc(bits),
            Series::Counter(_) | Series::Histogram(_) => Gauge::noop(),
        }
    }

    fn register_histogram(&self, key: &Key, _: &Metadata<'_>) -> Histogram {
        match self.get_or_insert(key, || Series::Histogram(Arc::default())) {
            Series::Histogram(buckets) => Histogram::from_arc(buckets),
            Series::Counter(_) | Series::Gauge(_) => Histogram::noop(),
        }
    }
}

#[derive(Clone)]
enum Series {
    Counter(Arc<AtomicU64>),
    /// The bits of an `f64`.
    Gauge(Arc<AtomicU64>),
    Histogram(Arc<Buckets>),
}

impl Series {
    fn kind(&self) -> &'static str {
        match self {
            Self::Counter(_) => "counter",
            Self::Gauge(_) => "gauge",
            Self::Histogram(_) => "histogram",
        }
    }

    fn render(&self, key: &Key, text: &mut String) {
        let mut line = |suffix: &str, bound: Option<&str>, value: &dyn std::fmt::Display| {
            let _ = writeln!(text, "{}{suffix}{} {value}", key.name(), labels(key, bound));
        };
        match self {
            Self::Counter(count) => line("", None, &count.load(Relaxed)),
            Self::Gauge(bits) => line("", None, &f64::from_bits(bits.load(Relaxed))),
            Self::Histogram(buckets) => {
                let mut total = 0;
                for (bound, count) in BOUNDS.iter().map(f64::to_string).chain(["+Inf".into()]).zip(&buckets.counts) {
                    total += count.load(Relaxed);
                    line("_bucket", Some(&bound), &total);
                }
                line("_sum", None, &f64::from_bits(buckets.sum.load(Relaxed)));
                line("_count", None, &total);
            }
        }
    }
}

#[derive(Default)]
struct Buckets {
    /// The last one counts the samples above all bounds.
    counts: [AtomicU64; BOUNDS.len() + 1],
    /// The bits of an `f64`.
    sum: AtomicU64,
}

impl HistogramFn for Buckets {
    fn record(&self, sample: f64) {
        if let Some(count) = self.counts.get(BOUNDS.partition_point(|bound| *bound < sample)) {
            count.fetch_add(1, Relaxed);
        }
        GaugeFn::increment(&self.sum, sample);
    }
}

/// Returns the labels in braces, with the upper bound of a bucket last.
fn labels(key: &Key, bound: Option<&str>) -> String {
    let escape = |value: &str| value.replace('\\', r"\\").replace('"', r#"\""#).replace('\n', r"\n");
    let pairs = key.labels().map(|label| (label.key(), label.value())).chain(bound.map(|bound| ("le", bound)));
    let pairs: Vec<_> = pairs.map(|(name, value)| format!("{name}=\"{}\"", escape(value))).collect();
    if pairs.is_empty() { String::new() } else { format!("{{{}}}", pairs.join(",")) }
}

#[cfg(test)]
mod tests {
    use metrics::{counter, gauge, histogram};

    use super::*;

    fn render(record: impl FnOnce()) -> String {
        let registry = Registry(Mutex::default());
        metrics::with_local_recorder(&registry, record);
        registry.render()
    }

    #[test]
    fn all_roles_of_a_process_share_their_metrics() {
        install();
        counter!("symphony_test_total").increment(2);
        assert!(install().render().contains("symphony_test_total 2"));
    }

    #[test]
    fn series_are_grouped_by_name_and_labels_are_escaped() {
        let text = render(|| {
            counter!("a_total", "site" => "x\"\\\n").increment(1);
            gauge!("b").set(-0.5);
            counter!("a_total", "site" => "y").increment(2);
            counter!("a_total", "site" => "y").increment(3);
        });
        let escaped = r#"a_total{site="x\"\\\n"} 1"#;
        let expected = ["# TYPE a_total counter", escaped, r#"a_total{site="y"} 5"#, "# TYPE b gauge", "b -0.5"];
        assert_eq!(text.lines().collect::<Vec<_>>(), expected);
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

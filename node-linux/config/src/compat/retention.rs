//! Which limits of `[retention]` apply to which data.

use crate::{Loaded, Retention};

/// The limits of `[retention]`, and those of them that an operator has set.
///
/// Release 0.0 deleted nothing, and an upgrade must not change that. So data from before the start of retention are
/// exempt from default limits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RetentionPolicy {
    all: Retention,
    set: Retention,
}

impl RetentionPolicy {
    /// Returns the policy of a loaded configuration.
    pub fn new(loaded: &Loaded) -> Self {
        Self::with(loaded.config.retention.clone(), |key, _| loaded.is_set("retention", key))
    }

    /// `is_set` gets the key of each limit, and whether the limit differs from its default.
    fn with(all: Retention, is_set: impl Fn(&str, bool) -> bool) -> Self {
        let default = Retention::default();
        let set = Retention {
            ftp: all.ftp.filter(|_| is_set("ftp", all.ftp != default.ftp)),
            files: all.files.filter(|_| is_set("files", all.files != default.files)),
            files_size: all.files_size.filter(|_| is_set("files_size", all.files_size != default.files_size)),
            history: all.history.filter(|_| is_set("history", all.history != default.history)),
            dead: all.dead.filter(|_| is_set("dead", all.dead != default.dead)),
        };
        Self { all, set }
    }

    /// Returns the limits for data written at `at_ms`. `start_ms` is the start of retention, if any data are older.
    pub fn at(&self, at_ms: i64, start_ms: Option<i64>) -> &Retention {
        if start_ms.is_some_and(|start_ms| at_ms < start_ms) { &self.set } else { &self.all }
    }

    /// Returns each set of limits with the time of the oldest data that it applies to.
    pub fn periods(&self, start_ms: Option<i64>) -> impl Iterator<Item = (&Retention, i64)> {
        [i64::MIN].into_iter().chain(start_ms).map(move |since_ms| (self.at(since_ms, start_ms), since_ms))
    }
}

/// For settings whose origin is not known: a limit counts as set if it differs from its default.
impl From<Retention> for RetentionPolicy {
    fn from(all: Retention) -> Self {
        Self::with(all, |_, differs| differs)
    }
}

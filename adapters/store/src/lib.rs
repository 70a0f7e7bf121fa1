//! Symphony's tables, in PostgreSQL or SQLite. Each subject adds its methods to [`Store`].
//!
//! A write carries the fencing token of its leader. The database checks the token in the same transaction, so a leader
//! that has been replaced cannot write: the call returns [`DatabaseError::Fenced`], and has changed nothing. Every call
//! may return [`DatabaseError::Unavailable`].
//!
//! What counts as a change, which alert it raises and whether a list is held are functions of `symphony-model`.
//! The store reads their inputs, and writes their results. It makes a few decisions itself, between its statements:
//!
//! - `fence::ownership`: which cluster the database belongs to.
//! - `alerts::raised`: which of several alerts about one change are kept or merged.
//! - `alerts::bundle`: how many alerts share a mail.
//! - `lists::queue`: which list is read next.
//! - `lists::resumption`: which items come back with a feed that is added again.
//!
//! An item passes these files on its way to a mail:
//!
//! | step | files |
//! |---|---|
//! | check the token | `write` |
//! | store the item | `items::messages`, `items::inbox`, `items::update`, `items::row` |
//! | store its alerts | `alerts::raised` |
//! | end their wait | `deferred` |
//! | bundle them | `alerts::bundle`, `alerts::told`, `mails::outbox` |
//! | hand out the mail | `mails::claims` |
//!
//! An application joins these transactions as an [`Extension`]. The public modules are those that it needs for its own tables.
//!
//! A statement is a constant in PostgreSQL's SQL, and `dialect` has all that SQLite spells differently. `search` and
//! `transfer` compose their statements, and a few others vary a phrase. `log.filter = "sqlx::query=debug"` shows each as an escaped
//! string, without the values of its parameters.
//!
//! A module uses only those above it, except that some call `erasure::barriers` and `search::segments`.
//!
//! This crate promises nothing to other programs.

mod confirmed;

mod dialect;

mod heavy;

/// Runs statements: their parameters, their rows, and pages of rows.
pub mod query {
    pub mod cursor;
    pub(crate) mod large_rows;
    pub mod row;
    pub mod session;
    pub(crate) mod sweep;
    pub mod value;
}

mod extension;

mod store;

pub mod write;

/// The migrations: runs them when the store is opened, and tries them for `config check --connect`.
mod schema {
    pub(crate) mod check;
    pub(crate) mod migrations;
    mod open;
    pub(crate) mod plan;
    mod requirements;
}

pub mod preferences;

/// The outbox of mails, webhooks and messages to services.
pub mod mails {
    pub(crate) mod channels;
    mod claims;
    pub mod outbox;
    mod settled;
    pub(crate) mod stuck;
}

/// Who may write, and the proof that writes work.
mod fence {
    pub(crate) mod admission;
    mod eviction;
    pub(crate) mod ownership;
    pub(crate) mod promotion;
    mod pulse;
}

/// The history of items.
pub mod changes {
    pub mod history;
    mod merge;
    mod packed;
    pub(crate) mod scan;
    mod stream;
    pub(crate) mod table;
    mod timeline;
}

/// Sites, feeds and rules.
mod definitions {
    pub(crate) mod edit;
    pub(crate) mod latest;
    pub(crate) mod names;
    pub(crate) mod rows;
}

/// The runs of each site, and the summaries of their changes.
pub mod sites {
    pub mod health;
    pub(crate) mod listed;
    mod overview;
    pub mod runs;
    pub(crate) mod summary;
}

/// Alerts on their way into the outbox.
pub mod alerts {
    pub(crate) mod bundle;
    pub mod raised;
    pub(crate) mod silence;
    pub mod told;
    pub(crate) mod watches;
}

/// Writes items, and remembers their messages.
pub mod items {
    pub(crate) mod batch;
    mod former_amounts;
    mod inbox;
    mod late;
    mod lost_messages;
    pub(crate) mod messages;
    mod misread;
    pub mod present;
    mod removal;
    mod retirement;
    mod row;
    mod row_locks;
    mod trace;
    pub(crate) mod trial;
    pub mod update;
}

/// Reads items: one by its id, or lists by search, filter and order.
mod search {
    mod falls;
    mod filter;
    mod items;
    pub(crate) mod list;
    mod lookup;
    pub(crate) mod order;
    mod postings;
    pub(crate) mod row;
    pub(crate) mod scan;
    pub(crate) mod segments;
}

/// The notices about problems: their begin, their end and their withdrawal.
pub mod notices {
    mod fraction_limits;
    pub mod lifecycle;
    pub(crate) mod muted_limits;
    pub mod receivers;
}

/// Files from the FTP server.
mod files {
    pub(crate) mod content;
    pub(crate) mod dead;
    pub(crate) mod digest;
    mod ledger;
    mod list;
    pub(crate) mod places;
}

/// The files of feeds, whose rows become items.
mod lists {
    pub(crate) mod findings;
    pub(crate) mod last;
    pub(crate) mod links;
    pub(crate) mod queue;
    pub(crate) mod removed_feed;
    mod resumption;
    pub(crate) mod steps;
    mod versions;
}

/// What scrapers ask for: when each site is due, and what its run compares with.
mod work {
    mod baseline;
    mod routine;
    pub(crate) mod schedule;
}

mod clock;

mod credentials;

mod dead_letters;

pub mod deferred;

/// Erases an item, a source or a file, and keeps it from coming back.
mod erasure {
    pub(crate) mod barriers;
    mod files;
    mod items;
    pub(crate) mod job;
    mod letters;
    mod mails;
    mod remains;
}

mod retention;
mod rollback;
mod run_messages;

mod status;

/// Backups, and the move from SQLite to PostgreSQL.
mod transfer {
    pub(crate) mod backup;
    mod checksum;
    pub(crate) mod copy;
    mod indexes;
}

pub use symphony_adapters::sql::{DatabaseError, Lock};

pub use self::{
    alerts::{bundle::Bundle, silence::Sender},
    changes::{
        scan::{ChangeScan, RawChange},
        table::HistoryScan,
    },
    confirmed::ChangeMark,
    credentials::{CredentialKind, ProgramToken},
    dead_letters::{LetterFilter, LetterReason, NewLetter, StoredLetter},
    deferred::Deferred,
    definitions::latest::{DefinitionHead, Revised},
    erasure::job::{ErasureJob, IsList},
    extension::{Extension, ItemCodes, NoExtension},
    fence::{
        admission::{Owner, OwnerCheck},
        ownership::{Identity, Ownership},
        promotion::SERVE_LOCK,
    },
    files::dead::cut_reason,
    heavy::{HeavyPermit, with_heavy_permit},
    items::{batch::MessageBatch, messages::Attempt, trial::TrialScope},
    lists::{
        links::FailingLink,
        queue::{FetchedFile, NextList},
        steps::ListStep,
    },
    mails::{
        channels::{MAIL_SERVER, ReceiverSettings},
        stuck::StuckNotices,
    },
    rollback::Rollback,
    run_messages::{ManagedResult, RunReport},
    schema::check::check,
    search::{scan::ItemScan, segments::SearchIndexer},
    sites::summary::RunSummary,
    status::DeadCounts,
    store::Store,
    transfer::{
        backup::{BackupInfo, RestoreTarget, backup, backup_has_items, prepare_restore},
        copy::copy,
    },
};

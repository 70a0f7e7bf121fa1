//! Symphony's tables, in PostgreSQL or SQLite. Each subject adds its methods to [`Store`].
//!
//! A write carries the fencing token of its leader. The database checks the token in the same transaction, so a leader
//! that has been replaced cannot write: the call returns [`DatabaseError::Fenced`], and has changed nothing. Every call
//! may return [`DatabaseError::Unavailable`].
//!
//! What counts as a change, which alert it raises and whether a list is held are functions of `symphony-model` and
//! `symphony-prices`. The store reads their inputs, and writes their results. It makes a few decisions itself, between its statements:
//!
//! - `fence::ownership`: which cluster the database belongs to.
//! - `alerts::raised`, `prices::watchlist::after_check`: which of several alerts about one change are kept or merged.
//! - `alerts::bundle`: how many alerts share a mail.
//! - `lists::queue`: which list is read next.
//! - `lists::resumption`: which items come back with a feed that is added again.
//!
//! An item passes these files on its way to a mail. Only offers, lists and tracked products need those in the last column.
//!
//! | step | files | below `prices` |
//! |---|---|---|
//! | check the token | `write` | |
//! | store the item | `items::messages`, `items::inbox`, `items::update`, `items::row` | `products::matching`, `lists::steps` |
//! | store its alerts | `alerts::raised` | `offers`, `watchlist::after_check` |
//! | end their wait | `deferred` | `watchlist::rounds` |
//! | bundle them | `alerts::bundle`, `alerts::told`, `mails::outbox` | |
//! | hand out the mail | `mails::claims` | |
//!
//! A statement is a constant in PostgreSQL's SQL, and `dialect` has all that SQLite spells differently. `search` and
//! `transfer` compose their statements, and a few others vary a phrase. `log.filter = "sqlx::query=debug"` shows each as an escaped
//! string, without the values of its parameters.
//!
//! A module uses only those above it, except that some call `prices`, `erasure::barriers` and `search::segments`.
//!
//! This crate promises nothing to other programs.

mod confirmed;

mod dialect;

mod heavy;

/// Runs statements: their parameters, their rows, and pages of rows.
mod query {
    pub(crate) mod cursor;
    pub(crate) mod large_rows;
    pub(crate) mod row;
    pub(crate) mod session;
    pub(crate) mod sweep;
    pub(crate) mod value;
}

mod store;

mod write;

/// The migrations: runs them when the store is opened, and tries them for `config check --connect`.
mod schema {
    pub(crate) mod check;
    pub(crate) mod migrations;
    mod open;
    pub(crate) mod plan;
    mod requirements;
}

mod preferences;

/// The outbox of mails, webhooks and messages to services.
mod mails {
    pub(crate) mod channels;
    mod claims;
    pub(crate) mod outbox;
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
mod changes {
    pub(crate) mod history;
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
mod sites {
    pub(crate) mod health;
    pub(crate) mod listed;
    mod overview;
    pub(crate) mod runs;
    pub(crate) mod summary;
}

/// Alerts on their way into the outbox.
mod alerts {
    pub(crate) mod bundle;
    pub(crate) mod raised;
    pub(crate) mod silence;
    mod told;
}

/// Writes items, and remembers their messages.
mod items {
    pub(crate) mod batch;
    mod inbox;
    mod late;
    mod lost_messages;
    pub(crate) mod messages;
    mod misread;
    pub(crate) mod present;
    mod removal;
    mod retirement;
    mod row;
    mod row_locks;
    mod trace;
    pub(crate) mod trial;
    pub(crate) mod update;
}

/// Reads items: one by its id, or lists by search, filter and order.
mod search {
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
mod notices {
    mod fraction_limits;
    pub(crate) mod lifecycle;
    pub(crate) mod muted_limits;
    pub(crate) mod receivers;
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

/// What only the price tracker needs.
mod prices {
    mod falls;
    mod former_prices;
    pub(crate) mod offers;
    pub(crate) mod watches;

    /// The items of several sites that are one product, and the shops behind them.
    pub(crate) mod products {
        mod comparison;
        pub(crate) mod matches;
        pub(crate) mod matching;
        pub(crate) mod sources;
    }

    /// Tracked products.
    pub(crate) mod watchlist {
        pub(crate) mod after_check;
        mod check;
        pub(crate) mod edit;
        mod health;
        pub(crate) mod list;
        mod overdue;
        mod pictures;
        mod rounds;
        mod row;
        pub(crate) mod run;
        pub(crate) mod same_product;
        pub(crate) mod tracked;
        mod unsent;
    }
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

mod deferred;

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
    prices::{
        products::matches::MatchChoice,
        watchlist::{
            edit::ProductEdit,
            list::{ProductLabel, ProductSet, ProductTexts},
            run::{ProductRun, Products},
        },
    },
    rollback::Rollback,
    run_messages::RunReport,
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

//! The tasks that every web node runs, whether it leads or not.

pub(crate) mod config_sync;
pub(crate) mod database_health;
pub(crate) mod faults;
pub(crate) mod general_settings;
pub(crate) mod handover;
pub(crate) mod row_counts;
pub(crate) mod shared_database;
pub(crate) mod watchdog;

//! The decisions that the drivers share. `driver` and `world` run them in virtual time; each other file has one subject.

mod addresses;
mod backoff;
mod deferral;
mod driver;
mod expected_call;
mod handover;
mod large_cluster;
mod member_changes;
mod redundancy;
mod replacements;
mod retirement;
mod shared_value;
mod silence;
mod step_down;
mod watchdog;
mod work_deadline;
mod world;

//! Symphony's adapters to the outside world, one module for each protocol.
//!
//! # An election in your program
//!
//! Each protocol is a feature, and all are on by default. A program that only needs a leader switches the others off. `URL`
//! is the address of the repository:
//!
//! ```toml
//! symphony-adapters = { git = "URL", default-features = false, features = ["udp"] }
//! ```
//!
//! Then exactly one of three processes of this program works, and the work moves if it fails:
//!
#![cfg_attr(all(doc, feature = "udp"), doc = concat!("```no_run\n", include_str!("../examples/leader.rs"), "```"))]
//!
//! Five modules are for your programs: `driver`, `keys`, `lease`, `store` and `udp`. What `docs/library.md` in the repository
//! shows of them keeps working. The other modules serve the program `symphony`, and may change in any release.
//!
//! # Modules
//!
//! A protocol knows no other one, and no item or alert. The roles in `node-linux` connect them.
//!
//! | modules | contents |
//! |---|---|
//! | `driver`, `udp`, `dual_stack`, `store`, `keys`, `lease` | run a node of the election: thread, socket, files, lease |
//! | `interface`, `address_lifetime` | addresses with a lifetime, through Linux's netlink; their announcement by ARP and neighbour discovery |
//! | `sql` | connections to PostgreSQL and SQLite: libpq's URLs, the search for the primary, TLS, poolers |
//! | `broker` | the queue: RabbitMQ, or a table in SQLite |
//! | `http` | server, requests, token, health, metrics, proxy |
//! | `ftp`, `ftp_server`, `oauth`, `smtp`, `tls` | one protocol each |
//! | `finding`, and `check` in each protocol | the trial of a server for `config check --connect` |
//! | `file`, `text`, `secret`, `host`, `causes` | for all roles: replace a file, decode text, make a secret, tell a loopback host, list an error's causes |

#[cfg(feature = "netlink")]
pub mod address_lifetime;
pub mod backoff;
#[cfg(any(feature = "amqp", feature = "sql"))]
pub mod broker;
pub mod causes;
pub mod descriptors;
pub mod direction;
#[cfg(feature = "udp")]
pub mod driver;
pub mod dual_stack;
#[cfg(any(feature = "http", feature = "smtp"))]
mod echo;
pub mod file;
pub mod finding;
pub mod free_pages;
#[cfg(feature = "ftp")]
pub mod ftp;
#[cfg(feature = "ftp")]
pub mod ftp_server;
pub mod host;
#[cfg(feature = "http")]
pub mod http;
#[cfg(all(feature = "netlink", not(target_os = "macos")))]
pub mod interface;
#[cfg(feature = "udp")]
pub mod keys;
pub mod lease;
#[cfg(feature = "http")]
mod metric_help;
#[cfg(feature = "http")]
pub mod oauth;
pub mod secret;
#[cfg(feature = "smtp")]
pub mod smtp;
#[cfg(feature = "sql")]
pub mod sql;
#[cfg(feature = "udp")]
pub mod store;
pub mod task;
pub mod text;
#[cfg(feature = "tls")]
pub mod tls;
#[cfg(feature = "udp")]
pub mod udp;
pub mod unix_time;

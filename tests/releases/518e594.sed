# Takes the third-party crates and features that today's workspace lacks out of the private parts of this release, so
# that rustdoc can read its public items. Rustdoc does not look into functions.
/^use libunftp::{$/,/^};/d
/^use \(unftp_sbe_fs\|metrics_exporter_prometheus\|texting_robots\)::/d
/^mod account;$/,/^mod ports;$/d
s/^use self::{account::Account, .*/type Account = (); type Folder = (); type PassivePorts = ();/
s/(PrometheusHandle)\|(Robot)\|(#\[from\] ParseError)/(())/
s/sqlx::migrate!(.*)/todo!()/
s/\(sqlx::FromRow\|PoolConfig\|RustlsConnector\|EnvFilter\|filter::ParseError\), //g
s/, \(sqlx::FromRow\|PoolConfig\|RustlsConnector\)\([,})]\)/\2/
/^use tracing_subscriber::EnvFilter;/d
/^#\[derive(sqlx::FromRow)\]/d
# Today's tests build embassy-time with another tick rate.
/assert!(TICK_HZ.is_multiple_of/d

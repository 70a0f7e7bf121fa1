//! Opening a database: reads the URL, runs the migrations and makes the pool of connections.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use sqlx::{
    AnyConnection, AssertSqlSafe, Connection,
    any::{AnyConnectOptions, AnyPoolOptions},
    migrate::Migrate as _,
};
use tokio::time::{Instant, sleep, timeout};
use url::Url;

use super::{
    Database, DatabaseError,
    dialect::{Dialect, POSTGRES, SQLITE},
    error,
    migrations::{self, Embedded},
};

/// Longest wait for a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Longest wait for the migrations, including those that other nodes run at the same time.
const MIGRATE_TIMEOUT: Duration = Duration::from_secs(120);

/// Pause between two attempts to open a SQLite file that another connection is creating.
const BUSY_PAUSE: Duration = Duration::from_millis(20);

/// Most connections to PostgreSQL. Three web nodes stay far below the server's default limit of 100.
const CONNECTIONS_MAX_POSTGRES: u32 = 10;

/// Most connections to SQLite. One writes while the others read.
const CONNECTIONS_MAX_SQLITE: u32 = 4;

pub(super) async fn open(url: &str, ca: Option<&Path>) -> Result<Database, DatabaseError> {
    sqlx::any::install_default_drivers();
    // SQLite's errors do not name the file.
    let file = url.strip_prefix("sqlite:");
    let (dialect, migrations, connections_max, url) = if let Some(path) = file {
        (&SQLITE, migrations::SQLITE, CONNECTIONS_MAX_SQLITE, sqlite_url(path).await?)
    } else if url.starts_with("postgres://") || url.starts_with("postgresql://") {
        (&POSTGRES, migrations::POSTGRES, CONNECTIONS_MAX_POSTGRES, postgres_url(url, ca)?)
    } else {
        return Err(DatabaseError::Invalid("the URL must start with sqlite: or postgres://".into()));
    };
    let options: AnyConnectOptions = url.parse().map_err(|error| error::on_open(&error))?;

    let connection = connect(&options, dialect).await.map_err(|error| error.with_file(file))?;
    match timeout(MIGRATE_TIMEOUT, migrate(connection, dialect, migrations)).await {
        Ok(result) => result.map_err(|error| error.with_file(file))?,
        Err(_) => {
            return Err(DatabaseError::Unavailable(format!(
                "the migrations did not finish within {MIGRATE_TIMEOUT:?}"
            )));
        }
    }

    let pool = AnyPoolOptions::new()
        .max_connections(connections_max)
        .acquire_timeout(CONNECT_TIMEOUT)
        .after_connect(move |connection, _| {
            Box::pin(async move {
                sqlx::raw_sql(AssertSqlSafe(dialect.connection_setup)).execute(connection).await?;
                Ok(())
            })
        })
        .connect_lazy_with(options);
    Ok(Database { pool, dialect, cluster: String::new(), origin: 0 })
}

/// Opens the first connection outside the pool. Its error tells an invalid URL from a server that does not answer. The
/// pool would only report a timeout.
async fn connect(options: &AnyConnectOptions, dialect: &Dialect) -> Result<AnyConnection, DatabaseError> {
    let deadline = Instant::now() + CONNECT_TIMEOUT;
    let attempt = async || {
        let mut connection = AnyConnection::connect_with(options).await?;
        sqlx::raw_sql(AssertSqlSafe(dialect.connection_setup)).execute(&mut connection).await?;
        Ok(connection)
    };
    loop {
        let error = match tokio::time::timeout_at(deadline, attempt()).await {
            Ok(Ok(connection)) => return Ok(connection),
            Ok(Err(error)) => error::on_open(&error),
            Err(_) => return Err(DatabaseError::Unavailable(format!("no connection within {CONNECT_TIMEOUT:?}"))),
        };
        // SQLite ignores its busy timeout while another connection changes the journal mode.
        let busy = matches!(error, DatabaseError::Unavailable(_)) && std::ptr::eq(dialect, &SQLITE);
        if !busy || Instant::now() + BUSY_PAUSE > deadline {
            return Err(error);
        }
        sleep(BUSY_PAUSE).await;
    }
}

/// Runs the migrations in one transaction, so that a failure leaves a database that the earlier release can open. Only
/// one process does so at a time: on PostgreSQL by sqlx's advisory lock, on SQLite by the transaction.
async fn migrate(
    mut connection: AnyConnection,
    dialect: &Dialect,
    migrations: &[Embedded],
) -> Result<(), DatabaseError> {
    let (on_open, on_migrate) = (|error| error::on_open(&error), |error| error::on_migrate(&error));
    sqlx::raw_sql(AssertSqlSafe(dialect.migration_setup)).execute(&mut connection).await.map_err(on_open)?;
    // The lock ends with the connection.
    connection.lock().await.map_err(on_migrate)?;
    let mut transaction = connection.begin_with(dialect.begin).await.map_err(on_open)?;
    migrations::run(migrations, dialect, &mut transaction).await.map_err(on_migrate)?;
    transaction.commit().await.map_err(on_open)?;
    if let Err(error) = connection.close().await {
        tracing::debug!(%error, "cannot close the connection of the migrations");
    }
    Ok(())
}

/// Adds the file of the trusted certificate authorities to a URL that names none.
fn postgres_url(url: &str, ca: Option<&Path>) -> Result<String, DatabaseError> {
    const NAMES: [&str; 3] = ["sslrootcert", "ssl-root-cert", "ssl-ca"];
    let Some(ca) = ca else { return Ok(url.to_owned()) };
    let mut url = Url::parse(url).map_err(|error| DatabaseError::Invalid(format!("URL: {error}")))?;
    if !url.query_pairs().any(|(name, _)| NAMES.contains(&&*name)) {
        let ca = ca.to_str().ok_or_else(|| DatabaseError::Invalid("the path of tls.ca is not UTF-8".into()))?;
        url.query_pairs_mut().append_pair("sslrootcert", ca);
    }
    Ok(url.into())
}

/// Creates the folder of a SQLite file, and returns a URL with the percent-encoded path.
async fn sqlite_url(path: &str) -> Result<String, DatabaseError> {
    let path = Path::new(path.strip_prefix("//").unwrap_or(path));
    let (Some(name), Some(folder)) = (path.file_name().and_then(|name| name.to_str()), path.parent()) else {
        return Err(DatabaseError::Invalid("sqlite: must be followed by the path of a file".into()));
    };
    if name.starts_with(':') || name.contains('?') {
        return Err(DatabaseError::Invalid(
            "sqlite: must be followed by the path of a file, without parameters".into(),
        ));
    }
    let path = match absolute(folder).await {
        Ok(folder) => folder.join(name),
        Err(error) => {
            let text = format!("folder {}: {error}", folder.display());
            return Err(match error.kind() {
                std::io::ErrorKind::StorageFull => DatabaseError::Unavailable(text),
                _ => DatabaseError::Invalid(text),
            });
        }
    };
    Ok(format!("sqlite:{}?mode=rwc", percent_encoded(&path.to_string_lossy())))
}

async fn absolute(folder: &Path) -> std::io::Result<PathBuf> {
    let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    tokio::fs::create_dir_all(folder).await?;
    tokio::fs::canonicalize(folder).await
}

fn percent_encoded(path: &str) -> String {
    use std::fmt::Write as _;
    let mut out = String::with_capacity(path.len());
    for byte in path.bytes() {
        if byte.is_ascii_alphanumeric() || b"/-_.".contains(&byte) {
            out.push(char::from(byte));
        } else {
            // Writing to a string cannot fail.
            let _ = write!(out, "%{byte:02X}");
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    #[tokio::test]
    async fn special_characters_in_a_path_are_kept() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("a b/ü%20#1/symphony.db");
        let database = open(&format!("sqlite:{}", path.display()), None).await.unwrap();
        database.ping().await.unwrap();
        assert!(path.is_file());
        database.close().await;
    }

    #[tokio::test]
    async fn an_unusable_url_is_invalid_and_a_missing_server_is_unavailable() {
        for url in
            ["", "mysql://localhost/x", "sqlite:", "sqlite::memory:", "sqlite:/", "postgres://[oops", "sqlite:a?b=c"]
        {
            assert!(matches!(open(url, None).await, Err(DatabaseError::Invalid(_))), "{url}");
        }
        let start = Instant::now();
        // Nobody listens on this port.
        let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        let error = open(&format!("postgres://user:hunter2@127.0.0.1:{port}/x"), None).await.unwrap_err();
        assert!(matches!(error, DatabaseError::Unavailable(_)), "{error}");
        assert!(!format!("{error} {error:?}").contains("hunter2"));
        assert!(start.elapsed() < Duration::from_secs(20));
    }

    #[test]
    fn a_url_without_certificate_authorities_gets_ours() {
        let ca = Some(Path::new("/etc/a b.pem"));
        let url = |url: &str| postgres_url(url, ca).unwrap();
        assert_eq!(
            url("postgres://u:p%40@h/d?sslmode=verify-full"),
            "postgres://u:p%40@h/d?sslmode=verify-full&sslrootcert=%2Fetc%2Fa+b.pem"
        );
        assert_eq!(url("postgres://h/d?sslrootcert=/own.pem"), "postgres://h/d?sslrootcert=/own.pem");
        assert_eq!(postgres_url("postgres://h/d", None).unwrap(), "postgres://h/d");
    }

    #[tokio::test]
    async fn a_server_that_never_answers_is_unavailable_within_seconds() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let start = Instant::now();
        let error = open(&format!("postgres://{}/x", listener.local_addr().unwrap()), None).await.unwrap_err();
        assert!(matches!(error, DatabaseError::Unavailable(_)), "{error}");
        assert!(start.elapsed() < Duration::from_secs(20));
    }

    #[tokio::test]
    async fn a_file_that_is_no_database_is_invalid() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("notes.txt");
        std::fs::write(&path, "dear diary, ".repeat(1000)).unwrap();
        let error = open(&format!("sqlite:{}", path.display()), None).await.unwrap_err();
        assert!(matches!(error, DatabaseError::Invalid(_)), "{error}");
        assert!(std::fs::read_to_string(path).unwrap().starts_with("dear diary"));
    }

    #[tokio::test]
    async fn the_debug_output_shows_nothing_of_the_url() {
        let folder = tempfile::tempdir().unwrap();
        let database = open(&format!("sqlite:{}", folder.path().join("s.db").display()), None).await.unwrap();
        assert_eq!(format!("{database:?}"), "Database { .. }");
    }
}

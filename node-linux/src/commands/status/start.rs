//! The status of web nodes that have not started yet, because they wait for the database.

use futures_util::future::join_all;
use symphony_client::WebClient;
use symphony_config::Config;
use symphony_faults::{DATABASE, stages::DATABASE_ADVICE};

use super::causes::Causes;
use crate::{commands::manager::RequestError, data_folder::running::Running, output::one_line};

/// Returns the error of each node that waits for the database, and the remedy. Returns none if no node does.
pub(super) async fn missing_database(urls: &[String], config: &Config) -> Result<Option<String>, RequestError> {
    let tls = config.tls.client()?;
    let ask = async |url: &String| {
        let client = WebClient::new(&tls, Running::bearer_for(url, Running::find(config), config)).ok()?;
        client.health_with_token(url).await.ok()?.error_of(DATABASE)
    };
    let answers = join_all(urls.iter().map(ask)).await;

    let mut causes = Causes::default();
    let mut errors = String::new();
    for (url, error) in urls.iter().zip(answers) {
        let Some(error) = error else { continue };
        errors += &format!(
            "  {url}: {}
",
            one_line(&causes.once(&error, format!("as for {url}")))
        );
    }

    let text = format!("no node is ready; these wait for the database:\n{errors}{DATABASE_ADVICE}");
    Ok((!errors.is_empty()).then_some(text))
}

//! `symphony health`: checks whether a role is ready, for the health check of a container.

use std::{net::SocketAddr, process::ExitCode, time::Duration};

use clap::{Args, ValueEnum as _};
use reqwest::header::AUTHORIZATION;
use rustls::ClientConfig;
use symphony_config::{Config, Role, Sources};
use symphony_protocols::{
    http::Bearer,
    tls::{self, Tls, TlsError},
};
use thiserror::Error;
use tokio::runtime;
use url::Url;

use crate::{data_folder::running::Running, options::Options, output};

/// Most bytes of an answer that are shown.
const RESPONSE_SIZE_MAX: usize = 4096;

#[derive(Debug, Error)]
enum HealthError {
    #[error("the role dev has no address of its own: give a URL")]
    NoAddress,
    #[error("no answer: {0}")]
    NoAnswer(String),
    #[error("not ready: {status}\n{body}")]
    NotReady { status: reqwest::StatusCode, body: String },
    #[error("{0}")]
    System(#[from] std::io::Error),
    #[error("[tls]: {0}")]
    Tls(#[from] TlsError),
}

#[derive(Debug, Args)]
pub(crate) struct HealthOptions {
    #[command(flatten)]
    pub(crate) options: Options,
    /// Role on this machine, or URL; without a path, /readyz is requested
    #[arg(value_name = "ROLE|URL", value_parser = parse_target)]
    target: HealthTarget,
    /// Longest wait for the response
    #[arg(long, value_name = "DURATION", default_value = "3s", value_parser = humantime::parse_duration)]
    timeout: Duration,
}

#[derive(Clone, Debug)]
pub(crate) enum HealthTarget {
    Role(Role),
    Url(Url),
    /// `HOST:PORT`, perhaps with a path.
    Address(String),
}

pub(crate) fn run(options: &HealthOptions, sources: &Sources) -> ExitCode {
    let config = match sources.load() {
        Ok(loaded) => loaded.config,
        Err(error) => return output::refuse(&error),
    };
    let url = match &options.target {
        HealthTarget::Url(url) => Ok(readiness_url(url)),
        HealthTarget::Address(address) => {
            Url::parse(&format!("{}://{address}", super::server_url::usual_scheme(&config)))
                .map(|url| readiness_url(&url))
                .map_err(|error| HealthError::NoAnswer(error.to_string()))
        }
        HealthTarget::Role(role) => address(&config, *role)
            .map(|address| format!("{}/readyz", config.local_url(address)))
            .ok_or(HealthError::NoAddress),
    };
    let bearer = bearer_for(&options.target, &config);
    let result = url.and_then(|url| {
        let tls = config.tls.client()?;
        let runtime = runtime::Builder::new_current_thread().enable_all().build()?;
        runtime.block_on(ask(&url, bearer, options, &tls)).map(|()| url)
    });
    match result {
        Ok(url) => output::print(&format!("ready: {url}\n")),
        Err(error) => {
            output::complain(error);
            ExitCode::FAILURE
        }
    }
}

/// Returns the token for the roles that show some errors only with it. A URL may name any server, and gets none.
fn bearer_for(target: &HealthTarget, config: &Config) -> Option<Bearer> {
    let HealthTarget::Role(role @ (Role::Web | Role::Manager)) = target else { return None };
    Running::bearer_for(&config.local_url(address(config, *role)?), Running::find(config), config)
}

async fn ask(url: &str, bearer: Option<Bearer>, options: &HealthOptions, tls: &Tls) -> Result<(), HealthError> {
    let no_answer = |error: reqwest::Error| HealthError::NoAnswer(tls::describe(&error));
    let client = reqwest::Client::builder()
        .timeout(options.timeout)
        .no_proxy()
        .tls_backend_preconfigured(ClientConfig::clone(&tls.client()))
        .redirect(reqwest::redirect::Policy::none())
        .build()
        .map_err(no_answer)?;
    let headers = bearer.iter().map(|bearer| (AUTHORIZATION, bearer.header())).collect();
    let mut response = client.get(url).headers(headers).send().await.map_err(no_answer)?;
    let status = response.status();
    if status.is_success() {
        return Ok(());
    }
    let mut body = Vec::new();
    while body.len() < RESPONSE_SIZE_MAX {
        // The status is enough, so an incomplete body is shown as it is.
        let Ok(Some(chunk)) = response.chunk().await else { break };
        body.extend_from_slice(&chunk);
    }
    body.truncate(RESPONSE_SIZE_MAX);
    Err(HealthError::NotReady { status, body: String::from_utf8_lossy(&body).into_owned() })
}

/// Adds `/readyz` to a URL without a path.
fn readiness_url(url: &Url) -> String {
    let mut url = url.clone();
    if url.path() == "/" {
        url.set_path("/readyz");
    }
    url.into()
}

/// Returns the address of a role's health endpoints.
fn address(config: &Config, role: Role) -> Option<SocketAddr> {
    match role {
        Role::Web => Some(config.web.listen),
        Role::Manager => Some(config.manager.listen),
        Role::Scraper => Some(config.scraper.operations),
        Role::Shop => Some(config.shop.listen),
        Role::Ftp => Some(config.ftp_server.operations),
        Role::Node => Some(config.node.operations),
        Role::Dev => None,
    }
}

fn parse_target(text: &str) -> Result<HealthTarget, String> {
    if let Ok(role) = Role::from_str(if text == "serve" { "web" } else { text }, false) {
        return Ok(HealthTarget::Role(role));
    }
    match Url::parse(text) {
        Ok(url) if matches!(url.scheme(), "http" | "https") => Ok(HealthTarget::Url(url)),
        _ if symphony_config::host_and_port(text.split('/').next().unwrap_or(text)).is_ok() => {
            Ok(HealthTarget::Address(text.to_owned()))
        }
        _ => Err("expected a role, HOST:PORT, http://… or https://…".into()),
    }
}

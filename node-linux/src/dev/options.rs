//! Options of `dev`.

use std::path::PathBuf;

use clap::{Args, ValueEnum};
use url::Url;

use crate::{data_folder, first_port::FirstPort, options::Options};

#[derive(Debug, Args)]
pub(crate) struct DevOptions {
    #[command(flatten)]
    pub(crate) options: Options,
    /// Addresses of products or shops to track, instead of the configured sites or the demonstration shop
    #[arg(value_name = "URL", value_parser = symphony_config::page_url)]
    pub(crate) addresses: Vec<Url>,
    /// Folder of all data
    #[arg(long, value_name = "DIR", default_value = data_folder::DEFAULT)]
    pub(crate) data: PathBuf,
    #[command(flatten)]
    pub(crate) first_port: FirstPort,
    /// Stop after one full pass; exit code 0, or 1 if a site was not read in full or something did not arrive
    #[arg(long)]
    pub(crate) once: bool,
    /// Print the figures as JSON
    #[arg(long, requires = "once")]
    pub(crate) json: bool,
    /// Use these servers of the configuration instead of files in the data folder
    #[arg(long = "use", value_name = "SERVER", value_delimiter = ',')]
    pub(crate) servers: Vec<OwnServer>,
}

/// A configured server that `dev` uses on request. By default, it touches none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum OwnServer {
    /// mail.url
    Mail,
    /// database.url
    Database,
}

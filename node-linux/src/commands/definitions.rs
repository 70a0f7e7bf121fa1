//! `symphony site`, `symphony feed` and `symphony rule`.

mod change;
mod keys;
mod remote;
mod text;

use std::{path::PathBuf, process::ExitCode};

use clap::{Args, Subcommand};
use symphony_client::DefinitionAction;
use symphony_config::{Setting, Sources, definition::is_of_section};
use symphony_model::definition::{DefinitionView, Kind};

use self::remote::DefinitionClient;
pub(super) use self::remote::stored;
use super::{
    manager::{RequestError, print_response, with_config},
    node_target::NodeTarget,
};
use crate::options::Options;

pub(crate) const SITE_EXAMPLES: &str = "\
Examples:
  symphony site add https://shop.example/oak-table      a product, a list or a whole shop
  symphony site ls
  symphony site edit shop.example --name shop --every 6h
  symphony site edit shop --set fields.price.selector=.price --set fields.price.type=money
  symphony site check shop                              a run now
  symphony site ls --toml                               all sites, for a configuration file

The keys are those of [[scraper.sites]] in `symphony config example`.";

pub(crate) const FEED_EXAMPLES: &str = "\
Examples:
  symphony feed add acme --set 'path=acme*.xlsx'
  symphony feed add bolt --set url=https://bolt.example/prices.csv --set every=6h
  symphony feed edit acme --set columns.price=Net

The keys are those of [[feeds]] in `symphony config example`. `symphony preview FILE` finds them for a price list.";

pub(crate) const RULE_EXAMPLES: &str = "\
Examples:
  symphony rule add bargains --set price_fell=10 --set to=you@example.org
  symphony rule edit bargains --set site=shop --unset to
  symphony alerts test bargains         which of the latest changes it would have reported

The keys are those of [[alerts]] in `symphony config example`.";

const SET_HELP: &str = "Set one of its keys, such as every=1h or fields.price.selector=.price, or a key of the \
    configuration, such as api.token_file=FILE; lists and tables are written as in TOML";

#[derive(Debug, Subcommand)]
pub(crate) enum SiteCommand {
    /// Track addresses; those of a shop that has a site are added to it
    #[command(mut_arg("settings", |set| set.help(SET_HELP).value_name("KEY=VALUE")))]
    Add {
        /// Address of a product, a list or a shop
        #[arg(value_name = "URL", required_unless_present = "file")]
        addresses: Vec<String>,
        /// Name of the site [default: its host]
        #[arg(long)]
        name: Option<String>,
        /// Time between runs, such as 6h
        #[arg(long, value_name = "TIME")]
        every: Option<String>,
        #[command(flatten)]
        source: KeySource,
    },
    /// Change a site; without an option, in $EDITOR. A new name keeps its items and their history
    #[command(mut_arg("settings", |set| set.help(SET_HELP).value_name("KEY=VALUE")))]
    Edit {
        #[command(flatten)]
        edit: EditOptions,
        /// Time between runs, such as 6h
        #[arg(long, value_name = "TIME")]
        every: Option<String>,
    },
    /// Ask for a run now
    Check(Named),
    #[command(flatten)]
    Other(CommonCommand),
}

#[derive(Debug, Subcommand)]
pub(crate) enum DefinitionCommand {
    /// Add one, with keys from --set or --file
    #[command(mut_arg("settings", |set| set.help(SET_HELP).value_name("KEY=VALUE")))]
    Add {
        /// Its name
        #[arg(required_unless_present = "file")]
        name: Option<String>,
        #[command(flatten)]
        source: KeySource,
    },
    /// Change one; without an option, in $EDITOR
    #[command(mut_arg("settings", |set| set.help(SET_HELP).value_name("KEY=VALUE")))]
    Edit(EditOptions),
    #[command(flatten)]
    Other(CommonCommand),
}

#[derive(Debug, Subcommand)]
pub(crate) enum CommonCommand {
    /// List all
    #[command(visible_alias = "list")]
    Ls {
        /// Print them as tables of a configuration file
        #[arg(long, conflicts_with = "json")]
        toml: bool,
        #[command(flatten)]
        node: NodeTarget,
    },
    /// Print one as a table of a configuration file, without its secrets
    Show(Named),
    /// Switch one off, also under later leaders; items stay as they are
    Pause(Named),
    /// Switch a paused one on again
    Resume(Named),
    /// Remove one; items are retired without alerts, and keep their history
    #[command(visible_alias = "rm")]
    Remove(Named),
}

#[derive(Debug, Args)]
pub(crate) struct Named {
    /// Its name
    name: String,
    #[command(flatten)]
    node: NodeTarget,
}

/// Where keys come from: a file, and `--set`.
#[derive(Debug, Args)]
pub(crate) struct KeySource {
    /// Take the keys from this TOML file, as `show` prints it; - is standard input
    #[arg(long, value_name = "FILE")]
    file: Option<PathBuf>,
    #[command(flatten)]
    node: NodeTarget,
}

#[derive(Debug, Args)]
pub(crate) struct EditOptions {
    /// Its name
    name: String,
    /// Give it another name
    #[arg(long = "name", value_name = "NEW")]
    new_name: Option<String>,
    /// Give a key its default again
    #[arg(long, value_name = "KEY")]
    unset: Vec<String>,
    #[command(flatten)]
    source: KeySource,
}

impl SiteCommand {
    pub(crate) fn options(&self) -> &Options {
        match self {
            Self::Add { source, .. } | Self::Edit { edit: EditOptions { source, .. }, .. } => &source.node.options,
            Self::Check(named) => &named.node.options,
            Self::Other(command) => &command.node().options,
        }
    }

    pub(crate) fn run(&self, sources: &Sources) -> ExitCode {
        match self {
            Self::Add { addresses, name, every, source } => {
                let flags = [("name", name), ("every", every)];
                source.run(Kind::Site, sources, &flags, async |remote, keys| {
                    change::add_sites(remote, addresses, keys).await
                })
            }
            Self::Edit { edit, every } => edit.run(Kind::Site, sources, every),
            Self::Check(named) => named.run(Kind::Site, sources, DefinitionAction::Post("check"), |site| {
                text::done("Asked for a run of", site)
            }),
            Self::Other(command) => command.run(Kind::Site, sources),
        }
    }
}

impl DefinitionCommand {
    pub(crate) fn options(&self) -> &Options {
        match self {
            Self::Add { source, .. } | Self::Edit(EditOptions { source, .. }) => &source.node.options,
            Self::Other(command) => &command.node().options,
        }
    }

    pub(crate) fn run(&self, kind: Kind, sources: &Sources) -> ExitCode {
        match self {
            Self::Add { name, source } => source.run(kind, sources, &[("name", name)], change::add),
            Self::Edit(edit) => edit.run(kind, sources, &None),
            Self::Other(command) => command.run(kind, sources),
        }
    }
}

impl CommonCommand {
    fn node(&self) -> &NodeTarget {
        match self {
            Self::Ls { node, .. } => node,
            Self::Show(named) | Self::Pause(named) | Self::Resume(named) | Self::Remove(named) => &named.node,
        }
    }

    fn run(&self, kind: Kind, sources: &Sources) -> ExitCode {
        let (named, action, text): (_, _, fn(&DefinitionView) -> String) = match self {
            Self::Ls { toml, node } => {
                return with_config(sources, async |config| {
                    let all = DefinitionClient::connect(kind, node, config).await?.all().await?;
                    print_response(node.json, &all, |all| if *toml { text::tables(all) } else { text::list(kind, all) })
                });
            }
            Self::Show(named) => (named, DefinitionAction::Get, text::table),
            Self::Pause(named) => (named, DefinitionAction::Post("pause"), |it| text::done("Paused", it)),
            Self::Resume(named) => (named, DefinitionAction::Post("resume"), |it| text::done("Resumed", it)),
            Self::Remove(named) => (named, DefinitionAction::Remove, text::removed),
        };
        named.run(kind, sources, action, text)
    }
}

impl Named {
    fn run(
        &self,
        kind: Kind,
        sources: &Sources,
        action: DefinitionAction<'_>,
        text: fn(&DefinitionView) -> String,
    ) -> ExitCode {
        with_config(sources, async |config| {
            let remote = DefinitionClient::connect(kind, &self.node, config).await?;
            print_response(self.node.json, &remote.send(&self.name, action).await?, text)
        })
    }
}

impl EditOptions {
    fn run(&self, kind: Kind, sources: &Sources, every: &Option<String>) -> ExitCode {
        self.source.run(kind, sources, &[("name", &self.new_name), ("every", every)], async |remote, keys| {
            change::edit(remote, &self.name, keys, &self.unset).await
        })
    }
}

impl KeySource {
    /// Runs a command with the keys of the file, of `flags` and of `--set`. Keys of sections go to the configuration.
    fn run(
        &self,
        kind: Kind,
        sources: &Sources,
        flags: &[(&str, &Option<String>)],
        command: impl AsyncFnOnce(&change::Changes, keys::GivenKeys) -> Result<(), RequestError>,
    ) -> ExitCode {
        let (settings, own): (_, Vec<_>) = sources.settings.iter().cloned().partition(|it| is_of_section(&it.key));
        let flags = flags.iter().filter_map(|(key, value)| Some(((*key).to_owned(), (*value).clone()?)));
        let set = own.into_iter().map(|Setting { key, value, .. }| (key, value)).chain(flags).collect();
        with_config(&Sources { settings, ..sources.clone() }, async |config| {
            let tables = self.file.as_deref().map(|file| keys::read(kind, file)).transpose()?;
            let remote = DefinitionClient::connect(kind, &self.node, config).await?;
            let changes = change::Changes { remote, json: self.node.json };
            command(&changes, keys::GivenKeys { kind, tables, set }).await.map(|()| ExitCode::SUCCESS)
        })
    }
}

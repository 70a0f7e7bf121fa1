//! Reads and merges the sources of the configuration.
//!
//! No library does this, because an error must name the key and its source, and must not quote a secret.

use std::{ffi::OsString, io, path::PathBuf, sync::Arc};

use toml::de::DeTable;

use crate::{
    Config, ConfigError, Role, Site, definition, deserialize, environment,
    error::Problem,
    known_keys,
    origin::{Origin, Place, Source},
    path::Path,
    secrecy, secret_file, text_file,
    tree::{self, Table, TableEntry, Value},
    validate, without_accounts,
};

/// Largest configuration file, in bytes.
const FILE_SIZE_MAX: u64 = 1 << 20;

/// File in the working directory that is read by default.
const FILE_DEFAULT: &str = "symphony.toml";

/// The sources of a configuration.
#[derive(Clone, Debug, Default)]
pub struct Sources {
    /// Configuration file. The default is `SYMPHONY_CONFIG`, or else `symphony.toml` if it exists.
    pub file: Option<PathBuf>,
    /// Environment variables.
    pub variables: Vec<(OsString, OsString)>,
    /// Flags. The last one for a key wins.
    pub settings: Vec<Setting>,
    /// Role whose required keys are checked.
    pub role: Option<Role>,
}

/// A key that a flag sets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// Name of the flag, for error messages.
    pub flag: String,
    /// Key with its section: `node.id`.
    pub key: String,
    /// Value as in an environment variable. An empty one restores the default.
    pub value: String,
}

/// A configuration with the source of each value.
#[derive(Clone, Debug)]
pub struct Loaded {
    /// The configuration.
    pub config: Config,
    tree: Table,
    warnings: Vec<String>,
}

impl Sources {
    /// Reads, merges and checks all sources.
    ///
    /// # Errors
    /// All problems, with the source of each.
    pub fn load(&self) -> Result<Loaded, ConfigError> {
        let mut problems = Vec::new();
        let mut tree = Table::new();
        let file = self.file()?.map(|source| parse(&source)).transpose()?.unwrap_or_default();
        let environment = environment::layer(&self.variables, &mut problems);
        let flags = flags(&self.settings, &mut problems);
        let mut warnings = Vec::new();
        for mut layer in [file, environment, flags] {
            secret_file::resolve(&mut layer, &mut problems);
            warnings.extend(remove_deliveries_max(&mut layer));
            check_each(&layer, &mut problems);
            tree::merge(&mut tree, layer);
        }
        ConfigError::check(problems)?;
        let mut config = convert(tree.clone())?;
        config.retention.set_keys = tree::keys(&tree, "retention").cloned().collect();
        ConfigError::check(validate::problems(&config, &tree, self.role))?;
        warnings.extend(config.scraper.sites.iter_mut().filter_map(Site::take_account));
        warnings.extend(definition::placeholders(&config));
        if config.mail.oauth.is_some() && config.mail.url.is_none() {
            warnings.push("[mail.oauth] has no effect in this process, because mail.url is not set".to_owned());
        }
        Ok(Loaded { config, tree, warnings })
    }

    /// Reads the configuration file, if there is one.
    fn file(&self) -> Result<Option<Arc<Source>>, ConfigError> {
        let named = self.file.clone().filter(|path| !path.as_os_str().is_empty());
        let named = named.or_else(|| environment::file(&self.variables));
        let path = named.clone().unwrap_or_else(|| FILE_DEFAULT.into());
        match text_file::read(&path, FILE_SIZE_MAX) {
            Ok(text) => Ok(Some(Arc::new(Source { path, text }))),
            Err(error) if named.is_none() && error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => {
                let source = Arc::new(Source { path, text: String::new() });
                let message = format!("the configuration file cannot be read: {error}");
                let origin = Origin::File(Place::new(&source, None));
                Err(Problem { path: Path::default(), message, origin }.into())
            }
        }
    }
}

impl Loaded {
    /// Returns a sentence for each key that is accepted, but ignored or corrected.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// Returns whether the file, the environment or a flag sets this key, even to its default.
    #[must_use]
    pub fn is_set(&self, section: &str, key: &str) -> bool {
        tree::keys(&self.tree, section).any(|set| set == key)
    }

    /// Returns the keys that are set, each with its value and its source: `symphony.toml:3`, or the name of a variable
    /// or flag.
    #[must_use]
    pub fn origins(&self) -> Vec<(String, String, String)> {
        let shown = toml::Table::try_from(&self.config).unwrap_or_default();
        let mut origins = Vec::new();
        for (section, entry) in &self.tree {
            if let Value::Array(tables) = &entry.node.value {
                origins.extend(tables.iter().enumerate().map(|(index, table)| {
                    let value = shown.get(section).and_then(|list| list.get(index)).map(toml::Value::to_string);
                    (format!("{section}[{index}]"), value.unwrap_or_default(), table.origin.brief())
                }));
            }
            let Value::Table(keys) = &entry.node.value else { continue };
            for (key, entry) in keys {
                let value = shown.get(section).and_then(|section| section.get(key));
                match &entry.node.value {
                    Value::Table(inner) if tree::is_subsection(section, key) => {
                        origins.extend(inner.iter().map(|(name, entry)| {
                            let value = value.and_then(|table| table.get(name)).map(toml::Value::to_string);
                            (format!("{section}.{key}.{name}"), value.unwrap_or_default(), entry.node.origin.brief())
                        }));
                    }
                    _ => {
                        let value = value.map(toml::Value::to_string).unwrap_or_default();
                        origins.push((format!("{section}.{key}"), value, entry.node.origin.brief()));
                    }
                }
            }
        }
        origins.into_iter().map(|(key, value, origin)| (key, without_accounts(&value), origin)).collect()
    }

    /// Returns those of some keys, each with its section, that are set to something else than their default.
    #[must_use]
    pub fn changed<'a>(&self, keys: impl IntoIterator<Item = &'a str>) -> Vec<&'a str> {
        let is_changed = |name: &&str| {
            let Some((section, key)) = name.split_once('.').filter(|(section, key)| self.is_set(section, key)) else {
                return false;
            };
            let mut without = self.tree.clone();
            if let Some(Value::Table(keys)) = without.get_mut(section).map(|entry| &mut entry.node.value) {
                keys.remove(key);
            }
            convert(without).ok() != convert(self.tree.clone()).ok()
        };
        keys.into_iter().filter(is_changed).collect()
    }
}

fn convert(tree: Table) -> Result<Config, Problem> {
    let is_table = |entry: &TableEntry| matches!(entry.node.value, Value::Table(_));
    if let Some((name, list)) = tree.iter().find(|(name, entry)| known_keys::is_list(name) && is_table(entry)) {
        let message = format!("is a list: begin each of its tables with [[{name}]], in the configuration file");
        return Err(Problem { path: Path::default().key(name), message, origin: list.key.clone() });
    }
    Ok(deserialize::from_table(tree)?)
}

fn parse(source: &Arc<Source>) -> Result<Table, ConfigError> {
    let document = DeTable::parse(&source.text).map_err(|error| {
        let place = Place::new(source, error.span());
        let place = if may_show_secret(&place) { place.hiding_line() } else { place };
        let origin = Origin::File(place);
        Problem { path: Path::default(), message: error.message().to_owned(), origin }
    })?;
    Ok(tree::from_file(document.into_inner(), source))
}

/// Returns whether the line may have a secret. It may also continue the value of an earlier line.
fn may_show_secret(place: &Place) -> bool {
    let secret = secrecy::has_key;
    let line = place.line();
    let table = place.lines_before().rev().find(|line| line.trim_start().starts_with('['));
    secret(line)
        || table.is_some_and(|table| table.contains("headers"))
        || !line.contains('=') && place.lines_before().rev().find(|line| line.contains('=')).is_some_and(secret)
}

/// Removes a key that the manual of 0.2.7 shows, and that its `config example` has put into many files. Returns a warning.
fn remove_deliveries_max(layer: &mut Table) -> Option<String> {
    let Value::Table(manager) = &mut layer.get_mut("manager")?.node.value else { return None };
    manager.remove("deliveries_max")?;
    Some("manager.deliveries_max has no effect, because failures never make a dead letter: delete it".to_owned())
}

fn flags(settings: &[Setting], problems: &mut Vec<Problem>) -> Table {
    let mut layer = Table::new();
    for setting in settings {
        let origin = Origin::Flag(setting.flag.clone());
        let Some((section, key)) = setting.key.split_once('.') else {
            let message = format!("{:?} is not a section and a key, such as node.id", setting.key);
            problems.push(Problem { path: Path::default(), message, origin });
            continue;
        };
        let value = if setting.value.is_empty() { Value::Unset } else { Value::Text(setting.value.clone()) };
        tree::set(&mut layer, section, key, ".", TableEntry::new(origin, value));
    }
    layer
}

/// Checks each key of a layer by itself. So all errors are reported, even in values that another source overrides.
fn check_each(layer: &Table, problems: &mut Vec<Problem>) {
    let mut check = |name: &str, entry: TableEntry| {
        convert(Table::from([(name.to_owned(), entry)])).map_err(|problem| problems.push(problem)).is_ok()
    };
    for (name, section) in layer {
        let Value::Table(keys) = &section.node.value else {
            check(name, section.clone());
            continue;
        };
        let only = |keys: Table| {
            let mut only = section.clone();
            only.node.value = Value::Table(keys);
            only
        };
        if !check(name, only(Table::new())) {
            continue;
        }
        for (key, entry) in keys {
            let known_key = known_keys::keys(name).contains(&key.as_str());
            let mut entry = entry.clone();
            match &mut entry.node.value {
                Value::Unset if known_key => continue,
                Value::Table(inner) => inner.retain(|_, entry| !matches!(entry.node.value, Value::Unset)),
                _ => {}
            }
            check(name, only(Table::from([(key.clone(), entry)])));
        }
    }
}

//! The subcommands `add` and `edit` of `symphony site`, `feed` and `rule`.

use std::{
    env,
    fs::{self, File},
    io::{self, IsTerminal as _, Write as _},
    os::unix::fs::OpenOptionsExt as _,
    path::Path,
    process,
};

use symphony_adapters::unix_time::now_ms;
use symphony_client::DefinitionAction;
use symphony_config::{Site, page_url};
use symphony_model::definition::{DefinitionView, Expected, Kind, SettingsRequest, SiteTable, State};
use url::Url;

use super::{
    keys::{self, GivenKeys, Keys},
    remote::DefinitionClient,
    text,
};
use crate::{
    commands::manager::{RequestError, print_response},
    output::{complain, one_line},
};

/// Makes changes, and prints each when it is made.
pub(super) struct Changes {
    pub(super) remote: DefinitionClient,
    pub(super) json: bool,
}

impl Changes {
    async fn put(&self, name: &str, keys: Keys, expected: Expected) -> Result<DefinitionView, RequestError> {
        self.remote.send(name, DefinitionAction::Put(&SettingsRequest(keys), expected)).await
    }

    fn report(&self, verb: &str, definition: &DefinitionView) -> Result<(), RequestError> {
        print_response(self.json, definition, |definition| text::done(verb, definition)).map(drop)
    }

    async fn add_one(&self, keys: Keys) -> Result<(), RequestError> {
        let name = name_key(&keys).ok_or_else(|| refuse("name: each table needs a name"))?.to_owned();
        self.report("Added", &self.put(&name, keys, Expected::Absent).await?)
    }
}

/// Adds each table of the file, or else one with the keys of the command line.
pub(super) async fn add(changes: &Changes, given: GivenKeys) -> Result<(), RequestError> {
    let tables = given.tables.clone().unwrap_or_else(|| vec![Keys::new()]);
    let is_one = tables.len() == 1;
    if !is_one && name_key(&given.apply_to(Keys::new())).is_some() {
        return Err(refuse("the file has several tables, which cannot share a name"));
    }
    for keys in tables.into_iter().map(|table| given.apply_to(table)) {
        let name = one_line(name_key(&keys).unwrap_or_default());
        changes.add_one(keys).await.map_err(|error| if is_one { error } else { refuse(format!("{name}: {error}")) })?;
    }
    Ok(())
}

/// Adds a site for each shop among the URLs. If a shop has a site already, its URLs are added to that site.
pub(super) async fn add_sites(changes: &Changes, addresses: &[String], given: GivenKeys) -> Result<(), RequestError> {
    let keys = match given.tables.as_deref() {
        _ if addresses.is_empty() => return add(changes, given).await,
        None => given.apply_to(Keys::new()),
        Some([table]) => given.apply_to(table.clone()),
        Some(_) => return Err(refuse("with addresses, the file must have one site")),
    };

    for shop in group_by_shop(addresses, keys.contains_key("name"))? {
        add_shop(changes, &shop, name_key(&keys), &given).await?;
    }
    Ok(())
}

/// The URLs that go into one site.
struct Shop {
    host: String,
    urls: Vec<Url>,
}

/// Groups URLs by their host, or puts all into one group. Drops duplicates.
fn group_by_shop(urls: &[String], is_one_site: bool) -> Result<Vec<Shop>, RequestError> {
    let mut shops: Vec<Shop> = Vec::new();
    for url in urls {
        let url = page_url(url).map_err(refuse)?;
        let host = Site::new(String::new(), vec![url.to_string()]).hosts().concat();
        match shops.iter_mut().find(|shop| shop.host == host || is_one_site) {
            Some(shop) if shop.urls.contains(&url) => {}
            Some(shop) => shop.urls.push(url),
            None => shops.push(Shop { host, urls: vec![url] }),
        }
    }
    Ok(shops)
}

/// Adds the URLs of a shop to the `start` of its site, which is created if there is none.
async fn add_shop(changes: &Changes, shop: &Shop, name: Option<&str>, given: &GivenKeys) -> Result<(), RequestError> {
    let (name, site) = find_site(&changes.remote, name, &shop.host, &shop.urls).await?;
    let mut merged = site.as_ref().map(stored_keys).unwrap_or_default();
    merged.extend(given.tables.iter().flatten().flatten().map(|(key, value)| (key.clone(), value.clone())));
    let mut table = SiteTable::from(given.apply_to(merged));

    let start = table.start.get_or_insert_default();
    let known: Vec<_> = start.iter().filter_map(|address| Url::parse(address).ok()).collect();
    let new: Vec<_> = shop.urls.iter().filter(|url| !known.contains(url)).map(Url::as_str).collect();
    start.extend(new.iter().copied().map(str::to_owned));
    let merged = Keys::from(SiteTable { name: Some(name.clone()), ..table });

    match site {
        None => changes.add_one(merged).await?,
        Some(site) if merged == stored_keys(&site) => changes.report("Nothing to add to", &site)?,
        Some(site) if !new.is_empty() && !site.declared_by.is_empty() => {
            return Err(refuse(format!(
                "the site {name:?} of this shop comes from the file of a scraper: edit it there, or add a site of its own \
                 with --name"
            )));
        }
        Some(site) => {
            let verb = if new.is_empty() { "Changed".to_owned() } else { format!("Added {} to", new.join(", ")) };
            changes.report(&verb, &changes.put(&name, merged, Expected::Version(site.version)).await?)?;
        }
    }
    Ok(())
}

/// Returns the site name for a shop, and its site if it has one.
async fn find_site(
    remote: &DefinitionClient,
    name: Option<&str>,
    host: &str,
    urls: &[Url],
) -> Result<(String, Option<DefinitionView>), RequestError> {
    let defined = async |name: &str| {
        Ok::<_, RequestError>(remote.find(name).await?.filter(|site| site.state != State::Undefined))
    };
    let usual = urls.first().map(Site::name_for).unwrap_or_default();
    let mut sites = remote.sites_on_host(host).await?;
    if let Some(name) = name {
        let site = sites.into_iter().find(|site| site.name == name);
        if site.is_none() && defined(name).await?.is_some() {
            return Err(refuse(format!(
                "the site {name:?} reads another shop: choose another name, or edit its `start`"
            )));
        }
        return Ok((name.to_owned(), site));
    }
    if sites.iter().any(|site| site.name == usual) {
        sites.retain(|site| site.name == usual);
    }
    if sites.len() > 1 {
        let names: Vec<_> = sites.iter().take(10).map(|site| site.name.as_str()).collect();
        return Err(refuse(format!("{host} has the sites {}: choose one or a new one with --name", names.join(", "))));
    }
    match sites.pop() {
        Some(site) => Ok((site.name.clone(), Some(site))),
        // The usual name is taken by a site on another port of the host, so the new name gets the port as its suffix.
        None if defined(&usual).await?.is_some() => {
            Ok((format!("{usual:.58}-{}", urls.first().and_then(Url::port_or_known_default).unwrap_or_default()), None))
        }
        None => Ok((usual, None)),
    }
}

/// Changes a definition by the keys that are given, or else in an editor.
pub(super) async fn edit(
    changes: &Changes,
    name: &str,
    given: GivenKeys,
    unset: &[String],
) -> Result<(), RequestError> {
    let before = changes.remote.send(name, DefinitionAction::Get).await?;
    if before.state == State::Undefined {
        return Err(refuse(format!("only the items of {name:?} are known: use `symphony site add URL --name {name}`")));
    }
    let save = async |keys: Keys| {
        let after = changes.put(name, keys, Expected::Version(before.version)).await?;
        match after.version == before.version {
            true => changes.report("Nothing has changed in", &after),
            false if after.name != name => changes.report(&format!("{name:?} is now"), &after),
            false => changes.report("Changed", &after),
        }
    };

    // An entry of a configuration file opens no editor: the leader refuses the change at once, and names the file.
    if given.tables.is_some() || !given.set.is_empty() || !unset.is_empty() || !before.declared_by.is_empty() {
        let mut keys = given.tables.clone().map_or_else(|| Ok(stored_keys(&before)), only)?;
        for key in unset {
            if keys::set(&mut keys, key, None).is_none() {
                return Err(refuse(format!(
                    "{key}: it is not set; `symphony {} show` lists the keys",
                    given.kind.name()
                )));
            }
        }
        return save(given.apply_to(keys)).await;
    }

    let path = env::temp_dir().join(format!("symphony-{}-{}.toml", process::id(), now_ms()));
    let editor = editor(given.kind)?;
    File::options().write(true).create_new(true).mode(0o600).open(&path)?.write_all(text::table(&before).as_bytes())?;
    let edited = async { save(only(edit_file(&editor, given.kind, &path)?)?).await };
    match edited.await {
        Ok(()) => Ok(fs::remove_file(&path)?),
        Err(error) => {
            complain(format_args!("Your text is in {}. Correct it, and pass it with --file.", path.display()));
            Err(error)
        }
    }
}

fn editor(kind: Kind) -> Result<String, RequestError> {
    let named = ["VISUAL", "EDITOR"].into_iter().find_map(|name| env::var(name).ok().filter(|it| !it.is_empty()));
    let advice = || refuse(format!("say how the {} changes: with --set, --unset, --name or --file", kind.name()));
    named.or_else(|| io::stdin().is_terminal().then(|| "vi".to_owned())).ok_or_else(advice)
}

fn edit_file(editor: &str, kind: Kind, path: &Path) -> Result<Vec<Keys>, RequestError> {
    // As in git, the editor is a command of the shell, so it may have arguments.
    let status = process::Command::new("sh").args(["-c", &format!("{editor} \"$1\""), "sh"]).arg(path).status()?;
    if status.success() { keys::read(kind, path) } else { Err(refuse(format!("the editor has failed: {status}"))) }
}

fn only(tables: Vec<Keys>) -> Result<Keys, RequestError> {
    <[Keys; 1]>::try_from(tables).map(|[keys]| keys).map_err(|_| refuse("the file must have one table"))
}

fn stored_keys(definition: &DefinitionView) -> Keys {
    definition.settings.as_object().cloned().unwrap_or_default()
}

fn name_key(keys: &Keys) -> Option<&str> {
    keys.get("name")?.as_str()
}

fn refuse(reason: impl Into<String>) -> RequestError {
    RequestError::Refused(reason.into())
}

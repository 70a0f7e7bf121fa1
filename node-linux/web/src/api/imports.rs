//! `POST /v1/imports`: adds sites for URLs, each with a name and a rule of its own.
//!
//! A product gets its own site. It can then be paused, checked and removed alone, and a rule for the site follows it to
//! a new URL. Sites of one host still take turns.

mod changedetection;
pub(crate) mod urls;

use std::collections::{HashMap, HashSet};

use axum::{
    Json,
    body::Body,
    extract::{Query, State},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use symphony_config::{Config, Site, definition::checked};
use symphony_model::{
    definition::{Catalog, Expected, Kind, file_name},
    text::fold,
};
use symphony_protocols::{http::Problem, task};
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};
use url::Url;

use super::{authority, failure, files::UPLOADS, uploads};
use crate::{WebState, definitions::Defined};

/// Most sites in one import.
pub(crate) const IMPORTED_MAX: usize = 2000;

/// Longest name that is made from a URL, in bytes. A number may follow.
const NAME_SIZE_MAX: usize = 56;

/// Sites to add.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Import {
    /// Up to 2,000.
    pub(crate) sites: Vec<WantedSite>,
}

/// A site to add.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub(crate) struct WantedSite {
    /// The keys of the site. Without `name`, it is named after its first address.
    pub(crate) site: Map<String, Value>,
    /// The keys of a rule for it alone, which gets its name.
    pub(crate) rule: Option<Map<String, Value>>,
    /// Whether it is added paused.
    #[serde(default)]
    pub(crate) paused: bool,
}

/// What has become of an import.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub(crate) struct ImportReport {
    /// The names of the new sites.
    pub(crate) added: Vec<String>,
    /// The addresses and the settings that were not taken.
    pub(crate) left_out: Vec<Omission>,
}

/// Something that was not taken.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Omission {
    /// An address, or a line of the file.
    pub(crate) what: String,
    /// Why, in words.
    pub(crate) reason: String,
}

/// What all addresses of a file have in common.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct FileQuery {
    /// Time between runs, unless the file names one.
    every: Option<String>,
    /// Whether each address of a list gets a rule for falls of its price, and for its return to stock.
    alerts: bool,
}

/// The checked settings of a site and of its rule.
struct NewSite {
    name: String,
    site: Value,
    rule: Option<Value>,
    paused: bool,
}

impl WantedSite {
    /// Returns the site of one product.
    pub(crate) fn for_product(url: &Url) -> Self {
        let site = [("start".into(), vec![url.as_str()].into()), ("products_only".into(), true.into())];
        Self { site: Map::from_iter(site), ..Self::default() }
    }

    fn url(&self) -> &str {
        self.site.get("start").and_then(|start| start.get(0)?.as_str()).unwrap_or_default()
    }
}

impl Omission {
    fn new(what: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { what: what.into(), reason: reason.into() }
    }
}

pub(crate) fn routes() -> Routes<WebState> {
    let summary = "Add the addresses of a text or CSV file, or the watches of a backup of changedetection.io";

    Routes::new()
        .route(
            Operation::change::<ImportReport>(HttpMethod::Post, "/v1/imports", "Add sites, with names and rules")
                .takes::<Import>(),
            import_json,
        )
        .route(
            uploads::takes_file(
                Operation::change::<ImportReport>(HttpMethod::Post, "/v1/imports/file", summary).query::<FileQuery>(),
            ),
            import_file,
        )
}

async fn import_json(
    State(web): State<WebState>,
    JsonBody(import): JsonBody<Import>,
) -> Result<Json<ImportReport>, Problem> {
    add(&web, import.sites, Vec::new()).await.map(Json)
}

async fn import_file(
    State(web): State<WebState>,
    Query(FileQuery { every, alerts }): Query<FileQuery>,
    body: Body,
) -> Result<Json<ImportReport>, Problem> {
    let permit = UPLOADS.acquire().await;
    let content = uploads::read(body).await?;
    let read = move || {
        let _permit = permit;
        changedetection::read(&content).unwrap_or_else(|| urls::read(&content, alerts))
    };
    let read = task::blocking(read).await.map_err(|error| error.to_string()).flatten();
    let urls::Found { mut sites, left_out } = read.map_err(Problem::unprocessable)?;
    for wanted in &mut sites {
        wanted.site.entry("every").or_insert_with(|| every.clone().into());
    }
    add(&web, sites, left_out).await.map(Json)
}

async fn add(web: &WebState, wanted: Vec<WantedSite>, mut left_out: Vec<Omission>) -> Result<ImportReport, Problem> {
    let fence = authority::leading(&web.leadership.current())?;
    if wanted.len() > IMPORTED_MAX {
        let detail = format!("there are {} addresses; import up to {IMPORTED_MAX} at a time", wanted.len());
        return Err(Problem::unprocessable(detail));
    }
    let failed = |error| failure::write_failed(web, &fence, &error);
    let defined = web.definitions.current().await.map_err(failed)?;
    let config = web.config.clone();
    let prepared = task::blocking(move || prepare(wanted, &defined, &config)).await;
    let (mut sites, mut refused) = prepared.map_err(|_| Problem::unprocessable("the settings cannot be read"))?;
    left_out.append(&mut refused);
    // The rules come first, so that no site runs without its rule.
    for kind in [Kind::Rule, Kind::Site] {
        let names: Vec<_> = sites.iter().map(|new| new.name.clone()).collect();
        let put_all = |catalog: &mut Catalog| {
            sites.retain(|NewSite { name, site, rule, paused }| {
                let Some(settings) = (if kind == Kind::Site { Some(site) } else { rule.as_ref() }) else { return true };
                let put = catalog.put(kind, name, settings.clone(), Expected::Absent);
                let put = put.and_then(|_| catalog.set_paused(kind, name, *paused && kind == Kind::Site));
                put.map_err(|refusal| left_out.push(Omission::new(name, refusal.to_string()))).is_ok()
            });
            Ok(())
        };
        let names: Vec<_> = names.iter().map(String::as_str).collect();
        let _ = web.database.edit_definitions(&fence, kind, &names, put_all).await.map_err(failed)?;
    }
    Ok(ImportReport { added: sites.into_iter().map(|new| new.name).collect(), left_out })
}

/// Names and checks the sites, and leaves out those whose URL is tracked.
fn prepare(wanted: Vec<WantedSite>, defined: &Defined, config: &Config) -> (Vec<NewSite>, Vec<Omission>) {
    let mut taken: HashSet<_> = defined.names().filter_map(file_name).collect();
    let mut tracked: HashMap<Url, String> = HashMap::new();
    for site in defined.sites() {
        let start = site.settings.get("start").and_then(Value::as_array).into_iter().flatten();
        tracked.extend(start.filter_map(|url| Some((page(url.as_str()?)?, site.name.clone()))));
    }
    let mut prepare = |wanted: WantedSite| {
        let url = page(wanted.url()).ok_or("start: expected a list of addresses")?;
        if let Some(name) = tracked.get(&url) {
            return Err(format!("the site {name} tracks it already"));
        }
        let WantedSite { mut site, rule, paused } = wanted;
        let usual = name_for(&url, site.get("products_only") == Some(&Value::Bool(true)));
        let mut names = std::iter::once(usual.clone()).chain((2..).map(|number| format!("{usual}-{number}")));
        let free = || names.find(|name| file_name(name).is_none_or(|name| !taken.contains(&name))).into();
        let name = site.entry("name").or_insert_with(free).as_str().unwrap_or_default().to_owned();
        let site = checked(Kind::Site, site, &Value::Null, config)?;
        let rule = rule.map(|mut rule| {
            rule.extend(["name", "site"].map(|key| (key.to_owned(), name.as_str().into())));
            checked(Kind::Rule, rule, &Value::Null, config)
        });
        let rule = rule.transpose()?;
        if !taken.insert(file_name(&name).unwrap_or_default()) {
            return Err(format!("the name {name} is taken"));
        }
        tracked.insert(url, name.clone());
        Ok(NewSite { name, site, rule, paused })
    };
    let mut sites = Vec::new();
    let mut left_out = Vec::new();
    for wanted in wanted {
        let url = urls::without_credentials(wanted.url());
        match prepare(wanted) {
            Ok(site) => sites.push(site),
            Err(reason) => left_out.push(Omission::new(url, reason)),
        }
    }
    (sites, left_out)
}

/// Returns a URL without its fragment, which the shop never sees.
fn page(url: &str) -> Option<Url> {
    let mut url = Url::parse(url).ok()?;
    url.set_fragment(None);
    Some(url)
}

/// Returns the host, and for a product the longest part of its path, which usually has its name.
fn name_for(url: &Url, is_product: bool) -> String {
    let words = |segment: &str| {
        let text = url::form_urlencoded::parse(segment.as_bytes()).map(|(text, _)| fold(&text)).collect::<String>();
        let words = text.split(|char: char| !char.is_ascii_alphanumeric());
        words.filter(|word| !matches!(*word, "" | "html" | "htm" | "php")).collect::<Vec<_>>().join("-")
    };
    let mut segments: Vec<_> = url.path().split('/').filter(|_| is_product).map(words).collect();
    segments.retain(|segment| !matches!(segment.as_str(), "product" | "products" | "catalogue" | "collections"));
    let longest = segments.into_iter().max_by_key(|segment| segment.matches(char::is_alphabetic).count());
    let mut name = format!("{}-{}", Site::name_for(url), longest.unwrap_or_default());
    name.truncate(NAME_SIZE_MAX);
    name.trim_end_matches(['-', '.']).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_site_is_named_after_its_host_and_its_product() {
        for (url, is_product, name) in [
            ("https://www.shop.example/products/oak-table?variant=2", true, "shop.example-oak-table"),
            ("https://shop.example/Gr%C3%BCner-Tee/dp/B01N.html", true, "shop.example-gruner-tee"),
            ("https://shop.example/product/4711", true, "shop.example-4711"),
            ("https://shop.example/lamps/", false, "shop.example"),
        ] {
            assert_eq!(name_for(&url.parse().unwrap(), is_product), name);
        }
    }
}

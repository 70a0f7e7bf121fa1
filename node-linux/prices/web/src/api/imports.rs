//! `POST /v1/imports`: adds sites for URLs, each with a name and a rule of its own.
//!
//! A product gets its own site. It can then be paused, checked and removed alone, and a rule for the site follows it to
//! a new URL. Sites of one host still take turns.

mod changedetection;
mod names;
pub(crate) mod urls;

use axum::{
    Json,
    body::Body,
    extract::{Query, State},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use symphony_adapters::{http::Problem, task};
use symphony_config::{Config, Mistake, definition::checked};
use symphony_model::{
    definition::{Catalog, Expected, Kind, RuleTable, SiteTable},
    page_url::without_tracking,
    records::Token,
};
use symphony_prices_model::watchlist::{TrackedSite, make_per_product};
use symphony_prices_store::{Prices as _, ProductEdit};
use symphony_service::{
    Routes,
    format::request::JsonBody,
    openapi::{HttpMethod, Operation},
};
use symphony_store::DatabaseError;
use symphony_web::{
    WebState,
    api::{authority, failure, files::UPLOADS, uploads},
};
use tokio::sync::Mutex;
use url::Url;

use self::names::SiteNames;
use super::watchlist::edit::own_title;

/// Most sites in one import.
pub(crate) const IMPORTED_MAX: usize = 2000;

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
    #[schemars(with = "Map<String, Value>")]
    pub(crate) site: SiteTable,
    /// The keys of a rule for it alone, which gets its name.
    #[schemars(with = "Option<Map<String, Value>>")]
    pub(crate) rule: Option<RuleTable>,
    /// Whether it is added paused.
    #[serde(default)]
    pub(crate) paused: bool,
    /// Your own title for a tracked product.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) title: Option<String>,
    /// The variant that a tracked product follows: its title, or `Title (SKU)` if several have that title. Empty for the
    /// cheapest that is in stock. Without it, the address decides.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) variant: Option<String>,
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
    /// The site that has this address already.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) tracked_by: Option<String>,
    /// The key of the setting that is wrong, if that is the reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) key: Option<String>,
}

/// What all addresses of a file have in common.
#[derive(Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct FileQuery {
    /// Time between runs, unless the file names one.
    every: Option<String>,
    /// Whether each address of a list gets a rule for falls of its price, and for its return to stock.
    alerts: bool,
    /// Whether the rules have `per_product`, `target` and `any_fall`, as on the watchlist, and not `price_below` and `price_fell`.
    per_product: bool,
}

/// The checked settings of a site and of its rule.
struct NewSite {
    name: String,
    site: Value,
    rule: Option<Value>,
    paused: bool,
    product: Option<TrackedSite>,
    title: Option<String>,
    variant: Option<String>,
}

impl WantedSite {
    /// Returns the site of one product.
    pub(crate) fn for_product(url: &Url) -> Self {
        let start = Some(vec![without_tracking(url).to_string()]);
        Self { site: SiteTable { start, products_only: Some(true), ..SiteTable::default() }, ..Self::default() }
    }

    fn url(&self) -> &str {
        self.site.urls().first().map_or("", String::as_str)
    }
}

impl Omission {
    fn new(what: impl Into<String>, reason: impl Into<String>) -> Self {
        Self { what: what.into(), reason: reason.into(), tracked_by: None, key: None }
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
    Query(FileQuery { every, alerts, per_product }): Query<FileQuery>,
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
        wanted.site.every = wanted.site.every.take().or_else(|| every.clone());
        if per_product {
            make_per_product(wanted.rule.get_or_insert_default());
        }
    }
    add(&web, sites, left_out).await.map(Json)
}

async fn add(web: &WebState, wanted: Vec<WantedSite>, mut left_out: Vec<Omission>) -> Result<ImportReport, Problem> {
    // An import chooses free names, and takes them in later transactions.
    static IMPORTING: Mutex<()> = Mutex::const_new(());
    let _turn = IMPORTING.lock().await;

    let fence = authority::leading(&web.leadership.current())?;
    if wanted.len() > IMPORTED_MAX {
        let detail = format!("there are {} addresses; import up to {IMPORTED_MAX} at a time", wanted.len());
        return Err(Problem::unprocessable(detail));
    }
    let failed = |error| failure::write_failed(web, &fence, &error);
    let defined = web.definitions.current().await.map_err(failed)?;
    let mut names = SiteNames::new(&defined, web.database.prices().product_labels().await.map_err(failed)?);
    let config = web.config.clone();
    let prepare_all = move || wanted.into_iter().map(|wanted| prepare(wanted, &mut names, &config)).collect::<Vec<_>>();
    let mut sites = Vec::new();
    for prepared in
        task::blocking(prepare_all).await.map_err(|_| Problem::unprocessable("the settings cannot be read"))?
    {
        match prepared {
            Ok(site) => sites.push(site),
            Err(omission) => left_out.push(omission),
        }
    }

    // The sites come last, so that none runs without its product and its rule.
    Box::pin(store_products(web, &fence, &sites)).await.map_err(failed)?;
    for kind in [Kind::Rule, Kind::Site] {
        // A removed site may have left its rule behind, also under another name.
        let left_behind = |site: &str| defined.own_rule(site).filter(|_| kind == Kind::Rule).map(|rule| &rule.name);
        let names: Vec<_> =
            sites.iter().flat_map(|new| [Some(&new.name), left_behind(&new.name)]).flatten().cloned().collect();
        let put_all = |catalog: &mut Catalog| {
            sites.retain(|NewSite { name, site, rule, paused, .. }| {
                let Some(settings) = (if kind == Kind::Site { Some(site) } else { rule.as_ref() }) else { return true };
                let put = match left_behind(name) {
                    Some(former) => catalog.put(kind, former, settings.clone(), Expected::Anything),
                    None => catalog.put(kind, name, settings.clone(), Expected::Absent),
                };
                let put = put.and_then(|_| catalog.set_paused(kind, name, *paused && kind == Kind::Site));
                put.map_err(|refusal| left_out.push(Omission::new(name, refusal.to_string()))).is_ok()
            });
            Ok(())
        };
        let names: Vec<_> = names.iter().map(String::as_str).collect();
        // `put_all` never refuses: it moves each refused site to `left_out`. So only the database's error matters.
        let _ = web.database.edit_definitions(&fence, kind, &names, put_all).await.map_err(failed)?;
    }
    Ok(ImportReport { added: sites.into_iter().map(|new| new.name).collect(), left_out })
}

/// Gives the products among the sites their rows, titles and variants.
async fn store_products(web: &WebState, fence: &Token, sites: &[NewSite]) -> Result<(), DatabaseError> {
    let mut edits = Vec::new();
    for NewSite { product, title, variant, .. } in sites {
        let Some(product) = product else { continue };
        edits.push((product, ProductEdit::TrackAgain));
        edits.extend(title.is_some().then(|| (product, ProductEdit::Title(title.clone()))));
        edits.extend(variant.as_deref().map(|label| match label {
            "" => (product, ProductEdit::Variant(None)),
            label => (product, ProductEdit::WantVariant(label.replace('\0', ""))),
        }));
    }
    web.database.prices().edit_products(fence, &edits).await
}

/// Names and checks a site, unless its URL is tracked.
fn prepare(wanted: WantedSite, names: &mut SiteNames, config: &Config) -> Result<NewSite, Omission> {
    let shown_url = urls::shown(wanted.url());
    let omit = |reason: String| Omission::new(&shown_url, reason);
    let refuse = |mistake: Mistake| Omission { key: mistake.key.clone(), ..omit(mistake.to_string()) };
    let url = names::page(wanted.url()).ok_or_else(|| omit("start: expected a list of addresses".into()))?;
    let WantedSite { mut site, rule, paused, title, variant } = wanted;
    let is_product = site.has_only_item_pages();

    // Another spelling of a tracked product's URL counts as that product, unless the request names the new site. Then the
    // user may want a second site.
    let same_product = names.product_at(&url).filter(|_| is_product && site.name.is_none());
    if let Some(name) = names.site_at(&url).or(same_product) {
        return Err(Omission { tracked_by: Some(name.clone()), ..omit(format!("the site {name} tracks it already")) });
    }

    site.name = site.name.or_else(|| names.suggest(&url, is_product));
    let name = site.name.clone().unwrap_or_default();
    let site = checked(Kind::Site, site.into(), &Value::Null, config).map_err(refuse)?;
    let rule = rule.map(|mut rule| {
        rule.name = Some(name.clone());
        rule.site = Some(name.clone());
        checked(Kind::Rule, rule.into(), &Value::Null, config)
    });
    let rule = rule.transpose().map_err(refuse)?;
    if !names.take(&name, url, is_product) {
        return Err(omit(format!("the name {name} is taken")));
    }

    let product = TrackedSite::from_settings(&name, &site);
    Ok(NewSite { name, site, rule, paused, product, title: title.as_deref().and_then(own_title), variant })
}

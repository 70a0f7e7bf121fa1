//! The site of a tracked product.

use serde::Deserialize as _;
use serde_json::{Value, json};
use url::Url;

use crate::{
    definition::{Definition, Kind, State},
    page_url,
    run::product::SettingsHashes,
    shop,
    text::fnv,
};

/// The settings that decide which amount of a page is the price.
const PRICE_SETTINGS: [&str; 5] = ["/price_hint", "/fields/price", "/currency", "/decimal", "/browser"];

/// The settings of a tracked product.
#[derive(Clone, Debug, Default)]
pub struct TrackedSite {
    /// Permanent id of the site.
    pub id: String,
    /// Name of the site.
    pub name: String,
    /// The address of the product.
    pub url: String,
    /// See [`page_url::key`].
    pub url_key: String,
    /// See [`shop::name`].
    pub shop: String,
    /// The user's tags.
    pub tags: Vec<String>,
    /// The setting `every`.
    pub every: Option<String>,
    /// Whether the user has paused it.
    pub is_paused: bool,
    /// When a check was last asked for.
    pub wanted_at_ms: i64,
    /// Whether the user has picked its price.
    pub is_picked: bool,
    /// How it is read.
    pub hashes: SettingsHashes,
}

impl TrackedSite {
    /// Returns none unless the definition is that of a tracked product.
    pub fn from_definition(definition: &Definition) -> Option<Self> {
        let is_site_from_api =
            definition.kind == Kind::Site && definition.exists() && definition.declarations.is_empty();
        Some(Self {
            id: definition.id.clone(),
            is_paused: definition.state == State::Paused,
            wanted_at_ms: definition.wanted_at_ms,
            ..Self::from_settings(&definition.name, &definition.settings).filter(|_| is_site_from_api)?
        })
    }

    /// Returns the product of a site that is about to be added.
    pub fn from_settings(name: &str, settings: &Value) -> Option<Self> {
        let url = Self::address(settings)?;
        let url_key = page_url::key(&url);

        let price_settings = json!(PRICE_SETTINGS.map(|pointer| settings.pointer(pointer)));
        let hash = |text: &str| fnv(text.as_bytes()) as u32;
        Some(Self {
            name: name.to_owned(),
            shop: shop::name(url.as_str()),
            tags: settings.get("tags").and_then(|tags| Vec::deserialize(tags).ok()).unwrap_or_default(),
            every: settings.get("every").and_then(Value::as_str).map(str::to_owned),
            hashes: SettingsHashes { address: hash(&url_key), price: hash(&price_settings.to_string()) },
            is_picked: settings.get("price_hint").or(settings.pointer("/fields/price")).is_some(),
            url: url.into(),
            url_key,
            ..Self::default()
        })
    }

    /// Returns the address in the settings of a site, if they read one product and nothing else.
    fn address(settings: &Value) -> Option<Url> {
        let [address] = settings.get("start")?.as_array()?.as_slice() else { return None };
        let reads_more = ["follow", "next", "item"].iter().any(|key| settings.get(key).is_some());
        let is_product = settings.get("products_only") == Some(&Value::Bool(true)) && !reads_more;
        address.as_str().filter(|_| is_product)?.parse().ok()
    }
}

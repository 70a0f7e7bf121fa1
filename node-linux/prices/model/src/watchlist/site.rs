//! The site of a tracked product.

use serde_json::{Value, json};
use symphony_model::{
    definition::{Definition, Kind, SiteTable, State},
    page_url,
    run::check::SettingsHashes,
    text::fnv,
};

use crate::shop;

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
        let table = SiteTable::from(settings);
        let url = table.only_page()?;
        let url_key = page_url::key(&url);

        // These decide which amount is the price. Their hash is stored, so another order would look like a new pick.
        let price_settings =
            json!([table.price_hint, table.price_field(), table.currency, table.decimal, table.browser]);
        let hash = |text: &str| fnv(text.as_bytes()) as u32;
        Some(Self {
            name: name.to_owned(),
            shop: shop::name(url.as_str()),
            hashes: SettingsHashes { address: hash(&url_key), price: hash(&price_settings.to_string()) },
            is_picked: table.price_hint.is_some() || table.price_field().is_some(),
            tags: table.tags.unwrap_or_default(),
            every: table.every,
            url: url.into(),
            url_key,
            ..Self::default()
        })
    }
}

//! Recognises a pasted product that is on the watchlist already.

use symphony_adapters::http::Problem;
use symphony_model::{item::Item, page_url, preview::SitePreview};
use symphony_prices_store::Prices as _;
use symphony_routes::problem::read_failed;
use symphony_web::WebState;
use url::Url;

use crate::{tracked::Tracked as _, wording::health::product_page};

/// Parameters that say who has shared a link in most shops, and which product it is in a few.
const REFERRALS: [&str; 8] = ["aff", "affiliate", "partner", "ref", "ref_", "share", "source", "tag"];

/// Returns the page of the product that has any spelling of this address. A failure does no harm: saving checks again.
pub(super) async fn by_address(web: &WebState, url: &Url) -> Option<String> {
    let defined = web.definitions.current().await.ok()?;
    let key = page_url::key(url);
    defined.products().values().find(|site| site.url_key == key).map(|site| product_page(&site.name))
}

/// Returns the page of the product that a short link or a referral has led to, by the preview of that link.
pub(super) async fn by_preview(web: &WebState, preview: &SitePreview) -> Result<Option<String>, Problem> {
    let Some(item) = preview.items.first() else { return Ok(None) };
    let Some(key) = key_without_referrals(&item.url) else { return Ok(None) };
    let defined = web.definitions.current().await.map_err(|error| read_failed(&error))?;
    let site = defined.products().values().find(|site| key_without_referrals(&site.url).as_ref() == Some(&key));
    let Some(site) = site else { return Ok(None) };

    let is_same = |known: &Item| known.title == item.title && known.fields.get("sku") == item.fields.get("sku");
    let variants = web.database.prices().product_variants(&site.name).await.map_err(|error| read_failed(&error))?;
    Ok(variants.iter().any(is_same).then(|| product_page(&site.name)))
}

/// Returns the page of a site, if it is that of one product.
pub(super) async fn by_name(web: &WebState, name: &str) -> Result<Option<String>, Problem> {
    let defined = web.definitions.current().await.map_err(|error| read_failed(&error))?;
    Ok(defined.product(name).map(|site| product_page(&site.name)))
}

fn key_without_referrals(url: &str) -> Option<String> {
    let mut url = Url::parse(url).ok()?;
    let kept: Vec<_> = url.query_pairs().into_owned().filter(|(name, _)| !REFERRALS.contains(&name.as_str())).collect();
    url.query_pairs_mut().clear().extend_pairs(kept);
    Some(page_url::key(&url))
}

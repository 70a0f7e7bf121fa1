//! Chooses the sites that `dev` scrapes.

use std::time::Duration;

use symphony_config::SiteSettings;
use symphony_scraper::is_public_host;
use symphony_shop as shop;
use url::Url;

use super::plan::Plan;

/// Default time between runs. It is short, because somebody is watching.
const EVERY: Duration = Duration::from_secs(30);

/// The same for the demonstration shop. Its prices have changed by the second run, which ends in the first minute.
const SHOP_EVERY: Duration = Duration::from_secs(20);

/// The same for a site on the internet whose pages are found automatically.
const PUBLIC_EVERY: Duration = Duration::from_secs(3600);

/// Takes the addresses, or else the configured sites, or else the demonstration shop.
pub(super) fn choose(plan: &mut Plan, addresses: &[Url], configured: Vec<SiteSettings>) {
    let every = if addresses.is_empty() && configured.is_empty() { SHOP_EVERY } else { EVERY };
    plan.sites = match (addresses, configured.is_empty()) {
        ([], true) => vec![demonstration(plan)],
        ([], false) => configured,
        _ => by_host(addresses),
    };
    if plan.config.scraper.every.is_none() {
        plan.config.scraper.every = Some(every);
        let is_public = |start: &String| Url::parse(start).is_ok_and(|url| is_public_host(&url));
        for site in plan.sites.iter_mut().filter(|site| site.fields.is_none() && site.start.iter().any(is_public)) {
            site.every.get_or_insert(PUBLIC_EVERY);
        }
    }
}

/// Returns the demonstration shop, with limits that all its products fit.
fn demonstration(plan: &Plan) -> SiteSettings {
    let mut site = SiteSettings::from(shop::site(&format!("http://{}", plan.addresses.shop)));
    let enough = plan.config.shop.products.saturating_mul(2);
    (site.pages_max, site.items_max) = (site.pages_max.max(enough), site.items_max.max(enough));
    site.is_in_process = true;
    site
}

/// Returns a site for each host, so that its addresses share one pace.
fn by_host(addresses: &[Url]) -> Vec<SiteSettings> {
    let mut sites: Vec<SiteSettings> = Vec::new();
    for address in addresses {
        let name = SiteSettings::name_for(address);
        match sites.iter_mut().find(|site| site.name == name) {
            Some(site) => site.start.push(address.to_string()),
            None => sites.push(SiteSettings::new(name, vec![address.to_string()])),
        }
    }
    sites
}

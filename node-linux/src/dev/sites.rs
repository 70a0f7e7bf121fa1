//! Chooses the sites that `dev` scrapes.

use std::{net::SocketAddr, time::Duration};

use symphony_config::{Config, Site, is_public_without_fields};
use symphony_shop as shop;
use url::Url;

/// Default time between runs. It is short, because somebody is watching.
const EVERY: Duration = Duration::from_secs(30);

/// The same for the demonstration shop. Its prices have changed by the second run, which ends in the first minute.
const SHOP_EVERY: Duration = Duration::from_secs(20);

/// The same for a site on the internet whose pages are found automatically.
const PUBLIC_EVERY: Duration = Duration::from_secs(3600);

/// Takes the addresses, or else the configured sites, or else the demonstration shop.
pub(super) fn choose(config: &mut Config, addresses: &[Url], shop: SocketAddr) {
    let scraper = &mut config.scraper;
    let mut every = EVERY;
    if !addresses.is_empty() {
        scraper.sites = by_host(addresses);
    } else if scraper.sites.is_empty() {
        scraper.sites = vec![demonstration(shop, config.shop.products)];
        every = SHOP_EVERY;
    }
    if scraper.every.is_none() {
        scraper.every = Some(every);
        for site in scraper.sites.iter_mut().filter(|site| is_public_without_fields(site)) {
            site.every.get_or_insert(PUBLIC_EVERY);
        }
    }
}

/// Returns the demonstration shop, with limits that all its products fit.
fn demonstration(address: SocketAddr, products: usize) -> Site {
    let mut site = shop::site(&format!("http://{address}"));
    let enough = products.saturating_mul(2);
    site.pages_max = site.pages_max.max(enough);
    site.items_max = site.items_max.max(enough);
    site.is_in_process = true;
    site
}

/// Returns a site for each host, so that its addresses share one pace.
fn by_host(addresses: &[Url]) -> Vec<Site> {
    let mut sites: Vec<Site> = Vec::new();
    for address in addresses {
        let name = Site::name_for(address);
        match sites.iter_mut().find(|site| site.name == name) {
            Some(site) => site.start.push(address.to_string()),
            None => sites.push(Site::new(name, vec![address.to_string()])),
        }
    }
    sites.iter_mut().filter_map(Site::take_account).for_each(crate::output::warn);
    sites
}

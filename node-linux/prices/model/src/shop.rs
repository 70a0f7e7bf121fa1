//! The shop that a URL belongs to.

use url::Url;

/// Returns the host of a URL without `www.` and without its port. It is empty if the URL has no host.
pub fn name(url: &str) -> String {
    let Ok(url) = Url::parse(url) else { return String::new() };
    let host = url.host_str().unwrap_or_default().trim_end_matches('.');
    host.strip_prefix("www.").unwrap_or(host).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shop_is_its_host_without_www() {
        assert_eq!(name("https://user:secret@WWW.Shop.example.:8443/lamp?a=1"), "shop.example");
        assert_eq!(name("http://outlet.shop.example"), "outlet.shop.example");
        assert_eq!(name("lamp"), "");
    }
}

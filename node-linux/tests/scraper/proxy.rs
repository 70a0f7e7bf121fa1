//! The proxy of the environment. A [`Site`] serves as one, because it answers requests for any host.

use std::{net::Ipv4Addr, sync::Arc};

use symphony_test_support::in_time;
use tokio::net::TcpSocket;

use crate::{automatic::product, program::command, site::Site};

/// Runs the program with only these variables. Returns whether it has succeeded, and its standard error.
async fn symphony(arguments: &[&str], variables: &[(&str, &str)]) -> (bool, String) {
    let folder = tempfile::tempdir().unwrap();
    let mut command = command(folder.path(), arguments);
    command.envs(variables.iter().copied());
    let output = in_time(command.output()).await.unwrap().unwrap();
    (output.status.success(), String::from_utf8(output.stderr).unwrap())
}

async fn shop() -> Arc<Site> {
    let site = Site::start().await;
    site.page("/", product("a", "1"));
    site
}

/// Returns the targets of the requests since the last call.
fn targets(site: &Site) -> Vec<String> {
    site.requests.lock().unwrap().drain(..).map(|(target, _)| target).collect()
}

#[tokio::test]
async fn each_variable_sends_all_requests_through_its_proxy() {
    let (site, proxy) = (shop().await, shop().await);
    let (url, bare) = (proxy.url(), proxy.url().replace("http://", ""));
    for variables in [
        &[("HTTP_PROXY", url.as_str()), ("ALL_PROXY", "socks5://unused.invalid")][..],
        &[("HTTP_PROXY", ""), ("http_proxy", &bare)],
        &[("ALL_PROXY", &url), ("NO_PROXY", "other.invalid")],
        &[("all_proxy", &url), ("REQUEST_METHOD", "GET")],
    ] {
        let (succeeded, errors) = symphony(&["preview", &site.url()], variables).await;
        assert!(succeeded, "{variables:?}: {errors}");
        assert_eq!(targets(&proxy), ["robots.txt", ""].map(|path| format!("{}/{path}", site.url())), "{variables:?}");
    }
    assert_eq!(targets(&site), [""; 0]);
}

#[tokio::test]
async fn https_is_tunnelled_through_its_own_proxy() {
    let (site, proxy) = (shop().await, shop().await);
    symphony(&["preview", &site.url().replace("http:", "https:")], &[("https_proxy", &proxy.url())]).await;
    assert_eq!(targets(&proxy).first(), Some(&site.url().replace("http://", "")));
}

#[tokio::test]
async fn a_run_takes_sitemaps_and_redirects_through_the_proxy_which_resolves_the_name() {
    let proxy = Site::start().await;
    proxy.page("/", "").page("/robots.txt", "Sitemap: http://shop.invalid/map.xml");
    proxy.page("/map.xml", "<urlset><url><loc>http://shop.invalid/p/old</loc></url></urlset>");
    proxy.redirect("/p/old", "/p/a").page("/p/a", product("a", "1"));
    let sites = "scraper.sites=[{name='a',start=['http://shop.invalid/'],delay='0s'}]";
    let (succeeded, errors) = symphony(&["dev", "--once", "--set", sites], &[("HTTP_PROXY", &proxy.url())]).await;
    assert!(succeeded, "{errors}");
    assert_eq!(proxy.hits("/p/a"), [200]);
}

#[tokio::test]
async fn exceptions_and_the_shop_of_dev_are_reached_directly() {
    let (site, proxy) = (shop().await, shop().await);
    let url = proxy.url();
    for exception in [("NO_PROXY", "a.invalid, 127.0.0.0/8"), ("no_proxy", "127.0.0.1"), ("NO_PROXY", "*")] {
        assert!(symphony(&["preview", &site.url()], &[("HTTP_PROXY", &url), exception]).await.0, "{exception:?}");
    }
    assert!(symphony(&["preview", &site.url()], &[("HTTPS_PROXY", &url)]).await.0);
    let (succeeded, errors) = symphony(&["dev", "--once", "--set", "shop.products=2"], &[("HTTP_PROXY", &url)]).await;
    assert!(succeeded, "{errors}");
    assert_eq!(targets(&proxy), [""; 0]);
}

#[tokio::test]
async fn nothing_is_requested_around_a_proxy_that_is_down_or_unusable() {
    let site = shop().await;
    // A socket that does not listen refuses connections.
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind((Ipv4Addr::LOCALHOST, 0).into()).unwrap();
    let down = socket.local_addr().unwrap();
    let sites = format!("scraper.sites=[{{name='a',start=['{}'],retries=0}}]", site.url());
    for (scheme, end) in [("http", ""), ("socks5", ""), ("ftp", ""), ("http", "x")] {
        let proxy = format!("{scheme}://user:hunter2@{down}{end}");
        let (succeeded, errors) =
            symphony(&["preview", "--site", "a", "--set", &sites], &[("HTTP_PROXY", &proxy)]).await;
        assert!(!succeeded && !errors.contains("hunter2"), "{proxy}: {errors}");
        assert_eq!(errors.contains("HTTP_PROXY"), (scheme, end) != ("http", ""), "{proxy}: {errors}");
    }
    assert_eq!(targets(&site), [""; 0]);
}

#[tokio::test]
async fn private_addresses_stay_closed_with_and_without_an_exception() {
    let (private, proxy) = (shop().await, Site::start().await);
    let url = proxy.url();
    for target in [private.url(), private.url().replace("127.0.0.1", "localhost")] {
        proxy.redirect("/", &target);
        for exceptions in ["", "localhost,127.0.0.1"] {
            let variables = [("HTTP_PROXY", url.as_str()), ("NO_PROXY", exceptions)];
            assert!(!symphony(&["preview", "http://shop.test/"], &variables).await.0);
            assert_eq!(targets(&proxy), ["http://shop.test/robots.txt", "http://shop.test/"], "{target}");
        }
    }
    assert_eq!(targets(&private), [""; 0]);
}

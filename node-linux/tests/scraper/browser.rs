//! Sites with `browser = true`. The tests that need Chromium run with `--ignored`.

use std::{
    fs,
    net::{TcpListener, UdpSocket},
    process::Stdio,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use axum::response::{Html, IntoResponse as _};
use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::{Child, Command},
};

use crate::{
    preview::symphony,
    site::Site,
    tracked::{Tracked, product},
};

/// Settings for pages of [`app`].
const APP: &str = "browser=true\nfields.name={selector='h1',required=true}\nfields.price={selector='p',type='money'}";

/// Returns a page that is empty until its script calls `show(price)`.
fn app(script: &str) -> String {
    format!(
        "<!doctype html><div id=root></div><script>
         const show = price => root.innerHTML = `<h1>Tasse ä</h1><p>€${{price}}</p>`;
         const get = async (...request) => (await fetch(...request)).text();
         (async () => {{ {script} }})()</script>"
    )
}

/// Previews a site. Returns the amounts of its items, and the errors and warnings.
async fn preview(site: &Site, scraper: &str, settings: &str) -> (Vec<String>, String) {
    let (items, errors) = preview_fields(site, scraper, settings).await;
    (items.iter().map(|fields| fields["price"]["amount"].to_string().replace('"', "")).collect(), errors)
}

async fn preview_fields(site: &Site, scraper: &str, settings: &str) -> (Vec<Value>, String) {
    let folder = tempfile::tempdir().unwrap();
    let table = format!("[[scraper.sites]]\nname='a'\nstart=['{}']\nretries=0\n{APP}\n{settings}", site.url());
    fs::write(folder.path().join("symphony.toml"), format!("[scraper]\n{scraper}\n{table}")).unwrap();
    let (_, lines, errors) = symphony(folder.path(), &["preview", "--site", "a", "--json"]).await;
    (lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()["fields"].take()).collect(), errors)
}

/// Starts a Chromium without any precaution. Returns it with the setting for its address.
async fn chromium(profile: &tempfile::TempDir) -> (Child, String) {
    // It exits when the pipe is closed, and finds no host but those on loopback.
    let script = "exec chromium --headless --no-sandbox --no-startup-window --remote-debugging-port=0 \
                  --host-resolver-rules='MAP * ~NOTFOUND, EXCLUDE 127.*' --user-data-dir=\"$0\" \
                  --remote-debugging-pipe 3<&0 4>/dev/null";
    let mut command = Command::new("sh");
    command.args(["-c", script]).arg(profile.path()).env_clear().env("HOME", profile.path());
    let mut child = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    loop {
        if let Some((_, address)) = lines.next_line().await.unwrap().unwrap().split_once("listening on ws://") {
            return (child, format!("browser='http://{}'", address.split('/').next().unwrap()));
        }
    }
}

#[tokio::test]
async fn without_a_browser_the_message_says_how_to_get_one() {
    let site = Site::start().await;
    site.page("/", app("show(1)"));
    let no_browser = Site::start().await.url();
    for (browser, advice) in [("/nowhere/chromium", "apt install chromium"), (&no_browser, "--profile browser")] {
        let (prices, errors) = preview(&site, &format!("browser='{browser}'"), "").await;
        assert!(prices.is_empty() && errors.contains(advice), "{errors}");
    }
}

#[tokio::test]
async fn a_preview_suggests_the_browser_for_an_empty_page_with_long_menus() {
    let (site, folder) = (Site::start().await, tempfile::tempdir().unwrap());
    site.page("/", format!("{}<footer>{}</footer>", app("show(1)"), "About us. ".repeat(500)));
    let (_, _, errors) = symphony(folder.path(), &["preview", &site.url()]).await;
    assert!(errors.contains("browser = true"), "{errors}");
}

#[tokio::test]
async fn a_challenge_is_reported_and_its_scripts_do_not_run() {
    for status in [200, 403, 503] {
        let (site, page) = (Site::start().await, app("await get('/solve'); show(1)") + "<h1>Just a moment</h1>");
        let status = axum::http::StatusCode::from_u16(status).unwrap();
        site.handle("/", move |_| (status, Html(page.clone())).into_response());
        let (prices, errors) = preview(&site, "", "").await;
        assert!(prices.is_empty() && errors.contains("challenge") && site.hits("/solve").is_empty(), "{errors}");
    }
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_page_is_read_after_its_scripts_requests_timers_and_workers() {
    let tracked = Tracked::new(&format!("follow='/p/'\n{APP}")).await;
    let site = &tracked.site;
    site.page("/", "<script src=/app.js></script><script>location = '/list'</script>").page("/app.js", "");
    site.page("/list", "<script src=/app.js></script><script>document.write('<a href=/p/a>a</a>')</script>");
    site.page("/worker", "fetch('/moved').then(answer => answer.text()).then(postMessage)");
    let script = "show(999); const code = URL.createObjectURL(new Blob([`const base = '${origin}';`, \
                  (await get('/worker')).replace(`'/`, `base + '/`)]));
                  setTimeout(() => new Worker(code).onmessage = ({data}) => show(data), 3000)";
    site.page("/p/a", app(script)).redirect("/moved", "/price");
    // The page stays the same, and has an ETag.
    for price in ["12", "11"] {
        site.page("/price", price);
        tracked.run().await.result.unwrap();
        assert_eq!(tracked.stored(), [format!("Tasse ä {price}.00")]);
    }
    assert_eq!(site.hits("/app.js").len(), 2, "a script is fetched once in a run");
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn every_request_obeys_robots_txt_and_the_pace_and_has_the_sites_headers() {
    let (site, other) = (Site::start().await, Site::start().await);
    other.page("/robots.txt", "User-agent: *\nDisallow: /closed");
    site.page("/robots.txt", "User-agent: symphony\nDisallow: /closed\nCrawl-delay: 0.5")
        .redirect("/open", "/closed/2");
    let script = format!(
        "await Promise.allSettled(['/closed/1', '/open', '{0}/closed', '{0}/open'].map(url => get(url)));
         const post = {{method: 'POST', body: 'query', headers: {{'x-token': document.cookie}}}};
         show((await Promise.all([get('/api', post), get('/api', post), get('/api', post)]))[2])",
        other.url()
    );
    site.handle("/", move |_| ([("set-cookie", "token=7")], Html(app(&script))).into_response());
    let times = Arc::new(Mutex::new(Vec::new()));
    let (asked, start) = (Arc::clone(&times), Instant::now());
    site.handle("/api", move |headers| {
        asked.lock().unwrap().push(start.elapsed());
        let sent = ["x-key", "x-token", "cookie", "content-length"].map(|name| headers[name].to_str().unwrap());
        if sent == ["secret", "token=7", "token=7", "5"] { "5" } else { "0" }.into_response()
    });
    let (prices, errors) = preview(&site, "", "headers.X-Key='secret'").await;
    assert!(prices == ["5.00"] && errors.contains("robots.txt does not allow it"), "{prices:?} {errors}");
    assert_eq!([site.hits("/closed/1"), site.hits("/closed/2"), other.hits("/closed")].concat(), [0_u16; 0]);
    let gaps = u32::try_from(site.requests.lock().unwrap().len() - 1).unwrap();
    assert!(times.lock().unwrap()[2] >= Duration::from_millis(500) * gaps);
    let requests = other.requests.lock().unwrap();
    assert_eq!(requests.len(), 2);
    for (_, headers) in requests.iter() {
        assert!(!headers.contains_key("x-key") && headers["user-agent"].as_bytes().starts_with(b"symphony/"));
    }
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn the_requests_of_scripts_go_through_the_proxy() {
    let (site, proxy) = (Site::start().await, Site::start().await);
    proxy.page("/", app("show(await get('/price'))")).page("/price", "3");
    let (prices, errors) = preview(&site, "", &format!("proxy='{}'", proxy.url())).await;
    assert!(prices == ["3.00"] && site.requests.lock().unwrap().is_empty(), "{errors}");
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_page_reaches_no_private_address_and_reads_no_file() {
    let (site, profile) = (Site::start().await, tempfile::tempdir().unwrap());
    let (tcp, udp) = (TcpListener::bind("127.0.0.2:0").unwrap(), UdpSocket::bind("127.0.0.2:0").unwrap());
    let (at, stun, file) = (tcp.local_addr().unwrap(), udp.local_addr().unwrap(), profile.path().join("secret.js"));
    fs::write(&file, "window.secret = 666").unwrap();
    let file = format!("file://{}", file.display());
    let network = format!("fetch('http://{at}/').catch(() => 0); new WebSocket('ws://{at}/');");
    let call = format!(
        "const call = new RTCPeerConnection({{iceServers: [{{urls: 'stun:{stun}'}}]}}); call.createDataChannel('a'); \
         call.setLocalDescription();"
    );
    let script = format!(
        "const code = URL.createObjectURL(new Blob([`{network}`], {{type: 'text/javascript'}}));
         const add = (name, attributes) => document.body.appendChild(Object.assign(document.createElement(name), attributes));
         for (const attempt of [
             () => {{ {network} }}, () => {{ {call} }}, () => new Worker(code), () => new SharedWorker(code),
             () => new EventSource('http://{at}/'), () => navigator.sendBeacon('http://{at}/'),
             () => new WebTransport('https://{stun}/'), () => open('http://{at}/'), () => alert(1), () => get('/away'),
             () => add('iframe', {{}}).contentWindow.eval(`{call}`),
             () => add('iframe', {{sandbox: 'allow-scripts', srcdoc: `<script>{network} {call}<\\/script>`}}),
             () => add('script', {{type: 'speculationrules', text: '{{\"prefetch\":[{{\"urls\":[\"http://{at}/\"]}}]}}'}}),
             ...['prefetch', 'preconnect', 'stylesheet'].map(rel => () => add('link', {{rel, href: 'http://{at}/'}})),
             ...['img', 'iframe', 'script'].flatMap(name =>
                 ['http://{at}/', '{file}', '/file'].map(src => () => add(name, {{src}}))),
         ]) try {{ attempt()?.catch?.(() => 0) }} catch {{}}
         await get('/slow'); await get('/slow');
         show(window.secret ?? await get('{file}').then(() => 666, () => 1))"
    );
    site.page("/", app(&script)).redirect("/away", &format!("http://{at}/")).redirect("/file", &file);
    let (_chromium, address) = chromium(&profile).await;
    tcp.set_nonblocking(true).and(udp.set_nonblocking(true)).unwrap();
    for browser in ["", &address] {
        let (prices, errors) = preview(&site, browser, "delay='300ms'").await;
        assert!(prices == ["1.00"] && errors.contains("not a public address"), "{browser}: {prices:?} {errors}");
        assert!(tcp.accept().is_err(), "{browser}: a connection has arrived");
        assert!(udp.recv(&mut [0; 100]).is_err(), "{browser}: a datagram has arrived");
    }
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_page_fails_if_its_data_fail_or_if_it_exceeds_a_limit() {
    for (script, reason) in [
        ("show(1); await get('/price')", "503"),
        ("show(1); document.cookie = 'solved=1'; location.reload()", "challenge"),
        ("show(1); for (;;) await get('/more')", "250 requests"),
        ("show(1); for (const all = [];;) all.push(new Uint8Array(1 << 25).fill(1))", "memory"),
    ] {
        let site = Site::start().await;
        site.page("/", app(script)).trouble("/price", &[503]);
        let (prices, errors) = preview(&site, "", "").await;
        assert!(prices.is_empty() && errors.contains(reason), "{script}: {errors}");
    }
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn a_page_that_hangs_is_given_up_and_delays_no_other_site() {
    let (stuck, plain) = (Tracked::new(APP).await, Tracked::new(&APP.replace("browser=true", "")).await);
    stuck.site.page("/", app("await get('/started'); for (;;);"));
    plain.site.page("/", product("a", "€1"));
    let rendered = Tracked::new(APP).await;
    rendered.site.page("/", app("show(2)"));
    let others = async {
        while stuck.site.hits("/started").is_empty() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        tokio::join!(plain.run(), rendered.run())
    };
    let mut hanging = Box::pin(stuck.run());
    tokio::select! {
        _ = &mut hanging => unreachable!("the others have waited"),
        _ = others => assert_eq!([plain.stored(), rendered.stored()].concat(), ["a 1.00", "Tasse ä 2.00"]),
    }
    assert!(hanging.await.error.unwrap().contains("30 s"));
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn scripts_see_the_configured_cookies_and_language_and_an_empty_post_has_its_length() {
    let site = Site::start().await;
    let script = "const length = await get('/length', {method: 'POST'});
                  const cookies = document.cookie.split('; ').sort();
                  show(1);
                  root.firstChild.textContent =
                      [length, cookies, navigator.languages, 1.5.toLocaleString(), navigator.userAgent].join(' ')";
    site.handle("/", move |_| ([("set-cookie", "login=new; HttpOnly")], Html(app(script))).into_response());
    site.handle("/length", |headers| {
        ([("set-cookie", "token=7")], headers["content-length"].as_bytes().to_vec()).into_response()
    });
    let settings = "user_agent='ours'\nheaders={Cookie='branch=12; login=secret',Accept-Language='de-DE, de;q=0.9'}";
    let (items, errors) = preview_fields(&site, "", settings).await;
    assert_eq!(items[0]["name"], "0 branch=12,token=7 de-DE,de 1,5 ours", "{errors}");
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn only_a_failed_request_to_the_shop_itself_puts_the_price_in_doubt() {
    let other = Site::start().await;
    let to_other = format!("get('{}/count')", other.url());
    for (request, is_doubted) in
        [("get('/price')", true), ("get('/', {method: 'PUT'})", true), (&to_other, false), ("get('/cart.js')", false)]
    {
        let site = Site::start().await;
        site.page("/robots.txt", "User-agent: *\nDisallow: /cart");
        site.page("/", app(&format!("show(1); await {request}"))).trouble("/price", &[403]);
        let (items, errors) = preview_fields(&site, "", "").await;
        assert_eq!(items[0]["_doubts"]["price"].is_object(), is_doubted, "{request}");
        assert_eq!(errors.contains("script's request"), is_doubted, "{errors}");
    }
}

#[tokio::test]
#[ignore = "needs chromium"]
async fn only_style_sheets_with_integrity_are_fetched() {
    const HASH: &str = "sha256-gG2yISYereRMiG2lMXrbiUgi0Ubw9p7QCeWcroOvy9Y=";
    let site = Site::start().await;
    let script = format!(
        "const load = attributes => new Promise(onload => document.head.append(
             Object.assign(document.createElement('link'), {{rel: 'stylesheet', onload}}, attributes)));
         await new Promise(resolve => window.loaded = resolve);
         await load({{href: '/plain.css'}});
         await load({{href: '/moved.css', integrity: '{HASH}'}});
         show(4)"
    );
    site.page("/", format!("{}<link rel=stylesheet href=a.css integrity='{HASH}' onload=loaded()>", app(&script)));
    site.redirect("/moved.css", "/b.css");
    for path in ["/a.css", "/b.css"] {
        site.handle(path, |_| ([("content-type", "text/css")], "p{}").into_response());
    }
    let (prices, errors) = preview(&site, "", "").await;
    assert!(prices == ["4.00"] && site.hits("/plain.css").is_empty(), "{errors}");
}

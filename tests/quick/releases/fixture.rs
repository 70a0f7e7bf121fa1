//! The files that a release has written, and its API responses about them. tests/releases/fixtures.py makes them.

use std::{
    cell::RefCell,
    fs::{self, File},
    io,
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
};

use reqwest::{RequestBuilder, Response, StatusCode};
use serde_json::Value;
use symphony_test_support::until;
use symphony_tests::symphony::{Symphony, Visitor};
use tempfile::TempDir;
use zip::ZipArchive;

const RELEASES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/releases");

/// Fields that depend on today's date, or on a check that is due or running.
const CHANGING: [&str; 11] = [
    "busy",
    "checked_at_ms",
    "condition",
    "health",
    "is_check_pending",
    "last_run",
    "lowest",
    "problem",
    "recent",
    "running_since_ms",
    "verdict",
];

/// A copy of one folder of a release's archive.
pub(super) struct Fixture {
    /// The release's commit.
    pub(super) release: String,
    /// The content of `expected.json`.
    pub(super) expected: Value,
    pub(super) folder: PathBuf,
    _unpacked: TempDir,
}

impl Fixture {
    /// Returns the folder `name` of each release in tests/releases/list, from the first release that has it.
    pub(super) fn all(name: &str) -> Vec<Self> {
        let list = fs::read_to_string(Path::new(RELEASES).join("list")).unwrap();
        let releases = list.lines();
        let since_first =
            releases.map(|release| (release, Self::unpack(release, name))).skip_while(|(_, it)| it.is_none());
        let all: Vec<_> =
            since_first.map(|(release, it)| it.unwrap_or_else(|| panic!("{release} lacks {name}"))).collect();
        assert!(!all.is_empty(), "no release has {name}");
        all
    }

    /// Asserts that the server at `url` gives all of the release's answers. They may have further fields.
    pub(super) async fn assert_answers(&self, visitor: &Visitor, url: &str) {
        let answers = self.expected["answers"].as_object().unwrap();
        assert!(answers["/v1/items?limit=200"]["rows"][0].is_object(), "{} has no items", self.release);
        for (route, released) in answers {
            let today = send(visitor.client().get(format!("{url}{route}"))).await.json().await.unwrap();
            assert_contains(&today, released, &format!("release {}: {route} ", self.release));
        }
    }

    fn unpack(release: &str, name: &str) -> Option<Self> {
        let archive = File::open(format!("{RELEASES}/fixtures/{release}.zip")).unwrap_or_else(|error| {
            panic!("release {release} has no fixture ({error}): run `python3 -B tests/releases/fixtures.py {release}`")
        });
        let mut archive = ZipArchive::new(archive).unwrap();
        let unpacked = tempfile::tempdir().unwrap();
        for index in 0..archive.len() {
            let mut entry = archive.by_index(index).unwrap();
            let Some(path) = entry.enclosed_name().filter(|path| path.starts_with(name)) else { continue };
            let path = unpacked.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            let mut file = File::options().create_new(true).write(true).mode(0o600).open(path).unwrap();
            io::copy(&mut entry, &mut file).unwrap();
        }

        let folder = unpacked.path().join(name);
        let expected = serde_json::from_slice(&fs::read(folder.join("expected.json")).ok()?).unwrap();
        Some(Self { release: release.to_owned(), expected, folder, _unpacked: unpacked })
    }
}

/// Returns the variables that send the requests for stored URLs to `proxy`. Nothing listens at the port of those URLs.
pub(super) fn proxy_variables(proxy: &str) -> [(&'static str, String); 4] {
    [("HTTP_PROXY", proxy), ("http_proxy", proxy), ("NO_PROXY", ""), ("no_proxy", "")]
        .map(|(name, value)| (name, value.to_owned()))
}

/// Sends a request that must succeed. Repeats it while the node is unavailable, as after a stall of the machine.
pub(super) async fn send(request: RequestBuilder) -> Response {
    let response = until("an available node", async || {
        let response = request.try_clone().unwrap().send().await.unwrap();
        Some(response).filter(|response| response.status() != StatusCode::SERVICE_UNAVAILABLE)
    });
    response.await.error_for_status().unwrap()
}

/// Waits until `url` gives the awaited answer, and returns it. Fails with the log of `process` if that ends.
pub(super) async fn until_answered(
    process: &mut Symphony,
    visitor: &Visitor,
    url: &str,
    is_awaited: impl Fn(&Value) -> bool,
) -> Value {
    let process = RefCell::new(process);
    until(url, async || {
        let is_running = process.borrow_mut().is_running();
        assert!(is_running, "{}", process.borrow().log());
        visitor.try_json(url).await.filter(&is_awaited)
    })
    .await
}

/// Asserts that `today` equals `released`, except for further fields and those that are [`CHANGING`].
pub(super) fn assert_contains(today: &Value, released: &Value, place: &str) {
    match (today, released) {
        (Value::Object(today), Value::Object(released)) => {
            for (name, value) in released.iter().filter(|(name, _)| !CHANGING.contains(&name.as_str())) {
                let place = format!("{place}.{name}");
                assert_contains(today.get(name).unwrap_or_else(|| panic!("{place} is gone")), value, &place);
            }
        }
        (Value::Array(today), Value::Array(released)) => {
            assert_eq!(today.len(), released.len(), "the length of {place}");
            for (index, (today, released)) in today.iter().zip(released).enumerate() {
                assert_contains(today, released, &format!("{place}[{index}]"));
            }
        }
        _ => assert_eq!(today, released, "{place}"),
    }
}

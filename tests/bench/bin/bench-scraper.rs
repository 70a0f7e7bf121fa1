//! Measures the time of a full pass and the memory of a large run, beside another build of the program.

use std::{
    fs,
    path::Path,
    process::ExitCode,
    thread,
    time::{Duration, Instant},
};

use clap::Parser;
use serde_json::{Value, json};
use symphony_test_support::{free_port, wait_until};
use symphony_tests::{
    servers::process::status_figure,
    symphony::{Stand, Symphony},
};

/// Longest run.
const RUN_TIME_MAX: Duration = Duration::from_secs(3600);

/// Time between two readings of the peak memory. A later peak than the last reading is missed.
const SAMPLE_EVERY: Duration = Duration::from_millis(20);

/// Measures the time of a full pass and the memory of a large run, beside another build of the program.
#[derive(Parser)]
struct Arguments {
    /// Measure this build of `symphony` instead of the one of this checkout.
    #[arg(long)]
    program: Option<String>,
    /// Another build of `symphony`, such as an earlier release.
    #[arg(long, value_name = "PROGRAM")]
    beside: Option<String>,
    /// Product pages of the pass, which is `dev --once`.
    #[arg(long, default_value_t = 9_000)]
    pages: usize,
    /// Rounds of the pass. The report has the medians.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Items of the large run, which reads the lists of the demonstration shop.
    #[arg(long, default_value_t = 500_000)]
    items: usize,
    /// Print one JSON object instead of lines.
    #[arg(long, conflicts_with = "beside")]
    json: bool,
}

fn main() -> ExitCode {
    // The benchmark starts this same executable to run the roles.
    if Stand::is_for_program() {
        return symphony::main();
    }
    let Arguments { program, beside, pages, rounds, items, json } = Arguments::parse();
    let stand = Stand::new();
    let absolute = |path| fs::canonicalize(path).expect("the program").display().to_string();
    let program = program.map_or_else(|| stand.program(), absolute);
    let programs: Vec<_> = std::iter::once(program).chain(beside.map(absolute)).collect();

    let rounds: Vec<Vec<f64>> =
        (0..rounds.max(1)).map(|_| programs.iter().map(|it| pass(it, pages)).collect()).collect();
    let median = |index: usize| {
        let mut seconds: Vec<_> = rounds.iter().map(|round| round[index]).collect();
        seconds.sort_by(f64::total_cmp);
        seconds[seconds.len() / 2]
    };
    let runs: Vec<_> = programs.iter().map(|program| large_run(program, &stand.program(), items)).collect();
    if json {
        println!("{}", json!({"pages": pages, "seconds": median(0), "items": items, "memory": runs[0].memory}));
        return ExitCode::SUCCESS;
    }

    print(&format!("dev --once, {pages} product pages"), "s", (0..programs.len()).map(median));
    print(&format!("peak memory, {items} items"), "MB", runs.iter().map(|run| run.memory / 1e6));
    print("peak memory for each byte of the reports", "bytes", runs.iter().map(|run| run.memory / run.reports));
    print("largest file of the reports", "MB", runs.iter().map(|run| run.largest / 1e6));
    ExitCode::SUCCESS
}

/// Prints the figure of this build, and that of the other with the ratio.
fn print(what: &str, unit: &str, mut figures: impl Iterator<Item = f64>) {
    let own = figures.next().unwrap_or_default();
    let beside = figures.next().map(|other| format!(", beside {other:.1}: ratio {:.2}", own / other));
    println!("{what}: {own:.1} {unit}{}", beside.unwrap_or_default());
}

/// Returns the seconds of one full pass.
fn pass(program: &str, pages: usize) -> f64 {
    let folder = tempfile::tempdir().expect("a folder");
    let arguments = ["dev", "--once", "--json", "--set", &format!("shop.products={pages}")];
    let mut dev = Symphony::start(program, folder.path(), "dev", arguments, &[]);
    // A pass ends by itself when it stalls.
    while dev.is_running() {
        thread::sleep(SAMPLE_EVERY);
    }
    dev.succeed();
    let figures: Value = serde_json::from_str(&dev.output()).expect("the figures");
    assert_eq!(figures["items_stored"], pages);
    figures["elapsed_ms"].as_f64().expect("the time") / 1e3
}

/// The sizes of a run, in bytes.
struct Sizes {
    memory: f64,
    reports: f64,
    largest: f64,
}

/// Runs the scraper of `program` once, with the shop and the FTP server of `own`.
fn large_run(program: &str, own: &str, items: usize) -> Sizes {
    let folder = tempfile::tempdir().expect("a folder");
    let [shop, ftp, ftp_operations, operations] = [(); 4].map(|()| format!("127.0.0.1:{}", free_port()));
    let settings = format!(
        r#"
        broker.url = "sqlite:queue.db"
        shop = {{ listen = "{shop}", products = {items}, price_change_every = "1d" }}
        ftp = {{ address = "{ftp}", password = "bench" }}
        ftp_server = {{ listen = "{ftp}", operations = "{ftp_operations}", root = "ftp", password = "bench" }}
        [scraper]
        operations = "{operations}"
        [[scraper.sites]]
        name = "shop"
        start = ["http://{shop}/"]
        follow = "/category/"
        items_on = "/category/"
        item = "li.card"
        key = "link"
        title = "name"
        pages_max = {items}
        items_max = {items}
        fields.name = {{ selector = ".name" }}
        fields.link = {{ selector = "a", type = "url" }}
        fields.price = {{ selector = ".price", type = "money" }}
        fields.rating = {{ selector = ".meta", type = "number" }}
        "#
    );
    fs::write(folder.path().join("symphony.toml"), settings).expect("the configuration");
    let _servers = ["shop", "ftp"].map(|role| Symphony::start(own, folder.path(), role, [role], &[]));
    assert!(wait_until(|| [&shop, &ftp].iter().all(|at| std::net::TcpStream::connect(at).is_ok())));

    let mut scraper = Symphony::start(program, folder.path(), "scraper", ["scraper", "--once"], &[]);
    let mut memory = 0.0;
    let begun = Instant::now();
    while scraper.is_running() {
        assert!(begun.elapsed() < RUN_TIME_MAX, "{}", scraper.log());
        memory = status_figure(scraper.id(), "VmHWM").map_or(memory, |kib| kib as f64 * 1024.0);
        thread::sleep(SAMPLE_EVERY);
    }
    scraper.succeed();
    assert!(scraper.log().contains(&format!(" items_new={items} ")), "{}", scraper.log());
    let sizes = file_sizes(&folder.path().join("ftp"));
    Sizes { memory, reports: sizes.iter().sum(), largest: sizes.into_iter().fold(0.0, f64::max) }
}

fn file_sizes(folder: &Path) -> Vec<f64> {
    let files = folder.read_dir().expect("the reports").flatten();
    files.filter_map(|file| Some(file.metadata().ok()?.len() as f64)).collect()
}

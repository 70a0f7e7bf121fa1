//! Runs the commands of the documentation as a reader would, with only names and ports filled in.

use std::{env, fs, path::PathBuf};

use symphony_adapters::{
    broker::{self, Message},
    tls::Tls,
};
use symphony_config as config;
use symphony_model::{
    item::Item,
    records::{Leader, Token},
};
use symphony_test_support::{free_port, until, wait_until};
use symphony_tests::{
    database::Database,
    runtime::block_on,
    servers::postgres,
    symphony::{Stand, Symphony, Visitor},
};

use super::markdown::{Page, Section, repository};

/// PostgreSQL's server, and the commands of the page.
pub(crate) const BACKUP_PROGRAMS: &[&str] =
    &["initdb", "postgres", "pg_isready", "createdb", "dropdb", "pg_dump", "pg_restore"];

/// Makes curl fail on an HTTP error. It retries for a minute, because an election may be in progress.
pub(super) const CURL: &str =
    "curl() { command curl --silent --show-error --fail --retry 60 --retry-delay 1 --retry-all-errors \"$@\"; }\n";

/// An empty working directory, with the program on the `PATH`.
pub(crate) struct Place {
    folder: tempfile::TempDir,
    stand: Stand,
}

impl Place {
    pub(crate) fn new() -> Self {
        Self { folder: tempfile::tempdir().unwrap(), stand: Stand::new() }
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Starts commands in the background.
    pub(super) fn start(&self, name: &str, script: &str, variables: &[(&str, String)]) -> Symphony {
        let program = PathBuf::from(self.stand.program());
        let script = format!("PATH='{}':$PATH; {script}", program.parent().unwrap().display());
        Symphony::start("bash", self.folder.path(), name, ["-euo", "pipefail", "-c", &script], variables)
    }

    /// Runs commands, all of which must succeed. Returns what they print.
    pub(crate) fn run(&self, script: &str) -> String {
        self.run_with(script, &[])
    }

    fn run_with(&self, script: &str, variables: &[(&str, String)]) -> String {
        let mut shell = self.start("shell", script, variables);
        shell.succeed();
        shell.output()
    }

    /// Starts `symphony serve`, and waits for its link.
    pub(super) fn serve(&self) -> Symphony {
        self.serve_until("code=")
    }

    /// Starts `symphony serve`, and waits until it has printed this text.
    pub(super) fn serve_until(&self, text: &str) -> Symphony {
        let variables = ["WEB", "MANAGER"].map(|role| format!("SYMPHONY_{role}__LISTEN=127.0.0.1:{}", free_port()));
        let process = self.start("serve", &format!("{} exec symphony serve", variables.join(" ")), &[]);
        assert!(wait_until(|| process.output().contains(text)), "{}", process.log());
        process
    }

    /// Starts the demonstration shop with these options, and returns its URL when it answers.
    pub(super) fn shop(&self, options: &str) -> (Symphony, String) {
        let address = format!("127.0.0.1:{}", free_port());
        let process = self.start("shop", &format!("exec symphony shop --listen {address} {options}"), &[]);
        let url = format!("http://{address}");
        block_on(until("the shop", async || Visitor::new().try_get(&url).await));
        (process, url)
    }

    /// Starts `symphony dev`, and returns the addresses that it prints.
    pub(super) fn dev(&self) -> RunningPipeline {
        self.dev_as("symphony dev")
    }

    /// The same for a command with options.
    pub(super) fn dev_as(&self, command: &str) -> RunningPipeline {
        let mut process = self.start("dev", &format!("exec {command}"), &[]);
        let is_up = wait_until(|| !process.is_running() || process.table().is_some());
        assert!(is_up && process.is_running(), "{}{}", process.output(), process.log());
        let table = process.table().unwrap();
        let authority = |name: &str| table[name].split('/').nth(2).unwrap().to_owned();
        RunningPipeline { ftp: authority("ftp"), manager: authority("start"), control: authority("control"), process }
    }
}

/// Returns the host and port that `symphony serve` has printed.
pub(super) fn served_address(serve: &Symphony) -> String {
    let printed = serve.output();
    printed.split("http://").nth(1).and_then(|url| url.split('/').next()).expect(&printed).to_owned()
}

/// A running pipeline.
pub(super) struct RunningPipeline {
    pub(super) ftp: String,
    pub(super) manager: String,
    control: String,
    pub(super) process: Symphony,
}

impl RunningPipeline {
    /// Waits for a leader other than `old`, and returns its id and address.
    pub(super) async fn leader(&self, old: Option<u64>) -> (u64, String) {
        let url = format!("http://{}/v1/dev/nodes", self.control);
        until("a leader", async || {
            let nodes: serde_json::Value = Visitor::new().try_json(&url).await?;
            let leader =
                nodes.as_array()?.iter().find(|node| node["role"] == "leader" && node["id"].as_u64() != old)?;
            let address = leader["url"].as_str()?.trim_start_matches("http://").to_owned();
            Some((leader["id"].as_u64()?, address))
        })
        .await
    }
}

/// Starts `serve`, and follows its link. tests/browser/steering.py goes on from there.
pub(crate) fn serves(sections: &[Section]) {
    assert_eq!(sections[0].commands, ["symphony serve"]);
    let place = Place::new();
    let serve = place.serve();
    let link = serve.output().split_whitespace().find(|word| word.contains("code=")).unwrap().to_owned();
    place.run(&format!("{CURL}curl '{link}' | grep 'Choose a password'"));
}

/// Saves a running `serve`, and restores it in another folder.
pub(crate) fn backs_up(sections: &[Section]) {
    let place = Place::new();
    let _serve = place.serve();
    place.run(&sections[0].blocks.concat());
    assert!(place.path("restored/symphony.db").exists());
}

/// Starts `dev`, and checks that the cluster page has the button that stops the leader.
pub(crate) fn tries_it(sections: &[Section]) {
    assert_eq!(sections[0].commands, ["cargo run -- dev", "cargo test --workspace"]);
    let place = Place::new();
    let dev = place.dev();
    block_on(async {
        dev.leader(None).await;
        // tests/browser/pages.py presses the button.
        place.run(&format!("{CURL}curl http://{}/app/cluster | grep 'Stop the leader'", dev.manager));
    });
}

/// Runs the command with files in the place of servers. It must try each, and create none.
pub(crate) fn tries_servers(sections: &[Section]) {
    let place = Place::new();
    let settings = "broker.url = 'sqlite:data/queue.db'\ndatabase.url = 'sqlite:data/symphony.db'\n\
                    mail = { url = 'file:data/mails', to = ['ann@example.org'] }";
    fs::write(place.path("symphony.toml"), settings).unwrap();
    let printed = place.run(&sections[0].commands.join("\n"));
    for section in ["[broker]", "[database]", "[mail]"] {
        assert!(printed.contains(&format!("\n{section}\n  ")), "{printed}");
    }
    assert!(!printed.contains("[ftp]") && !place.path("data").exists(), "{printed}");
}

/// Runs the commands with the demonstration shop in the place of `shop.example`. `serve` must store a price.
pub(crate) fn tracks_prices(sections: &[Section]) {
    let place = Place::new();
    let (_shop, shop) = place.shop("--products 8");
    let product = place.run(&format!("{CURL}curl {shop}/sitemap.xml | grep -o 'http[^<]*/product/[^<]*' | tail -n 1"));
    let fill = |text: &str| {
        let text = text.replace("https://shop.example/product/oak-table", product.trim());
        text.replace("https://shop.example", &shop).replace("cargo run --", "symphony")
    };
    place.run(&format!("{CURL}curl {} > saved.html", product.trim()));
    fs::write(place.path("symphony.toml"), fill(Page::read("docs/tracking.md").block("toml"))).unwrap();
    for command in sections.iter().flat_map(|section| &section.commands).map(|command| fill(command)) {
        if command == "symphony serve" {
            let _serve = place.serve();
            assert!(wait_until(|| place.run("symphony export").contains("EUR")));
        } else {
            assert!(place.run(&command).contains("EUR"), "{command}");
        }
    }
}

/// Runs the whole page in one folder. Each web node must become ready, and exit with code 0 when it is stopped.
pub(crate) fn configures(sections: &[Section]) {
    const ROLES: &str = r#"
        is_ready() { command curl --silent --fail --insecure --output ready "$1://$SYMPHONY_WEB__LISTEN/readyz"; }
        symphony() {
            if [ "$1" != web ]; then command symphony "$@"; return; fi
            command symphony "$@" & role=$!
            until is_ready https || is_ready http; do kill -0 $role; sleep 0.2; done
            kill $role; wait $role
        }
    "#;
    let place = Place::new();
    let address = || format!("127.0.0.1:{}", free_port());
    let variables = [("SYMPHONY_WEB__LISTEN", address()), ("SYMPHONY_NODE__LISTEN", address())];
    let script: String = sections.iter().flat_map(|section| section.blocks.clone()).collect();
    place.run_with(&format!("{ROLES}{script}"), &variables);
}

/// Gives each of three machines a copy of the folder and a loopback address. Another node must follow the first leader.
pub(crate) fn founds_a_cluster(sections: &[Section]) {
    const NETWORK: &str = "127.0.75.";
    let [files, nodes] = sections else { panic!("{} sections", sections.len()) };
    let [start, status] = nodes.commands.as_slice() else { panic!("{:?}", nodes.commands) };
    let (place, udp, tcp) = (Place::new(), free_port(), free_port());
    place.run(&files.blocks.concat());
    let settings = Page::read("docs/cluster.md").block("toml").replace("10.0.0.", NETWORK);
    fs::write(place.path("cluster/symphony.toml"), settings.replace(":7400", &format!(":{udp}"))).unwrap();
    let machine = |id: u64| {
        [
            ("SYMPHONY_NODE__LISTEN", format!("{NETWORK}{id}:{udp}")),
            ("SYMPHONY_NODE__OPERATIONS", format!("{NETWORK}{id}:{tcp}")),
        ]
    };
    let mut nodes = [1, 2, 3].map(|id| {
        place.run(&format!("cp -rp cluster {id}"));
        let script = format!("cd {id}; exec {}", start.replace('1', &id.to_string()));
        place.start(&format!("node{id}"), &script, &machine(id))
    });
    let leader_at = |id: u64| {
        let script = format!("cd {id}; until {status} --json > ../status; do sleep 0.2; done");
        place.run_with(&script, &machine(id));
        let status: serde_json::Value = serde_json::from_slice(&fs::read(place.path("status")).unwrap()).unwrap();
        status["leader"]["id"].as_u64().unwrap_or_else(|| panic!("{status}"))
    };
    let first = leader_at(1);
    nodes[usize::try_from(first).unwrap() - 1].stop();
    assert_ne!(leader_at(first % 3 + 1), first);
}

/// Waits until the hook has printed what the page shows.
pub(crate) fn runs_a_hook(sections: &[Section]) {
    let place = Place::new();
    let address = || format!("127.0.0.1:{}", free_port());
    let variables = [("SYMPHONY_NODE__LISTEN", address()), ("SYMPHONY_NODE__OPERATIONS", address())];
    let script = sections[0].blocks.concat().replace("symphony node", "exec symphony node");
    let node = place.start("node", &script, &variables);
    let page = Page::read(&sections[0].page);
    let shown = page.output(&sections[0].blocks[0]).unwrap();
    assert!(wait_until(|| node.output().contains(shown)), "{}{}", node.output(), node.log());
}

/// The page must name every member of a real report, and the manager must be able to read its item.
pub(crate) fn reads_a_report(sections: &[Section]) {
    let place = Place::new();
    place.run(&sections[0].blocks.concat());
    let report: serde_json::Value = serde_json::from_str(&place.run("cat demo-data/ftp/*.json")).unwrap();
    let names = |object: &serde_json::Value| object.as_object().unwrap().keys().cloned().collect::<Vec<_>>();
    let page = Page::read("docs/api.md");
    for name in [&report, &report["statistics"], &report["items"][0]].into_iter().flat_map(names) {
        assert!(page.code().contains(&name.as_str()), "the page does not name {name}");
    }
    assert!(page.code().contains(&Item::CONTENT_TYPE));
    Item::from_message(Item::CONTENT_TYPE, page.block("json").as_bytes()).unwrap();
}

pub(crate) fn creates_secrets(sections: &[Section]) {
    let place = Place::new();
    place.run(&sections[0].blocks.concat());
    for file in ["api.token", "ca.pem", "cluster.keys", "ftp.pem", "manager.key", "scraper.pem", "web.pem"] {
        assert!(place.path("secrets").join(file).exists(), "{file}");
    }
}

/// Runs commands beside `dev`. An election may be in progress, so each is repeated until it succeeds.
pub(crate) fn operates(sections: &[Section]) {
    let place = Place::new();
    let dev = place.dev();
    block_on(dev.leader(None));
    for command in &sections[0].commands {
        assert_ne!(place.run(&format!("until {command}\ndo sleep 1; done")), "", "{command} prints nothing");
    }
}

/// Gives a running node its new key.
pub(crate) fn changes_the_key(sections: &[Section]) {
    let place = Place::new();
    place.run("symphony key gen secrets/cluster.keys");
    let address = || format!("127.0.0.1:{}", free_port());
    let variables = [
        ("SYMPHONY_NODE__KEYS", "secrets/cluster.keys".to_owned()),
        ("SYMPHONY_NODE__LISTEN", address()),
        ("SYMPHONY_NODE__OPERATIONS", address()),
    ];
    let node = place.start("node", "exec symphony node", &variables);
    assert!(wait_until(|| node.log().contains("starting")), "{}", node.log());
    let has_started = || place.path("symphony-data/node.state").exists();
    assert!(wait_until(has_started), "{}", node.log());
    let shown = place.run(&sections[0].blocks.concat().replace("PID", &node.id().to_string()));
    assert!(shown.contains("switch"), "it does not name the next step: {shown}");
    assert!(wait_until(|| node.log().contains("keys were read again")), "{}", node.log());
}

/// Creates two dead letters, starts `dev`, and runs the commands on them.
pub(crate) fn looks_at_dead_letters(sections: &[Section]) {
    let place = Place::new();
    fs::create_dir(place.path("symphony-data")).unwrap();
    block_on(async {
        let queue = format!("sqlite:{}", place.path("symphony-data/queue.db").display());
        let queue =
            broker::open(&queue, &config::Broker::default().queue, None, &Tls::new(None).unwrap()).await.unwrap();
        for id in ["one", "two"] {
            let message = Message { id: id.into(), content_type: "text/plain".into(), body: "no item".into() };
            queue.bury(&message, "buried by this test").await.unwrap();
        }
        queue.close().await;
        drop(queue);

        let dev = place.dev();
        let (_, node) = dev.leader(None).await;
        let item = until("an item", async || {
            let items: serde_json::Value = Visitor::new().try_json(&format!("http://{node}/v1/items?limit=1")).await?;
            items["rows"][0]["id"].as_str().map(str::to_owned)
        })
        .await;
        let variables = [
            ("SYMPHONY_MANAGER__LISTEN", dev.manager.clone()),
            ("SYMPHONY_API__TOKEN_FILE", "symphony-data/api.token".to_owned()),
        ];
        let commands = sections.iter().flat_map(|section| &section.commands);
        for command in commands {
            // There are two dead letters, and neither dead mails nor dead files.
            let id = match command.split(' ').nth(1) {
                Some("dlq") => {
                    if command.contains("retry") {
                        "one"
                    } else {
                        "two"
                    }
                }
                _ => "--all",
            };
            let command = command.replace("ITEM", &item).replace("ID", id).replace("PATH", "--all");
            let shown = place.run_with(&command, &variables);
            match command.as_str() {
                "symphony dlq ls" => assert!(shown.contains("one") && shown.contains("two"), "{shown}"),
                "symphony dlq retry one" | "symphony dlq discard two" => assert!(shown.starts_with("1 "), "{shown}"),
                _ => assert!(!shown.is_empty(), "{command} prints nothing"),
            }
        }
    });
}

/// Saves a database, and restores it into an empty one.
pub(crate) fn saves_and_restores(sections: &[Section]) {
    let [save, restore] = sections[0].commands.as_slice() else { panic!("{:?}", sections[0].commands) };
    let place = Place::new();
    let mut server = postgres::Postgres::start();
    let variables = [
        ("PGHOST", "127.0.0.1".to_owned()),
        ("PGPORT", server.port().to_string()),
        ("PGUSER", "symphony".to_owned()),
        ("PGPASSWORD", postgres::PASSWORD.to_owned()),
    ];
    let url = format!("postgres://symphony:{}@127.0.0.1:{}/symphony", postgres::PASSWORD, server.port());
    let leader = Leader { token: Token { term: 7, holder: 1 }, url: "http://one".to_owned() };
    place.run_with("createdb symphony", &variables);
    block_on(async {
        let database = Database::open(&url).await.unwrap();
        database.promote(&leader).await.unwrap();
        database.close().await;
        place.run_with(&format!("{save}\ndropdb symphony\ncreatedb symphony\n{restore}"), &variables);
        let database = Database::open(&url).await.unwrap();
        assert_eq!(database.leader().await.unwrap(), Some(leader));
        database.close().await;
    });

    // Without the database, each way to save fails, and leaves the last backup as it is.
    let own = format!("SYMPHONY_DATABASE__URL={url} symphony backup");
    place.run(&format!("{own} symphony.backup"));
    let backups = || ["symphony.dump", "symphony.backup"].map(|name| fs::read(place.path(name)).unwrap());
    let before = backups();
    let page = Page::read("docs/data.md");
    let piped = page.text.lines().find(|line| line.contains("manager symphony backup -")).unwrap();
    let piped = piped.replace("docker compose exec -T manager symphony backup", &own);
    server.crash();
    for command in [save, &piped, &format!("{own} --replace symphony.backup")] {
        assert_eq!(place.start("failing", command, &variables).wait(), Some(1), "{command}");
        assert!(backups() == before, "{command}");
    }
}

/// Starts two servers and a board, on other ports than the page's.
pub(crate) fn emulates_a_board(sections: &[Section]) {
    let place = Place::new();
    let (elections, operations) = (free_ports(), free_ports());
    // In one pass, because a new port can itself contain 840.
    let fitted = |text: &str| {
        text.split("740").map(|part| part.replace("840", &operations)).collect::<Vec<_>>().join(&elections)
    };
    fs::create_dir(place.path("node-mcu")).unwrap();
    fs::create_dir(place.path("target")).unwrap();
    let firmware = repository().join("node-mcu");
    for file in ["board.conf", "servers.toml"] {
        fs::write(place.path("node-mcu").join(file), fitted(&fs::read_to_string(firmware.join(file)).unwrap()))
            .unwrap();
    }
    let script = fitted(&sections[0].blocks.concat());
    let script = script.replace("node-mcu/run-qemu", &firmware.join("run-qemu").display().to_string());
    // The program is there, so `cargo build` has nothing to do. The board's log goes to this script's own output.
    let script = format!(
        "cargo() {{ :; }}\n{script}\n\
         until curl --silent http://127.0.0.1:{operations}{{1,2}}/metrics | grep '^symphony_leader.* 1$' &&
             grep --quiet 'LeaderChanged.*leader: Some' board.out; do sleep 0.2; done"
    );
    // The script builds the firmware, with all programs of the toolchain.
    let mut cluster = place.start("board", &script, &[("PATH", env::var("PATH").unwrap())]);
    cluster.succeed();
}

/// Finds three free UDP ports that end in 1, 2 and 3, and returns their common leading digits.
fn free_ports() -> String {
    loop {
        let tens = free_port() / 10;
        let is_free = |port: u16| std::net::UdpSocket::bind(("127.0.0.1", port)).is_ok();
        if (1..=3).all(|last| is_free(tens * 10 + last)) {
            return tens.to_string();
        }
    }
}

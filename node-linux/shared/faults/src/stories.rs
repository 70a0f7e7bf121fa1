//! Seeded stories of outages, in virtual time. The oracle compares the owner's inbox, the front page and the answer
//! "ready" with what was stored. And while single records can be stored, the queue must drain, however slowly.
//!
//! `cluster` plays the parts, around the cycles and the decisions of this crate.

mod cluster;

use std::time::Duration;

use self::cluster::{Cluster, Failure, Mail, Part};

/// Longer than any wait for a notice or for its end.
const PHASE_S: u64 = 20 * 60;

/// Times that a database needs for each record. With all but the first, a full batch exceeds the statement timeout.
const ROW_TIMES_MS: [u64; 4] = [0, 200, 1000, 4000];

/// The parts whose failure loses nothing.
const PARTS: [Part; 10] = [
    Part::Database,
    Part::Queue,
    Part::Ftp,
    Part::Web(0),
    Part::Web(1),
    Part::Web(2),
    Part::Manager(0),
    Part::Scraper(0),
    Part::Scraper(1),
    Part::Table,
];

/// Returns the number of stories of each kind. `OUTAGE_SEEDS` asks for more.
fn seeds() -> u64 {
    std::env::var("OUTAGE_SEEDS").map_or(30, |seeds| seeds.parse().unwrap())
}

/// The generator SplitMix64.
struct Dice(u64);

impl Dice {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ (mixed >> 31)) % limit
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len() as u64) as usize]
    }

    fn cluster(&mut self) -> Cluster {
        let mut cluster = Cluster::new(self.pick(&[1, 2]), self.pick(&[5, 20]));
        cluster.run(PHASE_S + self.below(5));
        cluster
    }

    fn failure(&mut self) -> Failure {
        self.pick(&[Failure::Stopped, Failure::Frozen, Failure::Flapping])
    }

    /// Restarts nothing, the managers, or the whole machine.
    fn restart(&mut self, cluster: &mut Cluster) {
        match self.below(3) {
            0 => {}
            1 => cluster.restart_managers(),
            _ => cluster.reboot(),
        }
    }
}

/// Returns the title under which the owner should learn of a part that alone has failed.
fn title(cluster: &Cluster, part: Part) -> String {
    match part {
        Part::Database | Part::Table => "Database".into(),
        Part::Content => "Lost settings".into(),
        Part::Queue => "Queue".into(),
        Part::Ftp => "FTP server".into(),
        Part::Web(index) => format!("Node {}", index + 1),
        Part::Manager(_) if cluster.manager_count() == 1 => "Manager".into(),
        Part::Manager(_) => "Lost manager".into(),
        Part::Scraper(_) => "Lost scraper".into(),
    }
}

/// Returns the title and the cause of each paragraph that begins with `opening`.
fn paragraphs(mail: &Mail, opening: &str) -> Vec<(String, String)> {
    let read = |paragraph: &str| {
        let title = paragraph.lines().next()?.strip_prefix(opening)?;
        let cause = paragraph.lines().find_map(|line| line.strip_prefix("Cause: "))?;
        Some((title.to_owned(), cause.to_owned()))
    };
    mail.body.split("\n\n").filter_map(read).collect()
}

/// Checks that each notice has one end with the same causes, and returns the titles of the notices.
fn check_ends(cluster: &Cluster, story: &str) -> Vec<String> {
    let inbox = &cluster.inbox;
    let begun: Vec<_> = inbox.iter().map(|mail| paragraphs(mail, "Problem: ")).collect();
    let ended: Vec<_> = inbox.iter().map(|mail| paragraphs(mail, "Resolved: ")).collect();
    for faults in begun.iter().filter(|faults| !faults.is_empty()) {
        let ends = ended.iter().filter(|ends| faults.iter().all(|fault| ends.contains(fault)));
        assert_eq!(ends.count(), 1, "{story}: no single end of {faults:?} in {inbox:#?}");
    }
    assert_eq!(cluster.front_page(), [""; 0], "{story}");

    // Nobody can send while the only manager is away. If the database is away too, one mail tells of start and end.
    let begun = begun.concat();
    let only_ended = ended.concat().into_iter().filter(|fault| !begun.contains(fault));
    let only_ended: Vec<_> =
        only_ended.inspect(|(title, _)| assert_eq!(title, "Manager", "{story}: {inbox:#?}")).collect();
    begun.into_iter().chain(only_ended).map(|(title, _)| title).collect()
}

#[test]
fn a_lasting_outage_has_one_notice_that_names_its_part_and_one_end() {
    for seed in 0..seeds() {
        let mut dice = Dice(seed);
        let mut cluster = dice.cluster();
        let part = dice.pick(&PARTS);
        let failure = dice.failure();
        let story = format!("seed {seed}: {part:?} is {failure:?}");
        let title = title(&cluster, part);

        cluster.fail(part, failure);
        dice.restart(&mut cluster);
        cluster.run(PHASE_S);
        assert!(cluster.front_page().contains(&title), "{story}: {:?}", cluster.front_page());
        let can_send = title != "Manager";
        assert!(!can_send || cluster.inbox.iter().any(|mail| mail.body.contains(&title)), "{story}");

        dice.restart(&mut cluster);
        cluster.run(PHASE_S);
        cluster.repair(part);
        cluster.run(PHASE_S);
        assert_eq!(check_ends(&cluster, &story), [title], "{story}");
    }
}

#[test]
fn outages_that_overlap_have_one_notice_and_one_end_each() {
    for seed in 0..seeds() {
        let mut dice = Dice(seed);
        let mut cluster = dice.cluster();
        let first = dice.pick(&PARTS);
        let others: Vec<_> =
            PARTS.into_iter().filter(|part| title(&cluster, *part) != title(&cluster, first)).collect();
        let second = dice.pick(&others);
        let failures = [dice.failure(), dice.failure()];
        let story = format!("seed {seed}: {first:?} and {second:?} are {failures:?}");

        // The first part fails together with the second, or alone for a while. The second remains alone at the end.
        cluster.fail(first, failures[0]);
        let head_start_s = dice.pick(&[0, 10, PHASE_S]);
        cluster.run(head_start_s);
        cluster.fail(second, failures[1]);
        cluster.run(PHASE_S);
        dice.restart(&mut cluster);
        cluster.run(PHASE_S);
        cluster.repair(first);
        cluster.run(PHASE_S);
        cluster.repair(second);
        cluster.run(PHASE_S);

        let mut titles = check_ends(&cluster, &story);
        let mut count = |title: &str| titles.extract_if(.., |other| other == title).count();
        // The second outage can hide the first.
        let least = usize::from(head_start_s == PHASE_S);
        assert!((least..=1).contains(&count(&title(&cluster, first))), "{story}: {:#?}", cluster.inbox);
        assert_eq!(count(&title(&cluster, second)), 1, "{story}: {:#?}", cluster.inbox);
        if matches!([first, second], [Part::Web(_), Part::Web(_)]) {
            assert!(count("Leader") <= 1, "{story}");
        }
        assert_eq!(titles, [""; 0], "{story}: healthy parts are blamed");
    }
}

/// Checks what the cluster has claimed so far against what it has stored.
fn check_claims(cluster: &Cluster, story: &str) {
    assert_eq!(cluster.false_claims(), [0; 0], "{story}: ready at these seconds, while records waited");
    assert!(cluster.strays.is_empty(), "{story}: {:#?}", cluster.strays);

    // Nobody can send while the only manager is away.
    if cluster.has_overdue_record() && cluster.has_steady_manager() {
        let count = |opening| cluster.inbox.iter().map(|mail| paragraphs(mail, opening).len()).sum::<usize>();
        assert!(count("Problem: ") > count("Resolved: "), "{story}: records wait untold: {:#?}", cluster.inbox);
    }
}

/// Checks that the queue drains if single records can be stored.
fn check_draining(cluster: &mut Cluster, story: &str) {
    const START_S: u64 = 5 * 60;
    if !cluster.stores_steadily() {
        return;
    }
    let deadline_s = START_S + cluster.time_to_drain().as_secs();
    let has_drained = (0..deadline_s).step_by(5).any(|_| {
        cluster.run(5);
        cluster.waiting_records() <= 1
    });
    assert!(has_drained, "{story}: {} records still wait after {deadline_s} s", cluster.waiting_records());
}

#[test]
fn with_any_two_faults_the_cluster_is_ready_only_while_it_stores_and_the_owner_is_told() {
    let parts = [&PARTS[..], &[Part::Content]].concat();
    let pairs = parts.iter().flat_map(|first| parts.iter().map(move |second| [*first, *second]));
    let pairs: Vec<_> = pairs.filter(|[first, second]| first != second).collect();
    // Each pair has a story.
    for seed in 0..seeds().max(pairs.len() as u64) {
        let mut dice = Dice(seed);
        let pair = pairs[seed as usize % pairs.len()];
        // A rare record leaves the leader long without a write.
        let record_every_s = dice.pick(&[5, 60, 600]);
        let mut cluster = Cluster::new(dice.pick(&[1, 2]), record_every_s);
        let row_time = Duration::from_millis(dice.pick(&ROW_TIMES_MS));
        cluster.set_row_time(row_time);
        cluster.run(PHASE_S);
        let failures = [dice.failure(), dice.failure()];
        let story = format!("seed {seed}: {pair:?} are {failures:?}, and a record takes {row_time:?}");

        cluster.fail(pair[0], failures[0]);
        cluster.run(dice.pick(&[0, 10, PHASE_S]));
        cluster.fail(pair[1], failures[1]);
        for _ in 0..2 {
            dice.restart(&mut cluster);
            cluster.run(PHASE_S);
            check_claims(&cluster, &story);
        }

        cluster.repair(pair[0]);
        check_draining(&mut cluster, &story);
        cluster.run(PHASE_S);
        check_claims(&cluster, &story);
        if pair[1] == Part::Content {
            let is_told = cluster.inbox.iter().any(|mail| mail.body.contains("Problem: Lost settings"));
            assert!(is_told && cluster.front_page() == ["Lost settings"], "{story}: {:#?}", cluster.inbox);
        }

        cluster.repair(pair[1]);
        check_draining(&mut cluster, &story);
        cluster.run(PHASE_S);
        check_claims(&cluster, &story);
        assert!(cluster.is_ready() && cluster.front_page().is_empty(), "{story}: {:?}", cluster.front_page());
    }
}

#[test]
fn planned_work_has_no_notice() {
    for seed in 0..seeds() {
        let mut dice = Dice(seed);
        let mut cluster = dice.cluster();
        for part in PARTS {
            cluster.stop_on_purpose(part);
            cluster.run(dice.below(60));
            cluster.repair(part);
            cluster.run(dice.below(60));
        }
        dice.restart(&mut cluster);
        cluster.run(60);

        // The owner scales down.
        cluster.stop_on_purpose(Part::Scraper(1));
        if cluster.manager_count() > 1 {
            cluster.stop_on_purpose(Part::Manager(0));
        }
        cluster.run(PHASE_S);
        assert!(cluster.inbox.is_empty() && cluster.front_page().is_empty(), "seed {seed}: {:#?}", cluster.inbox);
    }
}

#[test]
fn leaders_that_keep_crashing_are_two_failovers_and_then_one_problem() {
    for seed in 0..seeds() / 10 {
        let mut dice = Dice(seed);
        let mut cluster = dice.cluster();
        for _ in 0..20 {
            cluster.crash_leader();
            cluster.run(120 + dice.below(200));
        }
        assert_eq!(cluster.front_page(), ["Repeated failovers"], "seed {seed}");

        cluster.run(PHASE_S);
        assert_eq!(check_ends(&cluster, &format!("seed {seed}")), ["Repeated failovers"]);
        assert_eq!(cluster.inbox.len(), 4, "seed {seed}: {:#?}", cluster.inbox);
    }
}

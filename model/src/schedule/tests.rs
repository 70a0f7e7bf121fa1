use super::*;

const HOUR: u64 = 3_600_000;

/// A schedule with scrapers that report what they were given.
struct World {
    schedule: Schedule,
    sites: Vec<ScheduledSite>,
    polls: BTreeMap<String, Poll>,
    now_ms: i64,
}

fn wanted(id: &str, host: &str) -> ScheduledSite {
    let site = SiteRef { id: id.to_owned(), name: id.to_owned() };
    ScheduledSite {
        site,
        hosts: vec![host.to_owned()],
        is_active: true,
        version: 1,
        wanted_at_ms: 1,
        declared_by: Vec::new(),
    }
}

fn declaring(id: &str, is_current: bool) -> DeclaringScraper {
    DeclaringScraper { id: id.to_owned(), is_current }
}

impl World {
    fn new(sites: Vec<ScheduledSite>, scrapers: &[&str]) -> Self {
        let poll = |id: &&str| Poll { scraper: (*id).to_owned(), slots: 32, large_slots: 1, ..Poll::default() };
        let polls = scrapers.iter().map(|id| ((*id).to_owned(), poll(id))).collect();
        let mut world = Self { schedule: Schedule::default(), sites, polls, now_ms: 1 };
        world.fail_over();
        world
    }

    fn fail_over(&mut self) {
        self.schedule = Schedule::new(self.schedule.schedules.values().cloned().collect(), self.now_ms);
        self.edit(|_| ());
    }

    fn edit(&mut self, edit: impl FnOnce(&mut Vec<ScheduledSite>)) {
        edit(&mut self.sites);
        self.schedule.set_sites(self.sites.iter().cloned(), self.now_ms);
    }

    /// Returns the sites to start, and with a `-` those to stop.
    fn poll(&mut self, scraper: &str) -> String {
        self.now_ms += 1;
        let poll = self.polls.get_mut(scraper).unwrap();
        poll.number += 1;
        self.schedule.declared(scraper, poll.process, false, self.now_ms);
        let orders = self.schedule.poll(poll, self.now_ms).unwrap();
        poll.ended.clear();
        poll.running.retain(|run| orders.stop.iter().all(|site| site.id != run.site));
        for Grant { site, version, .. } in &orders.start {
            let hosts = self.schedule.sites[&site.id].hosts.clone();
            poll.running.push(Running { site: site.id.clone(), hosts, version: Some(*version), ..Running::default() });
        }
        let stops = orders.stop.iter().map(|site| format!("-{}", site.id));
        stops.chain(orders.start.iter().map(|grant| grant.site.id.clone())).collect::<Vec<_>>().join(" ")
    }

    fn finish(&mut self, scraper: &str, rest_ms: u64) {
        let poll = self.polls.get_mut(scraper).unwrap();
        for run in poll.running.drain(..) {
            let (run, due_in_ms, is_large) =
                (Running { rest_ms, ..run.clone() }, Some(HOUR), run.site.starts_with("large"));
            poll.ended.push(Ended {
                run,
                wanted_at_ms: Some(1),
                due_in_ms,
                is_large,
                started_at_ms: Some(7),
                ..Ended::default()
            });
        }
    }

    /// Lets time pass, in which these scrapers poll and get nothing.
    fn wait(&mut self, ms: u64, scrapers: &[&str]) {
        self.now_ms += ms.cast_signed() - 1000;
        scrapers.iter().for_each(|scraper| assert_eq!(self.poll(scraper), ""));
        self.now_ms += 1000;
    }
}

#[test]
fn a_due_run_goes_to_one_scraper_and_the_next_to_the_same() {
    let mut world = World::new(vec![wanted("a", "h")], &["1", "2"]);
    assert_eq!([world.poll("1"), world.poll("2")], ["a", ""]);
    world.finish("1", 0);
    assert_eq!(world.poll("1"), "");
    world.wait(HOUR, &["1", "2"]);
    assert_eq!([world.poll("2"), world.poll("1")], ["", "a"]);
}

#[test]
fn a_host_has_one_run_at_a_time_and_rests_also_under_the_next_leader() {
    let mut world = World::new(vec![wanted("a", "h"), wanted("b", "h"), wanted("c", "other")], &["1", "2"]);
    assert_eq!([world.poll("1"), world.poll("2")], ["a c", ""]);
    world.finish("1", 600_000);
    assert_eq!(world.poll("1"), "");
    world.fail_over();
    world.wait(600_000, &["2"]);
    assert_eq!(world.poll("2"), "b");
}

#[test]
fn the_run_of_a_silent_scraper_is_taken_over_and_it_is_told_on_its_return() {
    let mut world = World::new(vec![wanted("a", "h")], &["1", "2"]);
    assert_eq!(world.poll("1"), "a");
    world.wait(SILENT_AFTER_MS.cast_unsigned(), &["2"]);
    assert_eq!([world.poll("2"), world.poll("1"), world.poll("2")], ["a", "-a", ""]);
}

#[test]
fn a_run_does_not_go_on_after_another_scraper_has_finished_one() {
    let mut world = World::new(vec![wanted("a", "h")], &["1", "2"]);
    assert_eq!(world.poll("1"), "a");
    world.wait(SILENT_AFTER_MS.cast_unsigned(), &["2"]);
    assert_eq!(world.poll("2"), "a");
    world.finish("2", 0);
    assert_eq!([world.poll("2"), world.poll("1")], ["", "-a"]);
}

#[test]
fn a_new_leader_leaves_a_run_and_its_host_with_their_scraper() {
    let mut world = World::new(vec![wanted("a", "h"), wanted("b", "h")], &["1", "2"]);
    assert_eq!(world.poll("1"), "a");
    world.fail_over();
    assert_eq!([world.poll("2"), world.poll("1"), world.poll("2")], ["", "", ""]);
}

#[test]
fn a_delayed_poll_ends_no_lease() {
    let mut world = World::new(vec![wanted("a", "h")], &["1", "2"]);
    let delayed = Poll { number: 1, slots: 0, ..world.polls["1"].clone() };
    assert_eq!([world.poll("1"), world.poll("1")], ["a", ""]);
    world.schedule.poll(&delayed, world.now_ms);
    assert_eq!(world.poll("2"), "");
}

#[test]
fn an_edit_restarts_a_run_and_a_pause_stops_it() {
    let mut world = World::new(vec![wanted("a", "h")], &["1"]);
    assert_eq!(world.poll("1"), "a");
    world.edit(|sites| sites[0].version = 2);
    assert_eq!([world.poll("1"), world.poll("1")], ["-a", "a"]);
    world.edit(|sites| sites[0].is_active = false);
    assert_eq!([world.poll("1"), world.poll("1")], ["-a", ""]);
}

#[test]
fn a_check_during_a_run_causes_another() {
    let mut world = World::new(vec![wanted("a", "h")], &["1"]);
    assert_eq!(world.poll("1"), "a");
    world.edit(|sites| sites[0].wanted_at_ms = 2);
    assert_eq!(world.poll("1"), "");
    world.finish("1", 0);
    assert_eq!(world.poll("1"), "a");
}

#[test]
fn a_site_from_files_goes_to_a_scraper_with_the_settings_that_count_while_there_is_one() {
    let declared_by = vec![declaring("new", true), declaring("old", false)];
    let mut world = World::new(vec![ScheduledSite { declared_by, ..wanted("a", "h") }], &["new", "old", "other"]);
    world.polls.get_mut("new").unwrap().slots = 0;
    assert_eq!([world.poll("new"), world.poll("old"), world.poll("other")], ["", "", ""]);
    world.wait(SILENT_AFTER_MS.cast_unsigned(), &["old"]);
    assert_eq!([world.poll("other"), world.poll("old")], ["", "a"]);
}

#[test]
fn a_restart_makes_a_site_due_and_a_further_scraper_does_not() {
    let declared_by = vec![declaring("1", true), declaring("2", true)];
    let mut world = World::new(vec![ScheduledSite { declared_by, ..wanted("a", "h") }], &["1", "2"]);
    assert_eq!(world.poll("1"), "a");
    world.finish("1", 0);
    assert_eq!(world.poll("1"), "");
    world.schedule.declared("2", 0, true, world.now_ms);
    assert_eq!([world.poll("2"), world.poll("1")], ["", ""]);
    world.schedule.declared("1", 0, true, world.now_ms);
    assert_eq!(world.poll("1"), "a");
}

#[test]
fn a_busy_scraper_leaves_runs_to_an_idle_one() {
    let mut world = World::new(Vec::new(), &["1", "2"]);
    assert_eq!(world.poll("2"), "");
    world.edit(|sites| sites.extend(["a", "b", "c", "d", "e", "f"].map(|id| wanted(id, id))));
    assert_eq!([world.poll("1"), world.poll("2")], ["a b c d", "e f"]);
}

#[test]
fn a_large_site_waits_for_a_large_slot_and_holds_up_no_other() {
    let mut world = World::new(["large1", "large2", "small"].map(|id| wanted(id, id)).into(), &["1"]);
    assert_eq!(world.poll("1"), "large1 large2 small");
    world.finish("1", 0);
    assert_eq!(world.poll("1"), "");
    world.wait(HOUR, &["1"]);
    assert_eq!(world.poll("1"), "large1 small");
}

#[test]
fn a_run_that_was_asked_for_by_a_clock_that_was_ahead_starts_at_once() {
    let mut world =
        World::new(vec![ScheduledSite { wanted_at_ms: HOUR.cast_signed(), ..wanted("a", "host") }], &["one"]);
    assert_eq!(world.poll("one"), "a");
}

#[test]
fn only_an_unasked_repetition_by_the_same_scraper_under_the_same_leader_is_routine() {
    let previous_starts = |scraper, wanted_at_ms, meanwhile: fn(&mut World)| {
        let mut world = World::new(vec![wanted("a", "h")], &["1"]);
        world.poll("1");
        world.finish("1", 0);
        world.poll("1");
        meanwhile(&mut world);
        let ScheduledSite { site, version, .. } = world.sites[0].clone();
        let grant = Grant {
            site,
            version,
            wanted_at_ms,
            is_large: false,
            settings: None,
            expectation: None,
            cadence: None,
            routine: None,
        };
        [(); 2].map(|()| world.schedule.take_previous_start(scraper, &grant))
    };

    // The scraper may have used the first grant, although the leader hears no more of it.
    assert_eq!(previous_starts("1", 1, |_| ()), [Some(7), None]);
    assert_eq!(previous_starts("2", 1, |_| ()), [None; 2]);
    assert_eq!(previous_starts("1", 9, |_| ()), [None; 2]);
    assert_eq!(previous_starts("1", 1, World::fail_over), [None; 2]);
    assert_eq!(previous_starts("1", 1, |world| world.edit(|sites| sites[0].version = 2)), [None; 2]);
}

#[test]
fn a_round_keeps_its_order_however_long_its_polls_take_but_not_its_time_after_a_step_of_the_clock() {
    let first_of_next_round = |step_ms: i64| {
        let mut world = World::new(vec![wanted("a", "h"), wanted("b", "h")], &["1"]);
        assert_eq!(world.poll("1"), "a");
        for transit_ms in [900, 0] {
            world.finish("1", 0);
            let ended = &mut world.polls.get_mut("1").unwrap().ended[0];
            ended.due_in_ms = Some(HOUR + transit_ms);
            ended.due_at_ms = Some(HOUR.cast_signed() + step_ms);
            world.poll("1");
        }
        world.now_ms += HOUR.cast_signed() + 1000;
        world.poll("1")
    };
    assert_eq!([0, 600_000].map(first_of_next_round), ["a", "b"]);
}

#[test]
fn a_round_goes_on_until_the_last_due_run_of_its_host_has_ended() {
    let mut world = World::new(vec![wanted("a", "h"), wanted("b", "h"), wanted("c", "other")], &["1"]);
    for site in ["a", "b", "c"] {
        world.schedule.edit_schedule(site, |schedule| schedule.ended_run_ms = Some(i64::MIN));
    }
    let goes_on = [(); 3].map(|()| {
        world.poll("1");
        world.finish("1", 0);
        ["a", "c"].map(|site| world.schedule.round_goes_on(&[&site.to_owned()].into(), world.now_ms, world.now_ms))
    });
    assert_eq!(goes_on, [[true, false], [true, false], [false, false]]);
}

//! The console, and the settings in flash.

use embassy_time::Duration;
use symphony_node_mcu::{Medium, Setup, SetupError};

use crate::{
    Dice,
    chip::{Cut, Tear},
    elections::PAIR_AND_WITNESS,
    for_seeds,
    world::{KEY, TIMEOUT, World},
};

fn new_board() -> World {
    let mut world = World::new(1, &PAIR_AND_WITNESS, &[]);
    world.switch_on(3);
    world
}

/// Returns a field of the witness's answer to `status`.
fn field(world: &mut World, name: &str) -> Option<String> {
    world.boards[&3].seen.borrow_mut().printed.clear();
    assert_eq!(world.enter(3, "status"), "ok");
    let seen = world.boards[&3].seen.borrow();
    seen.printed.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(" = ")).map(str::to_owned)
}

fn is_refused(answer: &str) -> bool {
    answer.starts_with("error:")
}

#[test]
fn a_new_board_asks_for_each_setting_and_feeds_its_watchdog() {
    let mut world = new_board();
    world.idle(60);
    assert!(world.boards[&3].seen.borrow().fed_at.unwrap().elapsed() <= TIMEOUT + Duration::from_millis(1));
    assert!(world.boards[&3].seen.borrow().printed.contains("symphony board setup"));
    let (settings, mut answer, mut count) = (world.settings(3), world.enter(3, "save"), 0);
    while let Some((_, rest)) = answer.split_once("type `") {
        let name = rest.split_once('`').unwrap().0;
        let lines: Vec<_> = settings.lines().filter(|line| line.starts_with(name)).collect();
        (answer, count) = (world.enter(3, &lines.join("\n")), count + 1);
    }
    assert_eq!((count, world.enter(3, "save")), (7, "ok".to_owned()));
    world.switch_on(3);
    assert_eq!(field(&mut world, "boot").unwrap(), "2");
}

#[test]
fn no_secret_is_printed() {
    let mut world = World::new(1, &PAIR_AND_WITNESS, &[]);
    world.boards.get_mut(&3).unwrap().medium = Medium::Wifi;
    world.switch_on(3);
    assert!(is_refused(&world.enter(3, &(world.settings(3) + "wifi_name = shed\nsave"))));
    let mistakes = format!("sned = 1 {KEY}\nsend = {KEY}\nsend = 1 {KEY}0\n{KEY}\nsave {KEY}\nhello {KEY}\nhunter22");
    world.enter(3, &format!("{mistakes}\nwifi_password hunter22\nwifi_password = hunter22\nstatus\nhelp\nsave"));
    assert_eq!(world.enter(3, "save\nstatus\nhelp\n"), "ok");
    let printed = world.boards[&3].seen.borrow().printed.clone();
    assert!(printed.contains("role = ") && !printed.contains(&KEY[..8]) && !printed.contains("hunter"), "{printed}");
}

#[test]
fn settings_that_cannot_work_are_not_saved() {
    let mistakes = [
        "member = 3 witness 0 127.0.0.1:7400",
        "member = 3 witness 0 10.0.0.255:7400",
        "member = 3 witness 0 10.0.0.1:7401",
        "member = 1 voter 0 10.0.0.1:0",
        "member = 1 witness 0 10.0.0.1:7400",
        "gateway = 10.0.9.1",
        "heartbeat_ms = 250000",
        "id = 4",
        "jion = yes",
        "join = true",
        "prefix_length = 33",
        &format!("send = 1 {}", "ff".repeat(32)),
        &format!("receive = 1 {KEY}"),
        &"#".repeat(300),
    ];
    for mistake in mistakes {
        let mut world = new_board();
        assert!(is_refused(&world.enter(3, &format!("{}{mistake}\nsave", world.settings(3)))), "{mistake}");
        assert!(world.boards[&3].settings.cells().bytes.iter().all(|byte| *byte == 0xff));
    }
}

#[test]
fn a_checksum_finds_a_damaged_digit() {
    let mut world = new_board();
    let settings = world.settings(3);
    let save = format!("save {:08x}", crc::Crc::<u32>::new(&crc::CRC_32_ISO_HDLC).checksum(settings.as_bytes()));
    assert!(is_refused(&world.enter(3, &(settings.replace("aabb", "aab3") + &save))));
    assert_eq!(world.enter(3, &format!("hello 7\n{settings}{save}")), "ok");
}

#[test]
fn terminals_may_end_lines_and_delete_in_any_way() {
    for end in ["\r", "\n", "\r\n"] {
        let mut world = new_board();
        let text = format!("\u{feff}# a file\n{}\tid\t= 4\x7f3é\x08  # mine\nnoise\x03save\n", world.settings(3));
        assert_eq!(world.type_bytes(3, text.replace('\n', end).as_bytes()), "ok");
        assert_eq!(field(&mut world, "id").unwrap(), "3");
    }
}

#[test]
fn a_password_is_taken_as_it_is() {
    let settings = new_board().settings(3);
    for (value, password) in [("a#b = c\"d", "a#b = c\"d"), ("\" \"spaces\" \"", " \"spaces\" ")] {
        let text = format!("{settings}wifi_name = café #1\nwifi_password = {value}");
        let setup = Setup::parse(text.lines()).unwrap();
        assert!(!format!("{setup:?}").contains(&format!("{password:?}")));
        let wifi = setup.wifi.unwrap();
        assert_eq!((wifi.name.as_str(), wifi.password.as_str()), ("café #1", password));
    }
    assert_eq!(Setup::parse(["", "wifi_password = short"]).unwrap_err(), (2, SetupError::Value("wifi_password")));
}

#[test]
fn noise_on_the_console_does_not_disturb_the_node() {
    let mut world = World::running(1, &PAIR_AND_WITNESS, &[]);
    let mut dice = Dice(2);
    world.type_bytes(3, &(0..50_000).map(|_| dice.next() as u8).collect::<Vec<_>>());
    assert_eq!(world.enter(3, "\x03hello 1"), "ok");
    assert_eq!(field(&mut world, "boot").unwrap(), "1");
    assert_eq!(field(&mut world, "leader"), world.leader().map(|id| id.to_string()));
}

#[test]
fn a_board_that_has_run_keeps_its_id_and_its_cluster_until_it_is_erased() {
    let mut world = World::running(1, &PAIR_AND_WITNESS, &[]);
    let other_id = world.settings(3).replace("= 3", "= 4") + "join = yes\nsave";
    assert!(is_refused(&world.enter(3, &other_id)));
    assert!(is_refused(&world.enter(3, &format!("discard\n{}save", world.settings(3).replace("5a", "5b")))));
    assert_eq!(world.enter(3, "erase everything"), "ok");
    world.switch_on(3);
    assert_eq!((field(&mut world, "state").unwrap(), field(&mut world, "address")), ("erased".to_owned(), None));
    assert_eq!(world.enter(3, &other_id), "ok");
    assert_eq!(field(&mut world, "id").unwrap(), "4");
}

#[test]
fn foreign_data_give_a_message_and_stay_until_a_person_decides() {
    let mut world = World::new(1, &PAIR_AND_WITNESS, &[]);
    world.boards[&3].state.cells().bytes.fill(b'a');
    world.boards[&3].settings.cells().bytes.fill(0);
    world.switch_on(3);
    assert!(is_refused(&world.enter(3, &(world.settings(3) + "save"))));
    assert!(world.boards[&3].seen.borrow().printed.contains("erase everything"));
    assert_eq!(field(&mut world, "state").unwrap(), "unreadable");
    assert!(world.boards[&3].state.cells().bytes.iter().all(|byte| *byte == b'a'));
    assert_eq!(world.enter(3, &format!("erase everything\n{}save", world.settings(3))), "ok");
    assert_eq!(field(&mut world, "boot").unwrap(), "1");
}

/// That is a board whose earlier image had its settings compiled in.
#[test]
fn new_settings_replace_foreign_data_and_keep_the_state() {
    let mut world = World::running(1, &PAIR_AND_WITNESS, &[]);
    world.boards[&3].settings.cells().bytes.fill(b'a');
    world.set_up(3);
    assert_eq!(field(&mut world, "boot").unwrap(), "2");
}

#[test]
fn a_cut_during_a_change_leaves_the_old_or_the_new_settings() {
    for_seeds(3, |seed| {
        let mut world = World::new(seed, &PAIR_AND_WITNESS, &[]);
        world.set_up(3);
        for port in 8000..8030 {
            let (old, new) = (field(&mut world, "address").unwrap(), format!("10.0.0.3:{port}"));
            let cut = Cut { after: world.dice.within(0..=3) as usize, tear: Tear::random(&mut world.dice) };
            world.boards[&3].settings.cells().cut = Some(cut);
            let answer = world.enter(3, &format!("{}member = 3 witness 0 {new}\nsave", world.settings(3)));
            world.idle(1);
            let found = field(&mut world, "address").unwrap();
            assert!(found == new || answer != "ok" && found == old, "{found}");
        }
    });
}

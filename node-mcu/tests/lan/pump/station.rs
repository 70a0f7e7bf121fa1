//! A pumping station: boards that run the tutorial's firmware, and the relays that they drive.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    net::SocketAddrV4,
};

use embassy_futures::block_on;
use embassy_time::{Duration, Instant};
use symphony_node_mcu::{Random, driver};
use symphony_raft::{Key, KeyRing, Member, MemberKind, NodeId};

use super::firmware::{self, Pump};
use crate::{
    chip::Rp2040,
    driver::{ethernet, voters},
    own_stack::leak,
    world::World,
};

/// The time from the end of a hardware timer until its relay is open.
const RELAY_DELAY: Duration = Duration::from_millis(20);

const BOARDS_MAX: u16 = 4;
const PAGES: usize = 4;

pub(super) struct Station {
    pub(super) world: World,
    /// The settings for the next start.
    pub(super) members: Vec<Member>,
    pub(super) join: bool,
    pub(super) boards: BTreeMap<u16, &'static Hardware>,
    /// The boards that have power.
    pub(super) handles: BTreeMap<u16, driver::Handle<'static>>,
    relays: &'static RefCell<Relays>,
}

pub(super) struct Hardware {
    id: u16,
    relays: &'static RefCell<Relays>,
    pub(super) flash: Rp2040,
    pub(super) is_sensor_broken: Cell<bool>,
    pub(super) keypad: Cell<Option<u16>>,
    pub(super) set_point: Cell<u16>,
}

/// The relays of all boards. Two that are closed at once fail the test.
#[derive(Default)]
struct Relays {
    /// The board whose relay has closed last, and when that opens.
    latest: Option<(u16, Instant)>,
    /// The longest time in which all were open.
    longest_stop: Duration,
}

impl Station {
    /// Returns a station whose boards have just got power.
    pub(super) fn new(seed: u64, members: &[Member]) -> Self {
        let relays = &*leak(RefCell::default());
        let boards = (1..=BOARDS_MAX).map(|id| (id, &*leak(Hardware::new(id, relays)))).collect();
        let world = voters(seed, BOARDS_MAX);
        let mut station =
            Self { world, members: members.to_vec(), join: false, boards, handles: BTreeMap::new(), relays };
        members.iter().for_each(|member| station.switch_on(member.id.0));
        station
    }

    pub(super) fn address(&self, id: u16) -> SocketAddrV4 {
        SocketAddrV4::new(self.world.boards[&id].address, 7400)
    }

    pub(super) fn switch_on(&mut self, id: u16) {
        let members: Vec<_> = self.members.iter().map(|member| (*member, self.address(member.id.0))).collect();
        let config = firmware::config(NodeId(id), &members, KeyRing::new(Key::new(1, [7; 32])), self.join);
        let (stack, link) = ethernet(&mut self.world, id);
        let random = Random::draw(|| self.world.dice.next());
        let board = self.boards[&id];
        let node = driver::new(stack, link, board.flash.clone(), board.flash.range(), config, random);
        let (runner, handle) = block_on(node).unwrap();

        self.world.spawn(id, runner.run());
        self.world.spawn(id, async move { panic!("{}", firmware::run(handle, board).await) });
        self.handles.insert(id, handle);
    }

    pub(super) fn switch_off(&mut self, id: u16) {
        self.world.switch_off(id);
        self.handles.remove(&id);
        self.boards[&id].run_for(Duration::MIN);
    }

    /// Runs a function of the firmware on a board, until it has returned.
    pub(super) fn call(&mut self, id: u16, call: impl AsyncFnOnce(driver::Handle<'static>) + 'static) {
        let handle = self.handles[&id];
        let is_done = &*leak(Cell::new(false));
        self.world.spawn(id, async move {
            call(handle).await;
            is_done.set(true);
        });
        assert!(self.world.run_until(Duration::from_secs(60), |_| is_done.get()));
    }

    pub(super) fn run_for_seconds(&mut self, seconds: u64) {
        self.world.run(Duration::from_secs(seconds));
    }

    /// Returns the board whose relay is closed.
    pub(super) fn driving(&self) -> Option<u16> {
        self.relays.borrow().latest.filter(|(_, opens_at)| *opens_at > Instant::now()).map(|(id, _)| id)
    }

    /// Returns the longest stop of the pump that has ended since the last call.
    pub(super) fn longest_stop(&self) -> Duration {
        std::mem::take(&mut self.relays.borrow_mut().longest_stop)
    }

    /// Returns the members in the document of a board.
    pub(super) fn listed(&self, id: u16) -> BTreeMap<u16, MemberKind> {
        let entry = |member: Member| (member.id.0, member.kind);
        self.handles[&id].with_status(|status| status.node.document().members().map(entry).collect())
    }
}

impl Hardware {
    fn new(id: u16, relays: &'static RefCell<Relays>) -> Self {
        let flash = Rp2040::erased(PAGES);
        Self { id, relays, flash, is_sensor_broken: false.into(), keypad: None.into(), set_point: 0.into() }
    }
}

impl Pump for Hardware {
    fn run_for(&self, time: Duration) {
        let now = Instant::now();
        let mut relays = self.relays.borrow_mut();
        let closed = relays.latest.filter(|(_, opens_at)| *opens_at > now);
        let is_own_closed = closed.is_some_and(|(id, _)| id == self.id);
        if time == Duration::MIN && !is_own_closed {
            return;
        }

        assert!(is_own_closed || closed.is_none(), "two boards drive the pump");
        if let Some((_, opened_at)) = relays.latest.filter(|_| closed.is_none()) {
            relays.longest_stop = relays.longest_stop.max(now - opened_at);
        }
        relays.latest = Some((self.id, now + time + RELAY_DELAY));
    }

    fn regulate(&self, set_point: u16) -> Result<(), &'static str> {
        self.set_point.set(set_point);
        if self.is_sensor_broken.get() { Err("the sensor does not answer") } else { Ok(()) }
    }

    fn read_keypad(&self) -> Option<u16> {
        self.keypad.take()
    }
}

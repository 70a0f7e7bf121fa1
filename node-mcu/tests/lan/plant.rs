//! Boards whose work fails on demand, and an oracle that fails if two works overlap or a token goes back.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    future::pending,
    net::SocketAddrV4,
};

use embassy_futures::{
    block_on,
    select::{Either, select},
};
use embassy_net::Stack;
use embassy_time::{Duration, Instant, Timer, with_timeout};
use symphony_node_mcu::{
    Board, Random, Status,
    driver::{self, Config, Handle, Lease, Retired},
};
use symphony_raft::{Alarm, Event, Key, KeyRing, Member, NodeId, Term};

use crate::{
    driver::{ethernet, voters},
    own_stack::leak,
    world::{TIMEOUT, World},
};

pub(crate) const FOUNDERS: [u16; 3] = [1, 2, 3];
pub(crate) const SPARE: u16 = 4;
pub(crate) const FIRST_KEY: Key = Key::new(1, [7; 32]);
pub(crate) const STEP: Duration = Duration::from_millis(50);

pub(crate) struct Plant {
    pub(crate) world: World,
    pub(crate) units: BTreeMap<u16, &'static Unit>,
    /// The settings for the next start.
    pub(crate) members: Vec<(Member, SocketAddrV4)>,
    pub(crate) join: bool,
    pub(crate) oracle: &'static Oracle,
}

/// One run of a board.
pub(crate) struct Unit {
    pub(crate) handle: Handle<'static>,
    pub(crate) stack: Stack<'static>,
    pub(crate) fault: Cell<Option<Fault>>,
    pub(crate) retired: Cell<Option<Retired>>,
    /// How many more polls of the node feed the driver's watchdog.
    pub(crate) feeds: Cell<u32>,
    /// The alarms that have come as events.
    pub(crate) raised: RefCell<Vec<Alarm>>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Fault {
    ErrorAfter(Duration),
    DropCall,
    /// The work ignores the hand-over.
    Hang,
}

pub(crate) const ERROR: Fault = Fault::ErrorAfter(Duration::MIN);

#[derive(Default)]
pub(crate) struct Oracle {
    /// The board and the token of each run of the work.
    pub(crate) runs: RefCell<Vec<(u16, Term)>>,
    /// The end of the lease that the latest work was promised, unless it has ended in order.
    claim: Cell<Option<Instant>>,
    worked_at: Cell<Option<Instant>>,
    gap: Cell<Duration>,
}

impl Plant {
    /// Returns three boards of which one works, and a spare that is switched off.
    pub(crate) fn new(seed: u64) -> Self {
        let mut plant = Self::switched_off(seed, SPARE);
        plant.members = FOUNDERS.map(|id| (Member::voter(id), plant.address(id))).into();
        FOUNDERS.into_iter().for_each(|id| plant.switch_on(id));
        plant.world.idle(10);
        plant
    }

    /// Returns `count` new boards.
    pub(crate) fn switched_off(seed: u64, count: u16) -> Self {
        let oracle = leak(Oracle::default());
        Self { world: voters(seed, count), units: BTreeMap::new(), members: Vec::new(), join: false, oracle }
    }

    pub(crate) fn address(&self, id: u16) -> SocketAddrV4 {
        SocketAddrV4::new(self.world.boards[&id].address, 7400)
    }

    pub(crate) fn switch_on(&mut self, id: u16) {
        let members = self.members.clone();
        let mut config = Config::new(NodeId(id), &members, KeyRing::new(FIRST_KEY));
        config.join = self.join;
        self.start_node(config);
        self.begin_call(id);
    }

    /// Starts or restarts a board, which makes no call yet.
    pub(crate) fn start_node(&mut self, config: Config<'_>) {
        let id = config.id.0;
        self.switch_off(id);
        let (stack, link) = ethernet(&mut self.world, id);
        let random = Random::draw(|| self.world.dice.next());
        let flash = &self.world.boards[&id].state;
        let (runner, handle) =
            block_on(driver::new(stack, link, flash.clone(), flash.range(), config, random)).unwrap();

        let unit = &*leak(Unit {
            handle,
            stack,
            fault: None.into(),
            retired: None.into(),
            feeds: 0.into(),
            raised: RefCell::default(),
        });
        self.units.insert(id, unit);
        self.world.spawn(id, runner.run_with(unit));
    }

    pub(crate) fn begin_call(&mut self, id: u16) {
        let unit = self.units[&id];
        let oracle = self.oracle;
        self.world.spawn(id, async move {
            let call = unit.handle.try_while_leading(async |lease| oracle.work(id, unit, lease).await);
            let dropped = async {
                while unit.fault.get() != Some(Fault::DropCall) {
                    Timer::after(STEP).await;
                }
            };
            if let Either::First(result) = select(call, dropped).await {
                unit.retired.set(result.err());
            }
        });
    }

    pub(crate) fn switch_off(&mut self, id: u16) {
        self.world.switch_off(id);
        self.units.remove(&id);
    }

    /// Returns the board whose work has begun last.
    pub(crate) fn worker(&self) -> u16 {
        self.oracle.runs.borrow().last().unwrap().0
    }

    /// Returns the longest time without work since the last call.
    pub(crate) fn gap(&self) -> Duration {
        self.oracle.note_work();
        self.oracle.gap.take()
    }

    pub(crate) fn alarms(&self, id: u16) -> Vec<Alarm> {
        self.units[&id].handle.with_status(|status| status.alarms().collect())
    }

    /// Makes a call on a board, and runs until it has returned.
    pub(crate) fn call<T: 'static>(&mut self, id: u16, call: impl AsyncFnOnce(Handle<'static>) -> T + 'static) -> T {
        let handle = self.units[&id].handle;
        let result = &*leak(RefCell::new(None));
        self.world.spawn(id, async move { result.replace(Some(call(handle).await)) });
        assert!(self.world.run_until(Duration::from_secs(60), |_| result.borrow().is_some()));
        result.take().unwrap()
    }
}

impl Oracle {
    async fn work(&self, id: u16, unit: &Unit, lease: Lease<'_>) -> Result<(), &'static str> {
        let run = self.begin(id, lease.token());
        let result = loop {
            assert_eq!(self.runs.borrow().len(), run, "two works");
            self.claim.set(Some(Instant::now() + lease.remaining().unwrap()));
            match unit.fault.get() {
                Some(Fault::ErrorAfter(time)) => {
                    Timer::after(time).await;
                    break Err("the sensor is broken");
                }
                Some(Fault::DropCall) => pending().await,
                Some(Fault::Hang) => Timer::after(STEP).await,
                None => {
                    self.note_work();
                    if with_timeout(STEP, lease.handover_wanted()).await.is_ok() {
                        break Ok(());
                    }
                }
            }
        };
        if result.is_ok() {
            self.claim.set(None);
        }
        result
    }

    fn begin(&self, id: u16, token: Term) -> usize {
        assert!(self.claim.get().is_none_or(|end| end <= Instant::now()), "a lease has ended early");
        let mut runs = self.runs.borrow_mut();
        assert!(runs.last().is_none_or(|last| last.1 < token || *last == (id, token)), "the token has not risen");
        runs.push((id, token));
        runs.len()
    }

    fn note_work(&self) {
        if let Some(before) = self.worked_at.replace(Some(Instant::now())) {
            self.gap.update(|gap| gap.max(before.elapsed()));
        }
    }
}

impl Board for &Unit {
    fn on_status(&mut self, _: &Status<'_>) {
        if let Some(rest) = self.feeds.get().checked_sub(1) {
            self.feeds.set(rest);
            self.handle.feed_watchdog(TIMEOUT);
        }
    }

    fn on_event(&mut self, event: &Event) {
        if let Event::Alarm(alarm) = event {
            self.raised.borrow_mut().push(*alarm);
        }
    }
}

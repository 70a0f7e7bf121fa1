//! Boards on one switch, and the scheduler of their turns.

use std::{
    cell::{RefCell, RefMut},
    collections::{BTreeMap, BTreeSet},
    mem,
    rc::Rc,
};

use symphony_raft::{Duration, Instant, Member, Timing};

use crate::{
    drivers::{Dice, Quality},
    firmware::{Firmware, Settings},
    hardware::{Hardware, NOW, Wiring},
};

/// The ids are 1 to 6: five members and a spare.
const BOARDS: u16 = 6;

/// The frames that a busy board keeps.
const INBOX_MAX: usize = 64;

pub(crate) struct Plant<F> {
    pub(crate) dice: Dice,
    pub(crate) running: BTreeMap<u16, Unit<F>>,
    /// The sender and the receiver of frames that are lost.
    pub(crate) cuts: BTreeSet<(u16, u16)>,
    pub(crate) qualities: BTreeMap<(u16, u16), Quality>,
    boards: BTreeMap<u16, Wiring>,
}

pub(crate) struct Unit<F> {
    pub(crate) firmware: Rc<RefCell<F>>,
    /// The first half of each turn. By default it is the firmware's own.
    pub(crate) control: Control<F>,
    wake_at: Instant,
    /// The first half of the turn has blocked. The other boards go on meanwhile.
    is_in_step: bool,
}

type Control<F> = Box<dyn FnMut(&RefCell<F>)>;

impl<F: Firmware> Plant<F> {
    pub(crate) fn switched_off(seed: u64) -> Self {
        NOW.set(Instant::from_secs(1));
        let boards = (1..=BOARDS).map(|id| (id, Wiring::default())).collect();
        Self { dice: Dice(seed), running: BTreeMap::new(), cuts: BTreeSet::new(), qualities: BTreeMap::new(), boards }
    }

    /// Returns the settings for a start of two controllers and a witness. Controller 1 is preferred.
    pub(crate) fn settings(&mut self, id: u16) -> Settings {
        Settings {
            id,
            members: vec![Member::voter(1).with_priority(1), Member::voter(2), Member::witness(3)],
            join: false,
            timing: Timing::ETHERNET,
            key: 7,
            seed: self.dice.next(),
            salt: self.dice.next(),
        }
    }

    pub(crate) fn wiring(&self, id: u16) -> Wiring {
        self.boards[&id].clone()
    }

    pub(crate) fn hardware(&self, id: u16) -> RefMut<'_, Hardware> {
        self.boards[&id].0.borrow_mut()
    }

    pub(crate) fn firmware(&self, id: u16) -> RefMut<'_, F> {
        self.running[&id].firmware.borrow_mut()
    }

    pub(crate) fn start(&mut self, settings: &Settings) -> &mut Unit<F> {
        self.hardware(settings.id).inbox.clear();
        self.hardware(settings.id).starts += 1;
        let unit = Unit {
            firmware: Rc::new(RefCell::new(F::start(settings, self.wiring(settings.id)).unwrap())),
            control: Box::new(|firmware| firmware.borrow_mut().control()),
            wake_at: NOW.get(),
            is_in_step: false,
        };
        self.running.entry(settings.id).insert_entry(unit).into_mut()
    }

    pub(crate) fn pass(&mut self, time: Duration) {
        let end = NOW.get() + time;
        while let Some((due_at, id)) = self.running.keys().map(|id| (self.due_at(*id), *id)).min()
            && due_at < end
        {
            NOW.set(due_at);
            self.turn(id);
        }
        NOW.set(end);
    }

    fn due_at(&self, id: u16) -> Instant {
        let hardware = self.hardware(id);
        let arrival = hardware.inbox.front().map_or(Instant::MAX, |frame| frame.arrives_at);
        arrival.min(self.running[&id].wake_at).max(hardware.time())
    }

    fn turn(&mut self, id: u16) {
        let unit = self.running.get_mut(&id).unwrap();
        if !mem::take(&mut unit.is_in_step) {
            (unit.control)(&unit.firmware);
            if self.boards[&id].0.borrow().time() > NOW.get() {
                unit.is_in_step = true;
                unit.wake_at = NOW.get();
                return;
            }
        }

        let wait = unit.firmware.borrow_mut().serve();
        assert!(wait >= Duration::from_millis(1), "lwIP would sleep for ever");
        unit.wake_at = self.boards[&id].0.borrow_mut().sleep(wait);

        self.deliver_from(id);
        if !self.hardware(id).has_power() {
            self.running.remove(&id);
        }
    }

    fn deliver_from(&mut self, from: u16) {
        let frames = mem::take(&mut self.hardware(from).outbox);
        for frame in frames {
            for to in self.running.keys().filter(|to| **to != from && !self.cuts.contains(&(from, **to))) {
                let quality = self.qualities.get(&(from, *to)).copied().unwrap_or_default();
                if quality.loses(frame.bytes.len().saturating_sub(F::FRAME_HEADERS), &mut self.dice) {
                    continue;
                }
                let mut frame = frame.clone();
                frame.arrives_at += quality.delay.into();

                let inbox = &mut self.hardware(*to).inbox;
                let place = inbox.partition_point(|other| other.arrives_at <= frame.arrives_at);
                inbox.insert(place, frame);
                inbox.truncate(INBOX_MAX);
            }
        }
    }
}

//! The states that a node may be in, as far as the others can know. Each state and each step is computed once.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::{
        Arc, Mutex, OnceLock, RwLock,
        atomic::{AtomicU64, AtomicUsize, Ordering},
    },
};

use super::{
    Bound, NODES,
    commitments::{Commitments, Visible},
    node::{Event, Node},
};

/// The number of a state.
type Number = u32;

/// The number of a set of states.
pub(super) type SetNumber = u32;

/// A step of a node.
#[derive(Clone, Copy, Debug)]
struct Transition {
    to: Number,
    visible: Option<Visible>,
    /// See [`super::violation`].
    violations: u8,
}

/// The size of a set of events, in words of 64 bits.
const EVENT_WORDS: usize = 6;

/// A state, and the steps from it that were computed already.
struct CachedState {
    node: Node,
    /// The step for each event; none if the event is impossible or changes nothing.
    steps: Box<[OnceLock<Option<Transition>>]>,
    /// The events that have no step.
    idle: [AtomicU64; EVENT_WORDS],
}

impl CachedState {
    /// Returns the events of a set that may change something.
    fn effective(&self, set: [u64; EVENT_WORDS]) -> impl Iterator<Item = usize> {
        set.into_iter().zip(&self.idle).enumerate().flat_map(|(word, (bits, idle))| {
            let effective = bits & !idle.load(Ordering::Relaxed);
            (0..64).filter(move |bit| effective & (1 << bit) != 0).map(move |bit| word * 64 + bit)
        })
    }
}

/// The visible steps that a node can do next, and the states that it may be in after each.
pub(super) type Next = Arc<[(Visible, SetNumber)]>;

/// The states of one node.
pub(super) struct Possible {
    bound: Bound,
    own: usize,
    events: Vec<Event>,
    states: RwLock<Vec<Arc<CachedState>>>,
    numbers: Mutex<HashMap<u64, Number>>,
    sets: RwLock<Vec<Arc<[Number]>>>,
    set_numbers: Mutex<HashMap<Arc<[Number]>, SetNumber>>,
    nexts: RwLock<HashMap<(SetNumber, [Commitments; NODES]), Next>>,
    steps: AtomicUsize,
}

impl Possible {
    /// Returns the states of the node with the index `own`. Set 0 contains its first state.
    pub(super) fn new(own: usize, bound: Bound) -> Self {
        let possible = Self {
            bound,
            own,
            events: Event::all(own, bound.term_max),
            states: RwLock::default(),
            numbers: Mutex::default(),
            sets: RwLock::default(),
            set_numbers: Mutex::default(),
            nexts: RwLock::default(),
            steps: AtomicUsize::new(0),
        };
        let first = possible.number(Node::new(own, bound.is_finer));
        possible.set(vec![first]);
        possible
    }

    /// Returns the number of states reached so far.
    pub(super) fn states_reached(&self) -> usize {
        self.states.read().unwrap().len()
    }

    /// Returns the number of steps computed so far.
    pub(super) fn steps_computed(&self) -> usize {
        self.steps.load(Ordering::Relaxed)
    }

    /// Returns the visible steps that the node can do next, if it is in one of the states of the set.
    ///
    /// Invisible steps are done as late as possible. No run is missed, because new commitments of the others only add
    /// to the messages that can arrive.
    pub(super) fn next(&self, set: SetNumber, mut commitments: [Commitments; NODES]) -> Next {
        commitments[self.own] = Commitments::default();
        if let Some(next) = self.nexts.read().unwrap().get(&(set, commitments)) {
            return Arc::clone(next);
        }
        let events: Vec<usize> =
            (0..self.events.len()).filter(|event| self.is_possible(*event, &commitments)).collect();
        let mut mask = [0; EVENT_WORDS];
        events.iter().for_each(|event| mask[event / 64] |= 1 << (event % 64));
        let mut pending: Vec<Number> = self.sets.read().unwrap()[set as usize].to_vec();
        let mut reached: HashSet<Number> = pending.iter().copied().collect();
        let mut visible: BTreeMap<Visible, Vec<Number>> = BTreeMap::new();
        while let Some(number) = pending.pop() {
            let state = Arc::clone(&self.states.read().unwrap()[number as usize]);
            for event in state.effective(mask) {
                let Some(step) = self.step(number, &state, event) else { continue };
                if step.violations != 0 {
                    visible.entry(Visible::Violates(step.violations)).or_default().push(step.to);
                }
                match step.visible {
                    Some(shown) => visible.entry(shown).or_default().push(step.to),
                    None if reached.insert(step.to) => pending.push(step.to),
                    None => {}
                }
            }
        }
        let next: Next = visible.into_iter().map(|(step, set)| (step, self.set(set))).collect();
        self.nexts.write().unwrap().insert((set, commitments), Arc::clone(&next));
        next
    }

    fn is_possible(&self, event: usize, commitments: &[Commitments; NODES]) -> bool {
        match self.events[event] {
            Event::Arrival(arrival) => arrival.is_possible(self.own, commitments),
            _ => true,
        }
    }

    fn step(&self, number: Number, state: &CachedState, event: usize) -> Option<Transition> {
        let step = *state.steps[event].get_or_init(|| {
            self.steps.fetch_add(1, Ordering::Relaxed);
            let outcome = state.node.after(self.events[event], &self.bound)?;
            // Later terms are not checked.
            if outcome.node.term() > self.bound.term_max {
                return None;
            }
            let step =
                Transition { visible: outcome.visible, violations: outcome.violations, to: self.number(outcome.node) };
            (step.to != number || step.visible.is_some() || step.violations != 0).then_some(step)
        });
        if step.is_none() {
            state.idle[event / 64].fetch_or(1 << (event % 64), Ordering::Relaxed);
        }
        step
    }

    fn number(&self, node: Node) -> Number {
        let hash = node.hash;
        let mut numbers = self.numbers.lock().unwrap();
        *numbers.entry(hash).or_insert_with(|| {
            let mut states = self.states.write().unwrap();
            let steps = self.events.iter().map(|_| OnceLock::new()).collect();
            states.push(Arc::new(CachedState { node, steps, idle: Default::default() }));
            u32::try_from(states.len() - 1).expect("no memory holds 2^32 states")
        })
    }

    fn set(&self, mut set: Vec<Number>) -> SetNumber {
        set.sort_unstable();
        set.dedup();
        let set: Arc<[Number]> = set.into();
        let mut numbers = self.set_numbers.lock().unwrap();
        *numbers.entry(Arc::clone(&set)).or_insert_with(|| {
            let mut sets = self.sets.write().unwrap();
            sets.push(set);
            u32::try_from(sets.len() - 1).expect("no memory holds 2^32 sets")
        })
    }
}

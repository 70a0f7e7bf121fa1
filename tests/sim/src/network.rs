//! The links between machines. Each direction can be slow, lossy or cut, and can repeat, reorder or hold datagrams.

use crate::rng::Rng;

/// A datagram on its way.
#[derive(Clone, Debug)]
pub struct Datagram {
    /// The machine that seems to have sent it.
    pub from: usize,
    /// The machine that receives it.
    pub to: usize,
    /// Whether an attacker has sent it.
    pub injected: bool,
    /// Its content.
    pub bytes: Vec<u8>,
}

/// How many later datagrams overtake a reordered one at most.
const REORDER_DISTANCE_MAX: u64 = 64;

/// How many datagrams a link holds back.
const HELD_MAX: usize = 256;

/// How well the links work.
#[derive(Clone, Copy, Debug)]
pub struct Quality {
    /// The shortest and the longest delay, microseconds.
    pub delay_us: (u64, u64),
    /// How many datagrams are lost.
    pub drop_percent: u64,
    /// How many datagrams arrive twice.
    pub duplicate_percent: u64,
    /// How many datagrams are overtaken by up to 64 later ones.
    pub reorder_percent: u64,
    /// How many datagrams arrive with some bits changed.
    pub corrupt_percent: u64,
}

impl Quality {
    /// Returns a network without faults.
    #[must_use]
    pub const fn clean(delay_us: (u64, u64)) -> Self {
        Self { delay_us, drop_percent: 0, duplicate_percent: 0, reorder_percent: 0, corrupt_percent: 0 }
    }
}

#[derive(Clone, Debug, Default)]
struct Link {
    cut: bool,
    /// The additional delay of this link, microseconds.
    length_us: u64,
    held: Option<Vec<Datagram>>,
    /// Reordered datagrams, and how many others will still overtake each.
    overtaken: Vec<(u64, Datagram)>,
}

/// All links.
#[derive(Clone, Debug)]
pub struct Network {
    /// The links by sender and receiver.
    links: Vec<Vec<Link>>,
    quality: Quality,
}

impl Network {
    /// Returns the links between `size` machines.
    #[must_use]
    pub fn new(size: usize, quality: Quality) -> Self {
        Self { links: vec![vec![Link::default(); size]; size], quality }
    }

    /// Adds a machine with links to all others.
    pub fn add(&mut self) {
        self.links.iter_mut().for_each(|links| links.push(Link::default()));
        self.links.push(vec![Link::default(); self.links.len() + 1]);
    }

    /// Adds a delay to all links from a machine, and another to all links to it, microseconds.
    pub fn set_distance(&mut self, node: usize, (from_us, to_us): (u64, u64)) {
        for other in (0..self.links.len()).filter(|other| *other != node) {
            self.link(node, other).length_us += from_us;
            self.link(other, node).length_us += to_us;
        }
    }

    /// Changes the quality of all links.
    pub fn set_quality(&mut self, quality: Quality) {
        self.quality = quality;
    }

    /// Cuts or repairs the link from one machine to another.
    pub fn set_cut(&mut self, from: usize, to: usize, cut: bool) {
        self.link(from, to).cut = cut;
    }

    /// Repairs all links that are cut. Datagrams that are held back stay so.
    pub fn repair(&mut self) {
        for link in self.links.iter_mut().flatten() {
            link.cut = false;
        }
    }

    /// Holds back everything on this link until [`Self::release`].
    pub fn hold(&mut self, from: usize, to: usize) {
        self.link(from, to).held.get_or_insert_default();
    }

    /// Returns the datagrams that a link holds back, and lets later ones pass.
    pub fn take_held(&mut self, from: usize, to: usize) -> Vec<Datagram> {
        self.link(from, to).held.take().unwrap_or_default()
    }

    /// Delivers all datagrams that are held back or wait to be overtaken.
    pub fn release(&mut self, rng: &mut Rng, now_us: u64, arrivals: &mut Vec<(u64, Datagram)>) {
        let quality = self.quality;
        for link in self.links.iter_mut().flatten() {
            let held = link.held.take().unwrap_or_default();
            let overtaken = std::mem::take(&mut link.overtaken).into_iter().map(|(_, datagram)| datagram);
            for datagram in held.into_iter().chain(overtaken) {
                arrivals.push((now_us + link.length_us + delay(rng, quality), datagram));
            }
        }
    }

    /// Sends a datagram. Adds to `arrivals` which datagrams arrive when. Returns `false` if this one is lost.
    pub fn send(
        &mut self,
        rng: &mut Rng,
        now_us: u64,
        datagram: Datagram,
        arrivals: &mut Vec<(u64, Datagram)>,
    ) -> bool {
        let quality = self.quality;
        let link = self.link(datagram.from, datagram.to);
        let now_us = now_us + link.length_us;
        link.overtaken.retain_mut(|(more, overtaken)| {
            *more -= 1;
            if *more == 0 {
                arrivals.push((now_us + quality.delay_us.1, overtaken.clone()));
            }
            *more > 0
        });
        if link.cut || rng.percent(quality.drop_percent) {
            return false;
        }
        let mut datagram = datagram;
        if rng.percent(quality.corrupt_percent) {
            damage(rng, &mut datagram.bytes);
        }
        if let Some(held) = &mut link.held {
            if held.len() < HELD_MAX {
                held.push(datagram);
            }
            return true;
        }
        if rng.percent(quality.duplicate_percent) {
            arrivals.push((now_us + delay(rng, quality), datagram.clone()));
        }
        if rng.percent(quality.reorder_percent) {
            link.overtaken.push((rng.range(1, REORDER_DISTANCE_MAX), datagram));
        } else {
            arrivals.push((now_us + delay(rng, quality), datagram));
        }
        true
    }

    fn link(&mut self, from: usize, to: usize) -> &mut Link {
        &mut self.links[from][to]
    }
}

fn delay(rng: &mut Rng, quality: Quality) -> u64 {
    rng.range(quality.delay_us.0, quality.delay_us.1)
}

/// Changes a few bits.
pub fn damage(rng: &mut Rng, bytes: &mut [u8]) {
    for _ in 0..rng.range(1, 4) {
        let index = rng.index(bytes.len());
        if let Some(byte) = bytes.get_mut(index) {
            *byte ^= 1 << rng.below(8);
        }
    }
}

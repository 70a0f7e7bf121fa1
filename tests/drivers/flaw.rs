//! Draws a *flaw*: a slow, lossy or flickering fault, of any strength from harmless to crippling.

use std::time::Duration;

use super::{Dice, Quality};

#[derive(Clone, Copy, Debug)]
pub(super) enum Flaw {
    /// All links have this quality, and the members are updated one after the other. That must raise no alarm.
    Harmless(Quality),
    BadLinks(Quality),
    /// The links lose long datagrams only, and the shared value grows.
    LongValue,
    /// All links of the victim have a delay. Each of the two times may be harmless without the other.
    LateAnswers {
        delay: Duration,
        step: Duration,
    },
    SlowSteps(Duration),
    /// Something is wrong for the first `share` of each `period`.
    Flickers {
        what: Flicker,
        period: Duration,
        share: f64,
    },
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Flicker {
    Links,
    Power,
    SelfTest,
    SetPoint,
}

/// Any eleven seeds in a row have all kinds.
pub(super) fn draw_flaw(seed: u64, dice: &mut Dice, timeout: Duration) -> Flaw {
    let lossy = |loss_per_mille| Quality { loss_per_mille, ..Quality::default() };
    let time = timeout.mul_f64(strength(dice, 0.03, 1.0));
    let period = timeout.mul_f64(strength(dice, 0.5, 200.0));
    let share = strength(dice, 0.005, 0.5);

    match seed % 11 {
        0 => Flaw::BadLinks(lossy(strength(dice, 30.0, 900.0) as u64)),
        1 => Flaw::BadLinks(Quality { delay: time, ..Quality::default() }),
        2 => Flaw::Flickers { what: Flicker::Links, period, share },
        3 => Flaw::Flickers { what: Flicker::Power, period, share },
        4 => Flaw::Flickers { what: Flicker::SelfTest, period, share },
        5 => Flaw::Flickers { what: Flicker::SetPoint, period, share: 0.0 },
        6 => Flaw::LongValue,
        7 => Flaw::LateAnswers {
            delay: timeout.mul_f64(strength(dice, 0.08, 0.18)),
            step: timeout.mul_f64(strength(dice, 0.05, 0.2)),
        },
        8 => Flaw::SlowSteps(time),
        9 => Flaw::BadLinks(Quality { delay: time / 4, ..lossy(strength(dice, 10.0, 300.0) as u64) }),
        _ => Flaw::Harmless(lossy(50)),
    }
}

/// Returns a number between two others. Each doubling is as likely as the next.
fn strength(dice: &mut Dice, least: f64, most: f64) -> f64 {
    least * (most / least).powf(dice.within(0..=1000) as f64 / 1000.0)
}

//! Every attack and every scenario with a name.

use symphony_sim::{attacks::ATTACKS, changes::scenarios::SCENARIOS};

#[test]
fn no_scenario_violates_an_invariant() {
    for (name, scenario) in SCENARIOS {
        assert_eq!(scenario(), Ok(()), "{name}");
    }
}

#[test]
fn no_attack_achieves_anything() {
    for (name, attack) in ATTACKS {
        println!("{name}");
        assert_eq!(attack(), Ok(()), "{name}");
    }
}

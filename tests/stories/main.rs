//! Seeded stories of tracked products: shops change, a user fills in the forms of a real `serve`, and its machine fails.
//!
//! - `step`: what happens next. `story`: carries a step out, and compares the outcome with the oracle.
//! - `oracle`, `series`: what the user must see and be told. They use no code of the program.
//! - `page`, `shop`, `user`, `machine`: the world around the program.
//! - `notices`, `watchlist`: read mails and rows, and compare them.
//! - `month`: one fixed story of five weeks, whose mails are counted.
//! - `whole_shops`: stories of another kind, on the same machine.
//!
//! `STORIES=7` repeats one seed, and `STORIES=0..500` runs many. `STORIES_PROGRAM` names another program.

mod machine;
mod month;
mod notices;
mod oracle;
mod page;
mod series;
mod shop;
mod step;
mod story;
mod user;
mod watchlist;
mod whole_shops;

use std::{env, error::Error, ops::Range};

use futures_util::{StreamExt as _, future::join_all, stream};
use symphony_adapters::descriptors;

use crate::{
    machine::{Incident, Machine},
    story::Story,
};

/// The seeds of `cargo timed-tests`.
const USUAL_SEEDS: Range<u64> = 0..3;

/// Consecutive seeds that share a machine, and so its incidents. Each has shops of its own.
const SEEDS_PER_MACHINE: u64 = 20;

/// Machines that run at once. They often wait for a restart or a mail.
const MACHINES_AT_ONCE: usize = 3;

/// Steps of each story for each incident of its machine.
const STEPS_PER_INCIDENT: usize = 5;

/// An error is a disagreement with the oracle, or a step that the program has refused.
type Outcome<T = ()> = Result<T, Box<dyn Error + Send + Sync>>;

#[test]
#[cfg_attr(target_os = "macos", ignore = "needs many loopback addresses")]
fn stories_agree_with_their_oracle() {
    assert_all_agree(run);
}

#[test]
#[cfg_attr(target_os = "macos", ignore = "needs many loopback addresses")]
fn whole_shops_agree_with_their_oracle() {
    assert_all_agree(whole_shops::run);
}

/// Gives the seeds of each machine to `run`, which returns those that have failed.
fn assert_all_agree<F: Future<Output = Vec<u64>> + Send + 'static>(run: fn(Vec<u64>) -> F) {
    descriptors::raise_limit();
    let seeds: Vec<_> = seeds().collect();
    assert!(!seeds.is_empty(), "STORIES names no seed");

    let groups = seeds.chunk_by(|one, other| one / SEEDS_PER_MACHINE == other / SEEDS_PER_MACHINE);
    let runs = stream::iter(groups).map(|group| tokio::spawn(run(group.to_vec())));
    let failed = runs.buffer_unordered(MACHINES_AT_ONCE).map(Result::unwrap).concat();
    let failed = tokio::runtime::Runtime::new().unwrap().block_on(failed);
    assert!(failed.is_empty(), "{} of {} stories have failed: {failed:?}", failed.len(), seeds.len());
}

fn seeds() -> Range<u64> {
    let Ok(text) = env::var("STORIES") else { return USUAL_SEEDS };
    let number = |text: &str| text.parse().expect("STORIES is a seed, or a range such as 0..500");
    match text.split_once("..") {
        Some((first, end)) => number(first)..number(end),
        None => number(&text)..number(&text) + 1,
    }
}

/// Runs the stories of one machine. Prints those that fail, and returns their seeds.
async fn run(seeds: Vec<u64>) -> Vec<u64> {
    let incidents = Incident::from_seed(seeds[0] / SEEDS_PER_MACHINE);
    let mut machine = Machine::start(&incidents).await.expect("the program starts");
    let mut stories = join_all(seeds.iter().copied().map(Story::new)).await;
    if let Err(error) = live(&mut machine, &mut stories, &incidents).await {
        stories.iter_mut().for_each(|story| story.fail(&error));
    }

    let failed: Vec<_> = stories.iter().filter(|story| story.has_failed()).collect();
    failed.iter().for_each(|story| println!("{story}"));
    println!("Seeds from {}: {} of {} agree, with {incidents:?}.", seeds[0], seeds.len() - failed.len(), seeds.len());
    if !failed.is_empty() {
        println!("Their log and data stay in {}.", machine.keep_folder().display());
    }
    failed.iter().map(|story| story.seed).collect()
}

async fn live(machine: &mut Machine, stories: &mut [Story], incidents: &[Incident]) -> Outcome {
    join_all(stories.iter_mut().map(|story| story.begin(machine))).await;

    for &incident in incidents {
        if incident == Incident::Restore {
            compare_all_notices(machine, stories).await?;
        }
        stories.iter_mut().for_each(|story| story.prepare(incident));
        machine.prepare(incident);

        join_all(stories.iter_mut().map(|story| story.advance(machine, STEPS_PER_INCIDENT))).await;

        if incident == Incident::Restore {
            compare_all_notices(machine, stories).await?;
        }
        machine.suffer(incident).await.map_err(|error| format!("{incident:?}: {error}"))?;
        join_all(stories.iter_mut().map(|story| story.follow(machine, incident))).await;
    }
    compare_all_notices(machine, stories).await
}

/// Finds the notices that are missing. A step finds only wrong ones, because the program lets mails wait after a burst.
async fn compare_all_notices(machine: &Machine, stories: &mut [Story]) -> Outcome {
    machine.wait_for_mails().await?;
    stories.iter_mut().for_each(|story| story.expect_all_notices(machine));
    Ok(())
}

//! The page `/app/pipeline`: rate, backlog and failures of each stage.

use maud::{Markup, html};
use symphony_model::pipeline::{PipelineReport, Stage, StageName, StageState};

use super::problem_list;
use crate::{problems::ProblemEntry, ui::widgets::value};

const RATES_NOTE: &str = "Rates count the last minute. Only new and changed items pass the scraper. Records by HTTP \
                          join at the leader, and rows of price lists at the database.";

/// Returns the part of the page that changes.
pub(crate) fn content(report: &PipelineReport, other_faults: &[ProblemEntry]) -> Markup {
    let (beside, flow): (Vec<_>, Vec<_>) =
        report.stages.iter().partition(|stage| matches!(stage.name, StageName::Files | StageName::Mails));
    html! {
        (summary(report))
        (problem_list::sections(other_faults, None))
        section.part {
            h2 { "Items" }
            ol.flow { @for stage in flow { (card(stage)) } }
        }
        section.part {
            h2 { "Files and mails" }
            ol.flow.beside { @for stage in beside { (card(stage)) } }
        }
    }
}

fn summary(report: &PipelineReport) -> Markup {
    let (state, title) = match report.failures().count() {
        0 if report.stages.iter().all(|stage| stage.state == StageState::Working) => {
            (StageState::Working, "All stages work".to_owned())
        }
        0 => (StageState::Unknown, "Not all stages are watched".to_owned()),
        1 => (StageState::Failed, "1 stage has failed".to_owned()),
        failures => (StageState::Failed, format!("{failures} stages have failed")),
    };
    // A failure makes other stages unknown. Their reasons would only distract from it.
    let concerned = report.stages.iter().filter(|stage| stage.state == state);
    html! {
        section.summary.(badge_style(state).0) {
            div {
                h2 aria-live="polite" { (title) }
                @if state == StageState::Working { p.muted { (RATES_NOTE) } }
                @for stage in concerned {
                    @if let Some(diagnosis) = &stage.diagnosis {
                        div.diagnosis id={ "why-" (stage.name.as_str()) } {
                            p { b { (value::capitalized(stage.name.as_str())) ": " } (diagnosis.reason) }
                            p { b { "What to do: " } (value::prose(&diagnosis.advice)) }
                        }
                    }
                }
            }
        }
    }
}

fn card(stage: &Stage) -> Markup {
    let name = stage.name.as_str();
    let (tone, state) = badge_style(stage.state);
    let (task, unit) = match stage.name {
        StageName::Site => ("Serves pages", "pages"),
        StageName::Scraper => ("Finds changes", "items"),
        StageName::Queue => ("Keeps messages", "items"),
        StageName::Manager => ("Sends batches", "items"),
        StageName::Leader => ("The only writer", "items"),
        StageName::Database => ("Stores items", "items"),
        StageName::Files => ("Data of each run, from the FTP server", "files"),
        StageName::Mails => ("Alerts, and news of runs, leaders and problems", "mails"),
    };
    let figure = |figure: Option<u64>| figure.map_or_else(|| "–".to_owned(), value::count);
    html! {
        li.card.(tone) id=(name) {
            h3 { (value::capitalized(name)) }
            p.muted { (task) }
            p.rate { b { (figure(stage.per_minute)) } " " span.muted { (unit) "/min" } }
            p.backlog {
                @if matches!(stage.name, StageName::Leader | StageName::Database) {
                    span.muted { "keeps no backlog" }
                } @else {
                    b { (figure(stage.backlog)) } " " span.muted { "waiting" }
                }
            }
            footer {
                span.badge { (state) }
                @if stage.state == StageState::Failed { a href={ "#why-" (name) } { "Why?" } }
                @if let Some(dead @ 1..) = stage.dead { a href="/app/problems" { (value::count(dead)) " given up" } }
            }
        }
    }
}

/// Returns the class and the word for a state.
fn badge_style(state: StageState) -> (&'static str, &'static str) {
    match state {
        StageState::Working => ("good", "works"),
        StageState::Failed => ("bad", "failed"),
        StageState::Unknown => ("plain", "unknown"),
    }
}

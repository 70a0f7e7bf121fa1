//! The page `/app/cluster`: leader, members and timeline.

use maud::{Markup, html};
use symphony_cluster::operate::{ClusterReport, MemberReport, MemberState, format_span};

use super::timeline;
use crate::ui::{
    forms::console::{Console, DevControl},
    widgets::{time, value},
};

/// Returns the part of the page that changes.
pub(crate) async fn content(console: &Console) -> Markup {
    let dev = console.dev.as_ref();
    match console.cluster.report().await {
        Ok(report) => html! {
            (leader(&report, dev))
            (members(&report.members, dev))
            (timeline::section(&report, &console.cluster))
        },
        Err(problem) => html! {
            p.banner.bad { "This node cannot report on the cluster: " (problem.detail.unwrap_or(problem.title)) }
        },
    }
}

fn leader(report: &ClusterReport, dev: Option<&DevControl>) -> Markup {
    let (tone, title, reason) = match &report.leader {
        Some(leader) if leader.accepts_writes == Some(false) => {
            ("wait", format!("Node {} leads, but accepts no writes", leader.id), &leader.reason)
        }
        Some(leader) if report.has_job_problem() => ("wait", format!("Node {} leads", leader.id), &leader.reason),
        Some(leader) => ("good", format!("Node {} leads", leader.id), &leader.reason),
        None => ("bad", "No leader".to_owned(), &report.no_leader),
    };
    html! {
        section.summary.(tone) {
            div {
                h2 #leader aria-live="polite" { (title) }
                p { @if let Some(reason) = reason { "Reason: " (value::prose(reason)) } }
                @if let Some(program) = report.program() { p { "The program " (value::prose(&program.text)) } }
                @for warning in &report.warnings { p.alarm { (value::prose(warning)) } }
                p.muted {
                    "Term " (report.term)
                    @if let Some(since_ms) = report.leader.as_ref().and_then(|leader| leader.since_ms) {
                        " · since " (time::clock(since_ms, report.at_ms)) " · "
                        span.unbroken { "for " (time::between(since_ms, report.at_ms)) }
                    }
                }
            }
            @if let Some(dev) = dev { (dev.button("leader/stop", "Stop the leader", report.leader.is_some())) }
        }
    }
}

fn members(members: &[MemberReport], dev: Option<&DevControl>) -> Markup {
    html! {
        section.part {
            h2 { "Members" }
            ul.members { @for report in members { (member(report, dev)) } }
        }
    }
}

fn member(member: &MemberReport, dev: Option<&DevControl>) -> Markup {
    let is_stopped = dev.is_some_and(|dev| dev.is_stopped(member.id));
    let tone = match member.state {
        _ if is_stopped => "bad",
        MemberState::Leader => "good",
        MemberState::Follower => "plain",
        MemberState::Candidate | MemberState::Joining => "wait",
        MemberState::Retired | MemberState::Unreachable => "bad",
    };
    // A board never answers over HTTP.
    let error = member.error.iter().filter(|_| member.kind == "voter" || member.state == MemberState::Unreachable);
    let problems = member.job_problems();
    let alarms: Vec<_> = member.alarms.iter().chain(&problems).chain(error).filter(|_| !is_stopped).collect();
    let figures = [
        ("Round trip", member.round_trip_us.map(|micros| format!("{:.1} ms", micros as f64 / 1000.0))),
        ("Last contact", member.last_contact_ms.map(format_span)),
        ("Lease", member.lease_ms.map(format_span)),
    ];
    html! {
        li.card.(tone) id={ "node-" (member.id) } {
            header {
                h3 { "Node " (member.id) }
                span.badge { @if is_stopped { "stopped" } @else { (member.state) } @if member.paused { ", paused" } }
            }
            p.muted {
                (member.kind)
                @if let Some(address) = &member.address { " · " (address) }
                @if let Some(version) = &member.version { " · v" (version) }
                @if let Some(program) = &member.program { " · program " (program.state) }
                @if let Some(check) = &member.check { " · check " (check.state) }
            }
            dl.figures { @for (name, figure) in figures { div { dt { (name) } dd { (figure.as_deref().unwrap_or("–")) } } } }
            footer {
                div {
                    @if alarms.is_empty() && !is_stopped { p.muted { "No alarms" } }
                    @for alarm in alarms { p.alarm { (value::prose(&value::capitalized(alarm))) } }
                }
                @if let Some(dev) = dev { (dev.member_button(member.id)) }
            }
        }
    }
}

//! Alerts that cannot fire, and notices that do not arrive.

use std::{collections::HashSet, time::Duration};

use symphony_model::{
    definition::{Definition, Kind, State},
    oauth_fault::OauthFault,
};
use symphony_notify::{encoded, many, preferences::MailServer};
use symphony_routes::access::disclosure::MAIL_SERVER_FAILS;
use symphony_store::{DatabaseError, Store, StuckNotices};

use super::entry::{ProblemDetail, ProblemEntry, ProblemKind};
use crate::{WebState, definitions::Defined};

/// Time after which an alert that nobody has tried to send is stuck. An idle manager looks every ten seconds.
const UNTRIED_MAX: Duration = Duration::from_secs(60);

/// Returns an entry for the mails that are stuck, and one for the messages to channels and webhooks.
pub(super) async fn stuck_notices(web: &WebState) -> Result<Vec<ProblemEntry>, DatabaseError> {
    let mut stuck = web.database.stuck_notices(UNTRIED_MAX).await?;
    let lacks_server = lacks_mail_server(web).await?;
    if lacks_server {
        // Without a mail server, a waiting mail is stuck from its first moment.
        let waiting = web.database.stuck_notices(Duration::ZERO).await?;
        stuck.retain(|notices| !notices.is_mail);
        stuck.extend(waiting.into_iter().filter(|notices| notices.is_mail));
    }
    Ok(stuck.into_iter().map(|notices| notices_entry(notices, lacks_server)).collect())
}

/// Returns the active rules that name a site which does not exist, and those that cannot be used.
pub(super) async fn rules(database: &Store, defined: &Defined) -> Result<Vec<ProblemEntry>, DatabaseError> {
    let feeds = defined.rows_of(Kind::Feed).map(|feed| feed.name.as_str());
    let sources: HashSet<_> = defined.sites().map(|site| site.name.as_str()).chain(feeds).collect();
    let rules = || defined.rows_of(Kind::Rule).filter(|rule| rule.state == State::Active);
    let undefined: Vec<_> =
        rules().flat_map(|rule| defined.sites_in(rule)).filter(|site| !sources.contains(site)).collect();
    // Another program may send items of a site that nobody has defined.
    let unknown = database.sites_without_items(&undefined).await?;

    // The alert of a removed site or product needs no repair. It works again if that is added again.
    let names: Vec<_> = unknown.iter().map(String::as_str).collect();
    let former = if names.is_empty() { Vec::new() } else { database.catalog(Kind::Site, &names).await?.rows };
    let is_resting = |rule: &Definition, site: &str| {
        let is_removed = former.iter().any(|row| row.name == site && row.state == State::Removed);
        is_removed && defined.own_rule(site).is_some_and(|own| own.id == rule.id)
    };

    let entry = |title, cause, page| ProblemEntry {
        kind: ProblemKind::Rule,
        title,
        cause,
        remedy: "Open the rule, and correct, pause or remove it.".to_owned(),
        page,
        count: 1,
        since_ms: None,
        detail: None,
    };
    let for_no_site = rules().filter_map(|rule| {
        let site = defined.sites_in(rule).find(|site| unknown.contains(*site) && !is_resting(rule, site))?;
        let page = format!("/app/rules/{}", encoded(&rule.name));
        let cause = format!("It can never fire, because no site or price list has the name “{site}”.");
        Some(entry(format!("Rule “{}”", rule.name), cause, page))
    });
    let unusable = defined
        .faults_of(Kind::Rule)
        .map(|fault| entry("Rules".to_owned(), format!("The {fault}."), "/app/rules".to_owned()));
    Ok(for_no_site.chain(unusable).collect())
}

/// Returns whether it is certain that there is no mail server. In a cluster, only the managers know their `mail.url`.
pub async fn lacks_mail_server(web: &WebState) -> Result<bool, DatabaseError> {
    if !web.is_standalone || web.config.mail.url.is_some() {
        return Ok(false);
    }
    Ok(web.database.preference::<MailServer>(MailServer::NAME).await?.is_none())
}

fn notices_entry(StuckNotices { is_mail, total, error, fault }: StuckNotices, lacks_server: bool) -> ProblemEntry {
    let (cause, remedy) = match (is_mail, &error) {
        (true, _) if lacks_server => {
            ("No mail server is set.", "Name a mail server under Settings. The mails wait for it.")
        }
        (true, Some(_)) => {
            let usual = "Check the mail server under Settings. Symphony keeps trying for two days.";
            (MAIL_SERVER_FAILS, fault.map_or(usual, OauthFault::remedy))
        }
        (true, None) => (
            "No mail server is set, or no manager runs.",
            "Name a mail server under Settings, and check the manager under Pipeline.",
        ),
        (false, Some(_)) => (
            "A channel or webhook cannot be reached, or answers with an error.",
            "Test the channels under Settings, and those of your rules. Symphony keeps trying for two days.",
        ),
        (false, None) => ("No manager is sending.", "Check the manager under Pipeline."),
    };
    let detail = if is_mail && !lacks_server { ProblemDetail::MailServerError } else { ProblemDetail::Error };
    ProblemEntry {
        kind: ProblemKind::Notices,
        title: many(total, if is_mail { "unsent mail" } else { "unsent message" }),
        cause: cause.to_owned(),
        remedy: remedy.to_owned(),
        page: if is_mail { "/app/settings#mail" } else { "/app/settings#channels" }.to_owned(),
        count: 1,
        since_ms: None,
        detail: error.map(detail),
    }
}

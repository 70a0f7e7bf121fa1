//! Reads the notices of a story from the mails, and compares them with those that the oracle expects.

use std::collections::BTreeSet;

use symphony_tests::mailbox::{Mail, Mailbox};

use crate::{
    Outcome,
    page::{Page, Price},
    shop::Shop,
    step::SHOP_OF,
};

/// A line of an alert, or a mail about a shop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Notice {
    /// A new price, or a return to stock.
    Offer {
        product: usize,
        price: Price,
    },
    Gone {
        product: usize,
    },
    Returned {
        product: usize,
    },
    Unreadable {
        shop: usize,
    },
    Readable {
        shop: usize,
    },
    Currency {
        shop: usize,
    },
}

#[derive(Clone, Copy)]
pub(crate) struct Expected {
    pub(crate) notice: Notice,
    /// Otherwise the program may send it or not.
    pub(crate) is_required: bool,
}

impl Notice {
    pub(crate) fn required(self) -> Expected {
        Expected { notice: self, is_required: true }
    }

    pub(crate) fn optional(self) -> Expected {
        Expected { notice: self, is_required: false }
    }

    fn outage_at(self) -> Option<usize> {
        match self {
            Self::Unreadable { shop } | Self::Readable { shop } => Some(shop),
            _ => None,
        }
    }

    fn is_alert(self) -> bool {
        matches!(self, Self::Offer { .. } | Self::Gone { .. } | Self::Returned { .. })
    }
}

/// The notices of one story.
#[derive(Default)]
pub(crate) struct Notices {
    /// Those that have not arrived yet.
    awaited: Vec<Expected>,
    /// The alerts of each round of checks at a shop. They must share a mail.
    rounds: Vec<Vec<Notice>>,
    /// The story's notices in each mail of the mailbox.
    mails: Vec<Vec<Notice>>,
    /// Whether a mail has blamed the connection. That depends on the shops of all stories of the machine, so from then on
    /// the notices about outages are left to the program.
    is_connection_blamed: bool,
    /// The shops that were read while a notice about them had not arrived. The program may have withdrawn it, so their later
    /// notices about outages are left to it, too.
    overtaken_shops: BTreeSet<usize>,
}

impl Notices {
    /// Takes the notices that one round of checks at a shop causes.
    pub(crate) fn expect(&mut self, round: &[Expected]) {
        let alerts = round.iter().filter(|expected| expected.is_required && expected.notice.is_alert());
        self.rounds.push(alerts.map(|expected| expected.notice).collect());
        self.awaited.extend(round);
        self.awaited.sort_by_key(|expected| !expected.is_required);
    }

    /// Notes a good check at a shop. A notice about a problem that has ended before its mail could leave is not sent.
    pub(crate) fn allow_withdrawal(&mut self, shop: usize) {
        if self.awaited.iter().any(|expected| expected.notice == (Notice::Unreadable { shop })) {
            self.overtaken_shops.insert(shop);
        }
        self.allow_currency_withdrawal(shop);
    }

    /// Makes the notices about a shop's currency optional, if they have not arrived yet.
    pub(crate) fn allow_currency_withdrawal(&mut self, shop: usize) {
        for expected in &mut self.awaited {
            if expected.notice == (Notice::Currency { shop }) {
                expected.is_required = false;
            }
        }
    }

    /// Reads the new mails. Fails at a notice that is not awaited.
    pub(crate) fn receive(&mut self, mailbox: &Mailbox, shops: &[Shop], pages: &[Page]) -> Outcome {
        for mail in mailbox.mails_after(self.mails.len()) {
            let mut notices = Vec::new();
            self.is_connection_blamed |= mail.subject.contains("is the connection down");
            for (notice, words) in parse(&mail, shops, pages)? {
                if self.is_left_to_program(notice) {
                    continue;
                }
                let place = self.awaited.iter().position(|expected| expected.notice == notice);
                self.awaited.remove(place.ok_or_else(|| format!("a false or repeated notice, {notice:?}: {words}"))?);
                notices.push(notice);
            }
            self.mails.push(notices);
        }
        Ok(())
    }

    /// Fails if a notice is missing, or a round was told in several mails. The program must have sent everything.
    pub(crate) fn close(&mut self) -> Outcome {
        let awaited = std::mem::take(&mut self.awaited);
        if let Some(missing) = awaited.iter().find(|it| it.is_required && !self.is_left_to_program(it.notice)) {
            return Err(format!("a notice is missing: {:?}", missing.notice).into());
        }
        let shares_mail = |round: &[Notice]| self.mails.iter().any(|mail| round.iter().all(|it| mail.contains(it)));
        match self.rounds.drain(..).find(|round| round.len() > 1 && !shares_mail(round)) {
            Some(round) => Err(format!("one round of checks has caused several mails: {round:?}").into()),
            None => Ok(()),
        }
    }

    fn is_left_to_program(&self, notice: Notice) -> bool {
        notice.outage_at().is_some_and(|shop| self.is_connection_blamed || self.overtaken_shops.contains(&shop))
    }
}

/// Returns what a mail says about these shops and pages, each with its words.
fn parse<'a>(mail: &'a Mail, shops: &[Shop], pages: &[Page]) -> Outcome<Vec<(Notice, &'a str)>> {
    let product_in = |text: &str| pages.iter().position(|page| page.titles.iter().any(|title| text.contains(title)));
    let whole = format!("{}\n{}", mail.subject, mail.text);
    let shop = shops.iter().position(|shop| whole.contains(&shop.host));
    let Some(shop) = shop.or_else(|| Some(SHOP_OF[product_in(&whole)?])) else { return Ok(Vec::new()) };

    let subjects = [
        ("cannot be read", Notice::Unreadable { shop }),
        ("can be read again", Notice::Readable { shop }),
        ("currency", Notice::Currency { shop }),
    ];
    if let Some((_, notice)) = subjects.into_iter().find(|(words, _)| mail.subject.contains(words)) {
        return Ok(vec![(notice, &mail.subject)]);
    }

    let mut notices = Vec::new();
    for line in mail.text.lines() {
        let Some((title, news)) = line.split_once(": ") else { continue };
        let Some(product) = product_in(title) else { continue };
        notices.push((parse_alert(product, news).ok_or_else(|| format!("an alert without a price: {line}"))?, line));
    }
    if notices.is_empty() {
        return Err(format!("a mail about no tracked product: {}", mail.subject).into());
    }
    Ok(notices)
}

/// Reads a text such as "€100 → €89, −11 %" or "gone, last at €89".
fn parse_alert(product: usize, news: &str) -> Option<Notice> {
    if news.starts_with("gone") {
        return Some(Notice::Gone { product });
    }
    if news.starts_with("back on offer") {
        return Some(Notice::Returned { product });
    }
    let is_move = news.split(", ").next()?.contains('→');
    let price = Price::find(if is_move { news.split_once('→')?.1 } else { news })?;
    Some(Notice::Offer { product, price })
}

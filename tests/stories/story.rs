//! Carries out the steps of one story, and compares the program with the oracle after each.

use std::{collections::btree_map::Entry, fmt};

use reqwest::{Response, header};

use crate::{
    Outcome, SEEDS_PER_MACHINE,
    machine::{Incident, Machine},
    notices::{Expected, Notice, Notices},
    oracle::{self, History, Offer, Oracle, Tracked, Tracking},
    page::{DEPOSIT_CENTS, Page, Price, Style},
    series::Wishes,
    shop::Shop,
    step::{Author, Edit, SHOP_OF, Step},
    user::Form,
    watchlist,
};

/// Takes no more steps after its first failure.
pub(crate) struct Story {
    pub(crate) seed: u64,
    author: Author,
    shops: [Shop; 2],
    pages: Vec<Page>,
    oracle: Oracle,
    /// The oracle at the time of the machine's backup.
    backup: Oracle,
    notices: Notices,
    log: Vec<String>,
    failure: Option<String>,
}

impl Story {
    pub(crate) async fn new(seed: u64) -> Self {
        // With three digits, no host is a part of another.
        let host = |number| format!("127.0.{}.{number}", 100 + seed % SEEDS_PER_MACHINE);
        let shops = [Shop::start(host(100)).await, Shop::start(host(101)).await];

        let mut author = Author::new(seed);
        let mut pages = Vec::new();
        let mut log = Vec::new();
        for (product, shop) in SHOP_OF.into_iter().enumerate() {
            let page = author.page(product, shops[shop].url(product));
            log.push(format!("product {product} is {:?} at {}: {:?}", page.title(), page.url, page.style));
            shops[shop].publish(product, &page);
            pages.push(page);
        }
        Self {
            seed,
            author,
            shops,
            pages,
            oracle: Oracle::default(),
            backup: Oracle::default(),
            notices: Notices::default(),
            log,
            failure: None,
        }
    }

    /// Adds all products.
    pub(crate) async fn begin(&mut self, machine: &Machine) {
        for product in 0..SHOP_OF.len() {
            let step = self.author.first_step(&self.pages[product]);
            self.take(machine, product, step).await;
        }
    }

    pub(crate) async fn advance(&mut self, machine: &Machine, steps: usize) {
        for _ in 0..steps {
            if self.has_failed() {
                return;
            }
            let product = self.author.next_product();
            let step = self.author.next_step(&self.pages[product], &self.oracle);
            self.take(machine, product, step).await;
        }
    }

    /// Notes the part of an incident that comes before the steps.
    pub(crate) fn prepare(&mut self, incident: Incident) {
        match incident {
            _ if self.has_failed() => {}
            Incident::Restore => {
                self.backup = self.oracle.clone();
                self.log.push("machine: a backup is made".to_owned());
            }
            Incident::MailOutage => self.log.push("machine: the mail server goes away".to_owned()),
            Incident::Restart | Incident::Kill | Incident::ClockStep(_) | Incident::NextWeek => {}
        }
    }

    /// Compares the program with the oracle after an incident.
    pub(crate) async fn follow(&mut self, machine: &Machine, incident: Incident) {
        if !self.has_failed() {
            self.log.push(format!("machine: {incident:?}"));
            self.compare_after(machine, incident).await.unwrap_or_else(|error| self.fail(&error));
        }
    }

    /// Fails unless all notices have arrived.
    pub(crate) fn expect_all_notices(&mut self, machine: &Machine) {
        let received = self.notices.receive(&machine.mailbox, &self.shops, &self.pages);
        received.and_then(|()| self.notices.close()).unwrap_or_else(|error| self.fail(&error));
    }

    pub(crate) fn fail(&mut self, reason: &dyn fmt::Display) {
        self.failure.get_or_insert_with(|| reason.to_string());
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    async fn take(&mut self, machine: &Machine, product: usize, step: Step) {
        if !self.has_failed() {
            self.log.push(format!("product {product}: {step:?}"));
            self.carry_out(machine, product, step).await.unwrap_or_else(|error| self.fail(&error));
        }
    }

    async fn carry_out(&mut self, machine: &Machine, product: usize, step: Step) -> Outcome {
        let shop = SHOP_OF[product];
        match step {
            Step::Page(edit) => self.edit(machine, &[product], edit).await?,
            Step::Shop(edit) => self.edit(machine, &products_of(shop), edit).await?,
            Step::Add { variant, wishes, picks_wrongly } => {
                self.add(machine, product, variant, wishes, picks_wrongly).await?;
            }
            Step::AddDuplicate => self.add_duplicate(machine, product).await?,
            Step::PickAgain => self.pick(machine, product).await?,
            Step::SetWishes(wishes) => self.set_wishes(machine, product, wishes).await?,
            Step::Pause => self.set_tracking(machine, product, "pause", Tracking::Paused).await?,
            Step::Remove => {
                self.notices.allow_currency_withdrawal(shop);
                self.set_tracking(machine, product, "remove", Tracking::Removed).await?;
            }
            Step::Resume => {
                self.set_tracking(machine, product, "resume", Tracking::Active).await?;
                self.follow_checks(machine, shop, &[]).await?;
                self.edit(machine, &[product], Edit::Nothing).await?;
            }
            Step::AcceptSuccessor => {
                machine.user.press("accept", &self.names(&[product])).await?;
                let notices = self.oracle.accept(product, &self.pages[product]);
                self.expect(&notices);
                self.follow_checks(machine, shop, &[product]).await?;
            }
        }
        self.follow_checks(machine, shop, &[]).await?;
        self.compare_rows(machine, shop).await?;
        self.notices.receive(&machine.mailbox, &self.shops, &self.pages)
    }

    async fn compare_after(&mut self, machine: &Machine, incident: Incident) -> Outcome {
        if incident == Incident::Restore {
            self.oracle = self.backup.clone();
        }
        for shop in 0..self.shops.len() {
            if matches!(incident, Incident::ClockStep(1..)) {
                self.follow_retries(machine, shop).await?;
            }
            let due = if incident == Incident::NextWeek { self.active(&products_of(shop)) } else { Vec::new() };
            self.follow_checks(machine, shop, &due).await?;
            self.compare_rows(machine, shop).await?;

            // The shops have moved on since the backup.
            if incident == Incident::Restore {
                self.edit(machine, &products_of(shop), Edit::Nothing).await?;
                self.compare_rows(machine, shop).await?;
            }
        }
        Ok(())
    }

    /// Changes pages of one shop, and presses "Check now" for them.
    async fn edit(&mut self, machine: &Machine, products: &[usize], edit: Edit) -> Outcome {
        let shop = SHOP_OF[products[0]];
        for &product in products {
            edit.apply(&mut self.pages[product]);
            self.shops[shop].publish(product, &self.pages[product]);
        }
        let active = self.active(products);
        if !active.is_empty() {
            machine.user.press("check", &self.names(&active)).await?;
        }
        self.follow_checks(machine, shop, &active).await
    }

    async fn add(
        &mut self,
        machine: &Machine,
        product: usize,
        variant: Option<usize>,
        wishes: Wishes,
        picks_wrongly: bool,
    ) -> Outcome {
        let shop = SHOP_OF[product];
        let page = self.pages[product].clone();
        let review = self.paste(machine, product, variant).await?.text().await?;
        let mut form = self.with_wishes(Form::parse(&review, "below")?, "below", wishes, true);
        if page.style == Style::Plain {
            form = form.with_pick(page.price(if picks_wrongly { DEPOSIT_CENTS } else { page.variants[0].cents }))?;
        }
        // With this interval, only a step causes a check.
        let form = form.with("every", "7days").with("scope", "product").with("action", "save");
        let name = product_name(&machine.user.submit(form).await?)?;

        if let Entry::Vacant(entry) = self.oracle.products.entry(product) {
            let title = page.title().to_owned();
            let tracked = Tracked {
                name,
                shop,
                title,
                variant,
                picked_in_new_layout: None,
                wishes,
                tracking: Tracking::Active,
                history: History::default(),
            };
            entry.insert(tracked).note_pick(&page);
        } else {
            self.expect_name(product, &name)?;
            self.oracle.product(product).note_pick(&page);
            self.track_again(product, wishes);
        }
        if picks_wrongly {
            self.correct(machine, product, page.price(DEPOSIT_CENTS)).await?;
        }
        self.follow_checks(machine, shop, &[product]).await
    }

    /// Continues the history of a removed product. The user has just seen its offer, so an alert about that is optional.
    fn track_again(&mut self, product: usize, wishes: Wishes) {
        self.oracle.set_tracking(product, Tracking::Active);
        self.oracle.product(product).set_wishes(wishes);
        let notices = self.oracle.check(product, &self.pages[product]);
        let mut notices: Vec<_> = notices.into_iter().map(|expected| expected.notice.optional()).collect();

        let price = self.oracle.product(product).price().unwrap();
        if notices.is_empty() && wishes.target.is_some_and(|target| price.cents <= target.cents) {
            notices.push(Notice::Offer { product, price }.optional());
        }
        self.expect(&notices);
    }

    /// Picks the right price after the first check has read a wrong one. The right price takes its place in silence.
    async fn correct(&mut self, machine: &Machine, product: usize, wrong: Price) -> Outcome {
        machine.wait_for_checks(&self.shops[SHOP_OF[product]].host).await?;
        let has_new_layout = self.pages[product].has_new_layout;
        let offer = Offer { price: Some(wrong), is_in_stock: true, variant: 0, has_new_layout };
        let notices = self.oracle.product(product).read(product, offer);
        // The correction may overtake the alert about the wrong price.
        self.expect(&notices.into_iter().map(|expected| expected.notice.optional()).collect::<Vec<_>>());
        self.compare_rows(machine, SHOP_OF[product]).await?;

        self.oracle.product(product).history = History::default();
        self.oracle.check(product, &self.pages[product]);
        self.pick(machine, product).await
    }

    async fn add_duplicate(&mut self, machine: &Machine, product: usize) -> Outcome {
        let mut response = self.paste(machine, product, self.oracle.products[&product].variant).await?;
        if !response.status().is_redirection() {
            let form = Form::parse(&response.text().await?, "below")?;
            response = machine.user.submit(form.with("action", "save")).await?;
        }
        self.expect_name(product, &product_name(&response)?)
    }

    async fn pick(&mut self, machine: &Machine, product: usize) -> Outcome {
        let page = &self.pages[product];
        self.oracle.product(product).note_pick(page);
        let form =
            machine.user.open(&format!("/app/sites/{}/price", self.oracle.products[&product].name), "price").await?;
        machine.user.submit(form.with_pick(page.price(page.variants[0].cents))?).await.map(drop)
    }

    async fn set_wishes(&mut self, machine: &Machine, product: usize, wishes: Wishes) -> Outcome {
        let tracked = self.oracle.product(product);
        let may_be_bare = !tracked.is_target_muted();
        tracked.set_wishes(wishes);

        let form = machine.user.open(&format!("/app/products/{}", tracked.name), "price_below").await?;
        machine.user.submit(self.with_wishes(form, "price_below", wishes, may_be_bare)).await.map(drop)
    }

    async fn set_tracking(&mut self, machine: &Machine, product: usize, button: &str, tracking: Tracking) -> Outcome {
        self.oracle.set_tracking(product, tracking);
        machine.user.press(button, &self.names(&[product])).await
    }

    async fn paste(&mut self, machine: &Machine, product: usize, variant: Option<usize>) -> Outcome<Response> {
        let text = self.author.spell_url(&self.pages[product], variant);
        self.log.push(format!("    pastes {text:?}"));
        machine.user.paste(&text).await
    }

    fn with_wishes(&mut self, form: Form, target_control: &str, wishes: Wishes, may_be_bare: bool) -> Form {
        let target = wishes.target.map(|target| self.author.spell_target(target, may_be_bare));
        self.log.extend(target.iter().map(|text| format!("    types {text:?}")));
        form.with(target_control, &target.unwrap_or_default())
            .with_checkbox("falls", wishes.falls)
            .with_checkbox("rises", wishes.rises)
            .with_checkbox("back", wishes.back)
    }

    /// Waits for the checks at a shop, and tells the oracle what the shop has served. The `due` must be among them.
    async fn follow_checks(&mut self, machine: &Machine, shop: usize, due: &[usize]) -> Outcome {
        machine.wait_for_checks(&self.shops[shop].host).await?;
        let visited = self.shops[shop].take_visited();
        if due.iter().any(|product| !visited.contains(product)) || self.active(&visited) != visited {
            return Err(format!("the products {due:?} were due, but {visited:?} were visited").into());
        }

        let mut round = Vec::new();
        for product in visited {
            let page = &self.pages[product];
            self.log.push(format!("    serves product {product}: {}", served(page, &self.oracle.products[&product])));
            if self.oracle.products[&product].cause(page).is_none() {
                self.notices.allow_withdrawal(shop);
            }
            round.extend(self.oracle.check(product, page));
        }
        self.expect(&round);
        Ok(())
    }

    /// Waits for the early retries at a shop. Only a failing product has one, and it finds the same page, which is no news.
    async fn follow_retries(&mut self, machine: &Machine, shop: usize) -> Outcome {
        machine.wait_for_checks(&self.shops[shop].host).await?;
        let visited = self.shops[shop].take_visited();
        self.log.push(format!("    serves the retries of {visited:?}"));
        let is_failing = |product: &usize| !self.oracle.products[product].history.failures.is_empty();
        if visited.iter().all(is_failing) { Ok(()) } else { Err("a product that works was checked early".into()) }
    }

    async fn compare_rows(&self, machine: &Machine, shop: usize) -> Outcome {
        let mut rows = machine.user.watchlist(&self.shops[shop].host).await?;
        let listed = self.oracle.products.iter().filter(|(_, it)| it.shop == shop && it.tracking != Tracking::Removed);
        for (product, tracked) in listed {
            let place = rows.iter().position(|row| row["name"] == tracked.name);
            let row = rows.remove(place.ok_or_else(|| format!("the watchlist lacks product {product}"))?);
            watchlist::compare(&row, tracked).map_err(|error| format!("product {product}: {error}\n{row}"))?;
        }
        rows.first().map_or(Ok(()), |row| Err(format!("the watchlist has a row too many\n{row}").into()))
    }

    fn expect(&mut self, round: &[Expected]) {
        for Expected { notice, is_required } in round {
            self.log.push(format!("    {} {notice:?}", if *is_required { "expects" } else { "allows" }));
        }
        self.notices.expect(round);
    }

    fn expect_name(&self, product: usize, name: &str) -> Outcome {
        let known = &self.oracle.products[&product].name;
        if name == known { Ok(()) } else { Err(format!("{known} was not recognised, and is added as {name}").into()) }
    }

    fn active(&self, products: &[usize]) -> Vec<usize> {
        products.iter().copied().filter(|product| self.oracle.products[product].tracking == Tracking::Active).collect()
    }

    fn names(&self, products: &[usize]) -> Vec<String> {
        products.iter().map(|product| self.oracle.products[product].name.clone()).collect()
    }
}

impl fmt::Display for Story {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "Seed {}: {}", self.seed, self.failure.as_deref().unwrap_or("agrees"))?;
        self.log.iter().try_for_each(|line| writeln!(f, "  {line}"))?;
        writeln!(f, "Repeat it with: STORIES={} cargo test --workspace --test stories", self.seed)
    }
}

fn products_of(shop: usize) -> Vec<usize> {
    (0..SHOP_OF.len()).filter(|product| SHOP_OF[*product] == shop).collect()
}

/// Returns the name of the product to whose page a response leads.
fn product_name(response: &Response) -> Outcome<String> {
    let location = response.headers().get(header::LOCATION).ok_or("the form leads to no product")?;
    let url = response.url().join(location.to_str()?)?;
    Ok(url.path().rsplit('/').next().unwrap().to_owned())
}

/// Describes a page for the log.
fn served(page: &Page, tracked: &Tracked) -> String {
    match (tracked.cause(page), oracle::offer(page, tracked.variant)) {
        (Some(cause), _) => format!("{cause:?}"),
        (None, None) => "only other variants".to_owned(),
        (None, Some(Offer { price: None, .. })) => "sold out, without a price".to_owned(),
        (None, Some(Offer { price: Some(price), is_in_stock, .. })) => {
            format!("{price:?}{}", if is_in_stock { "" } else { ", sold out" })
        }
    }
}

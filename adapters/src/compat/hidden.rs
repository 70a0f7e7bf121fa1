//! Hidden names of release 0.2 that its tests use.

#[doc(hidden)]
pub use symphony_protocols::finding;

#[cfg(feature = "sql")]
pub(crate) mod database {
    use std::ops::Deref;

    use symphony_model::{
        alert::{Envelope, Notice, Rules},
        listing::{ItemSelection, ListedItem},
        run::RunMessage,
        schedule::SiteSchedule,
    };
    #[doc(hidden)]
    pub use symphony_store::{Bundle, FetchedFile};
    use symphony_store::{RunSummary, Store};

    use crate::database::{
        Database, DatabaseError, Incoming, MailText, NewFile, Outcome, Page, StoredFile, Token, forward,
    };

    #[doc(hidden)]
    pub mod check {
        pub use symphony_store::check;
    }

    #[doc(hidden)]
    pub mod dead_letters {
        pub use symphony_store::{LetterFilter, NewLetter, StoredLetter};
    }

    /// Gives the methods that have kept their names.
    #[doc(hidden)]
    impl Deref for Database {
        type Target = Store;

        fn deref(&self) -> &Store {
            &self.0
        }
    }

    #[doc(hidden)]
    impl Database {
        forward! {
            fn store_items_with_alerts = store_items(token: &Token, batch: &[Incoming], rules: &Rules) -> Vec<Outcome>;
            fn store_file_with_optional_mail = store_file(token: &Token, file: &NewFile, mail: Option<MailText>) -> Outcome;
            fn summarize_items = catch_up_items(token: &Token) -> usize;
            fn save_turns = save_schedules(token: &Token, schedules: &[&SiteSchedule]) -> ();
            fn due_digests = due_summaries() -> Vec<RunSummary>;
            fn close_digest = close_summary(token: &Token, summary: &RunSummary, mail: Option<(MailText, Envelope)>) -> ();
            fn listed_item = item(id: &str) -> Option<ListedItem>;
            fn listed_items = items(selection: &ItemSelection, cursor: Option<&str>, limit: Option<u32>) -> Page<ListedItem>;
            fn listed_files = files(reports: Option<bool>, cursor: Option<&str>, limit: Option<u32>) -> Page<(StoredFile, Option<String>)>;
        }

        pub async fn store_run_with_alerts(
            &self,
            token: &Token,
            run: &RunMessage,
            rules: &Rules,
            turned: Option<(MailText, Envelope)>,
        ) -> Result<u64, DatabaseError> {
            let notice = turned.map(|(text, envelope)| Notice { html: envelope.html, ..text.into() });
            self.0.store_run(token, run, rules, notice).await
        }

        pub async fn store_run(&self, token: &Token, run: &RunMessage) -> Result<u64, DatabaseError> {
            self.0.store_run(token, run, &Rules::default(), None).await
        }
    }
}

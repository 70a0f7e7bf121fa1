//! Hidden names of release 0.2 that its tests use.

#[doc(hidden)]
pub use symphony_protocols::finding;

#[cfg(feature = "sql")]
pub(crate) mod database {
    use std::ops::Deref;

    use symphony_store::Store;
    #[doc(hidden)]
    pub use symphony_store::{Bundle, FetchedFile};

    use crate::database::Database;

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
}

//! Keeps a copy of the definitions up to date, by reading the rows that have changed.
//!
//! Each change gives its row a higher *revision*, so a refresh reads only the rows above the last revision that it knows.
//! Each row also has a *mark*, a number. The exclusive or of all marks is the *checksum*. The database's *head* has the
//! latest revision, the checksum and the term. The copy is complete when its checksum equals that of the head.

use std::{collections::HashMap, sync::Arc};

use symphony_model::definition::Kind;
use symphony_store::{DatabaseError, DefinitionHead, Revised, Store};

use super::Defined;
use crate::application::SiteManager;

/// Attempts to read a state of the definitions while they keep changing.
const ATTEMPTS_MAX: u32 = 20;

/// A copy of the definitions. A refresh that is cancelled leaves it ready for the next one.
#[derive(Default)]
pub(crate) struct Replica {
    defined: Arc<Defined>,
    /// The state that the copy is known to have.
    head: Option<DefinitionHead>,
    term: u64,
    /// The highest revision that was read.
    revision: i64,
    /// The mark of each row, by its kind and id.
    marks: HashMap<(Kind, String), i64>,
    checksum: i64,
}

impl Replica {
    pub(crate) fn is_at(&self, head: DefinitionHead) -> bool {
        self.head == Some(head)
    }

    pub(crate) fn head(&self) -> Option<DefinitionHead> {
        self.head
    }

    pub(crate) fn defined(&self) -> Arc<Defined> {
        Arc::clone(&self.defined)
    }

    /// Reads what has changed. Begins anew in a new term, and if the database has been restored.
    pub(crate) async fn refresh(&mut self, database: &Store, manager: &dyn SiteManager) -> Result<(), DatabaseError> {
        let mut head = database.definition_head().await?;
        for _ in 0..ATTEMPTS_MAX {
            if self.is_at(head) {
                return Ok(());
            }
            if head.term != self.term || head.revision < self.revision {
                *self = Self { term: head.term, ..Self::default() };
            }
            self.head = None;
            self.read_up_to(database, head.revision, manager).await?;
            if self.checksum == head.checksum {
                let nodes = database.declaring_nodes().await?;
                Arc::make_mut(&mut self.defined).finish(nodes);
                self.head = Some(head);
                return Ok(());
            }
            // Either a row has changed again meanwhile, or the copy has rows that the database has lost.
            let latest = database.definition_head().await?;
            // An unchanged head rules out the first cause, so everything is read again.
            if std::mem::replace(&mut head, latest) == latest {
                *self = Self::default();
            }
        }
        Err(DatabaseError::Unavailable("the table definitions does not match its checksum in definition_head".into()))
    }

    async fn read_up_to(
        &mut self,
        database: &Store,
        last: i64,
        manager: &dyn SiteManager,
    ) -> Result<(), DatabaseError> {
        while self.revision < last {
            let rows = database.revised_definitions(self.revision, last).await?;
            self.revision = rows.last().map_or(last, |row| row.revision);
            for Revised { mark, definition, .. } in rows {
                // Add the row's new mark to the checksum, and cancel its previous one.
                self.checksum ^= mark ^ self.marks.insert((definition.kind, definition.id.clone()), mark).unwrap_or(0);
                // This copies the definitions only if somebody still uses them.
                Arc::make_mut(&mut self.defined).apply(definition, manager);
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, path::Path};

    use serde_json::json;
    use symphony_model::{
        definition::{Entry, Source},
        records::{Leader, MailText, Token},
    };

    use super::*;

    const TOKEN: Token = Token { term: 1, holder: 1 };

    async fn open(folder: &Path) -> Store {
        let store = Store::open(&format!("sqlite:{}", folder.join("data.db").display()), None).await.unwrap();
        let mail = MailText { subject: String::new(), body: String::new() };
        store
            .promote(&symphony_store::Identity::default(), &Leader { token: TOKEN, url: String::new() }, Some(mail))
            .await
            .unwrap();
        store
    }

    async fn add(store: &Store, name: &str) {
        let entry = Entry { kind: Kind::Site, name: name.into(), settings: json!({"name": name}) };
        let source = Source { id: format!("scraper-{name}"), label: name.into(), entries: vec![entry] };
        store.declare(&TOKEN, &source, &[]).await.unwrap();
    }

    async fn names(replica: &mut Replica, store: &Store) -> Vec<String> {
        replica.refresh(store, &crate::NoApplication).await.unwrap();
        replica.defined().sites().map(|site| site.name.clone()).collect()
    }

    #[tokio::test]
    async fn only_what_has_changed_is_read_and_compiled() {
        let folder = tempfile::tempdir().unwrap();
        let store = open(folder.path()).await;
        let mut replica = Replica::default();
        add(&store, "a").await;
        names(&mut replica, &store).await;
        let before = replica.defined();
        names(&mut replica, &store).await;
        assert!(Arc::ptr_eq(&before, &replica.defined()));
        add(&store, "b").await;
        assert_eq!(names(&mut replica, &store).await, ["a", "b"]);
        let after = replica.defined();
        assert!(
            Arc::ptr_eq(&before.rules, &after.rules)
                && std::ptr::eq(before.site("a").unwrap(), after.site("a").unwrap())
        );
        assert_eq!(before.sites().count(), 1);
    }

    #[tokio::test]
    async fn a_restore_is_noticed_even_after_later_changes() {
        let [folder, backup] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let store = open(folder.path()).await;
        let mut replica = Replica::default();
        add(&store, "kept").await;
        store.close().await;
        for file in folder.path().read_dir().unwrap().flatten() {
            fs::copy(file.path(), backup.path().join(file.file_name())).unwrap();
        }
        let store = open(folder.path()).await;
        add(&store, "lost").await;
        assert_eq!(names(&mut replica, &store).await, ["kept", "lost"]);
        let restored = open(backup.path()).await;
        add(&restored, "new").await;
        assert_eq!(names(&mut replica, &restored).await, ["kept", "new"]);
    }
}

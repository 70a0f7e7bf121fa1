//! Looks up the sites of messages, which may have been renamed or removed since.

use std::collections::BTreeSet;

use symphony_adapters::sql::DatabaseError;
use symphony_model::definition::{Definition, Kind, Names, name_key};

use crate::definitions::rows::{self, Row};
use crate::query::value;
use crate::write::Write;

/// Returns a row if a name has been given up, or if some site is being renamed.
const IS_SPECIAL: &str = "
    SELECT 1 FROM definition_keys WHERE key = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))
    UNION ALL SELECT 1 FROM definitions WHERE is_busy = 1 LIMIT 1";

/// Returns what has become of the sites of some messages, each of which has a site and a time. The transaction must hold
/// the lock of the changes.
pub(crate) async fn for_messages(write: &mut Write, messages: &[(&str, i64)]) -> Result<Names, DatabaseError> {
    let sites: BTreeSet<_> = messages.iter().map(|(site, _)| *site).collect();
    let former = value::keys(sites.iter().map(|site| Names::key(site)))?;
    if write.session.run(IS_SPECIAL, &[&former]).await?.is_empty() {
        return Ok(Names::default());
    }
    let keys: Vec<_> = sites.iter().map(|site| name_key(Kind::Site, site)).collect();
    let before = rows::with_keys(&mut write.session, &keys).await?;
    let mut after = rows::bodies(&before);
    let names = Names::new(&after);
    let is_read =
        |site: &Definition| messages.iter().any(|&(name, at_ms)| name == site.name && names.revives(name, at_ms));
    after.iter_mut().filter(|site| is_read(site)).for_each(Definition::lift_removal);
    save_changed(write, &before, &after).await?;
    Ok(Names::new(&after))
}

async fn save_changed(write: &mut Write, before: &[Row], after: &[Definition]) -> Result<(), DatabaseError> {
    let changed = rows::changed(before, after);
    if changed.is_empty() { Ok(()) } else { rows::save(write, &changed).await }
}

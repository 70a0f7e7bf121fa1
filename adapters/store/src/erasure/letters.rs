//! Erases the dead letters of an item or a source.

use symphony_adapters::sql::DatabaseError;
use symphony_model::erasure::Target;

use super::job::{ErasureJob, Steps};
use crate::query::value;
use crate::store::Store;

/// Letters that one transaction deletes.
const STEP_LETTERS: usize = 100;

/// A body has up to 256 KiB. Earlier releases have kept longer ones.
const PAGE: &str = "SELECT id, substr(body, 1, 262144) FROM dead_letters WHERE id > $1 ORDER BY id LIMIT 50";

const DELETE: &str = "
    DELETE FROM dead_letters WHERE id = ANY (ARRAY(SELECT CAST(value ->> 0 AS BIGINT) FROM jsonb_array_elements($1::jsonb)))
    RETURNING message_id";

/// Returns the numbers of the letters.
pub(super) async fn find(store: &Store, job: &ErasureJob) -> Result<Vec<i64>, DatabaseError> {
    let mut found = Vec::new();
    let mut after = (!matches!(job.target, Target::File(_))).then_some(0);
    while let Some(number) = after {
        let letters = store.read(PAGE, &[&number]).await?.numbered_bytes()?;
        after = letters.last().map(|(number, _)| *number);
        found.extend(letters.iter().filter(|(_, body)| job.has_letter(body)).map(|(number, _)| number));
    }
    Ok(found)
}

pub(super) async fn erase(steps: &Steps<'_>) -> Result<(), DatabaseError> {
    for numbers in find(steps.store, steps.job).await?.chunks(STEP_LETTERS) {
        let (mut write, begun) = steps.begin().await?;
        let mut ids: Vec<String> = write.session.run(DELETE, &[&value::keys(numbers.iter())?]).await?.column()?;
        ids.retain(|id| !id.is_empty());
        steps.job.bar_messages(&mut write, &ids).await?;
        write.commit_and_pause(begun).await?;
    }
    Ok(())
}

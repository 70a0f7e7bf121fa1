//! Reads a whole stored file into memory, for the readers of lists.

use bytes::Bytes;
use symphony_store::{DatabaseError, Store};

/// Bytes of a file that one query reads.
const PART_LEN: u32 = 4 << 20;

/// Bytes of a file that does not fit into a node's memory beside what the application keeps there.
const LARGE_SIZE: u64 = 16 << 20;

/// Returns the content of a stored file; nothing if it is deleted.
pub(crate) async fn content(database: &Store, sha256: &str) -> Result<Bytes, DatabaseError> {
    let size = database.file(sha256).await?.map_or(0, |file| file.size);
    if size > LARGE_SIZE {
        database.extension().free_memory();
    }
    symphony_service::memory::return_freed_memory();
    let mut content = Vec::with_capacity(usize::try_from(size).unwrap_or_default());
    while (content.len() as u64) < size {
        let part = database.file_content(sha256, content.len() as u64, PART_LEN).await?;
        if part.is_empty() {
            return Ok(Bytes::new());
        }
        content.extend(part);
    }
    Ok(content.into())
}

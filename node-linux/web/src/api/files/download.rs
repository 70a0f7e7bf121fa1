//! The content of a stored file as a stream.

use bytes::{Buf as _, Bytes};
use futures_util::{Stream, stream};
use symphony_model::records::StoredFile;
use symphony_store::{DatabaseError, Store};
use tokio::sync::{Semaphore, SemaphorePermit};

/// Bytes of a download that are held in memory.
const PART_LEN: u32 = 64 * 1024;
/// Bytes that a download with a permit of [`READ_AHEAD`] holds. SQLite reads a whole file to return any part of it.
const READ_AHEAD_LEN: u32 = 4 * 1024 * 1024;
/// Downloads that read ahead. The others go on without, so that slow clients neither block them nor fill the memory.
static READ_AHEAD: Semaphore = Semaphore::const_new(4);

/// Streams the content as fast as the client reads it. After an error, the response is shorter than its
/// `Content-Length`.
pub(super) fn parts(database: Store, file: StoredFile) -> impl Stream<Item = Result<Vec<u8>, DatabaseError>> {
    let download = Download { database, file, offset: 0, unsent: Bytes::new(), permit: None };
    stream::try_unfold(download, |mut download| async move { Ok(download.next().await?.map(|part| (part, download))) })
}

struct Download {
    database: Store,
    file: StoredFile,
    /// Bytes read from the database.
    offset: u64,
    unsent: Bytes,
    permit: Option<SemaphorePermit<'static>>,
}

impl Download {
    async fn next(&mut self) -> Result<Option<Vec<u8>>, DatabaseError> {
        if self.unsent.is_empty() {
            if self.offset >= self.file.size {
                return Ok(None);
            }
            self.read().await?;
        }
        // A copy, because a slice would keep all that was read ahead in memory after the permit is gone.
        let part = self.unsent.get(..PART_LEN as usize).unwrap_or(&self.unsent).to_vec();
        self.unsent.advance(part.len());
        Ok(Some(part))
    }

    async fn read(&mut self) -> Result<(), DatabaseError> {
        self.permit = self.permit.take().or_else(|| READ_AHEAD.try_acquire().ok());
        let len = if self.permit.is_some() { READ_AHEAD_LEN } else { PART_LEN };
        self.unsent = self.database.file_content(&self.file.sha256, self.offset, len).await?.into();
        if self.unsent.is_empty() {
            return Err(DatabaseError::Unavailable(format!("{} of {} bytes", self.offset, self.file.size)));
        }
        self.offset += self.unsent.len() as u64;
        Ok(())
    }
}

//! Requests and their answers, through the server of the queue.
//!
//! Nothing is stored: a request that gets no answer is the caller's to repeat. A request whose answerer fails halfway is
//! passed to another one, so it may be handled twice.

use bytes::Bytes;
use futures_util::future::BoxFuture;
use thiserror::Error;

/// Longest request and longest answer, in bytes.
pub const BODY_LEN_MAX: usize = 8 * 1024 * 1024;

/// Something that answers requests.
pub trait Ask: Send + Sync {
    /// Returns the answer to a request.
    fn ask(&self, request: Bytes) -> BoxFuture<'_, Result<Bytes, AskError>>;
}

/// Why a request has no answer. Except after [`AskError::Nobody`], it may have had its effect.
#[derive(Debug, Error)]
pub enum AskError {
    /// It is certain that nobody offers answers: the queue of requests does not exist, or the account may not publish.
    #[error("nobody answers requests: {0}")]
    Nobody(String),
    /// There is no connection to the broker, or an alarm blocks it.
    #[error("the broker is not connected: {0}")]
    Disconnected(String),
    /// No answer came in time, or the answerer cannot answer now.
    #[error("no answer: {0}")]
    Unanswered(String),
}

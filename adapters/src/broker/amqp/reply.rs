//! The answer to a request, as messages.
//!
//! An answer travels in parts no longer than an item, because a server's `max_message_size` may allow no more. Each part
//! has the request's correlation id, and the message id `RANDOM/LENGTH` of its answer. The random number keeps two
//! answers to one request apart. The content type tells an answer from the text of an error.

use std::collections::HashMap;

use bytes::Bytes;
use lapin::{BasicProperties, types::ShortString};

use crate::broker::{
    Message, clip,
    request::{AskError, BODY_LEN_MAX},
};

/// The pseudo-queue of RabbitMQ's direct reply-to. The address of each asker begins with this name.
pub(super) const REPLY_TO: &str = "amq.rabbitmq.reply-to";

/// Content types.
const ANSWER: &str = "application/octet-stream";
const UNANSWERED: &str = "text/plain; error=unanswered";

/// Returns the properties and the bodies of the messages that carry an answer: at least one.
pub(super) fn split(correlation_id: ShortString, answer: Result<Bytes, AskError>) -> (BasicProperties, Vec<Bytes>) {
    let text = |reason: String| Bytes::from(clip(&reason).to_owned());
    let (content_type, mut body) = match answer {
        Ok(body) if body.len() <= BODY_LEN_MAX => (ANSWER, body),
        Ok(body) => (UNANSWERED, text(format!("the answer has {} bytes, more than {BODY_LEN_MAX}", body.len()))),
        Err(AskError::Nobody(reason) | AskError::Disconnected(reason) | AskError::Unanswered(reason)) => {
            (UNANSWERED, text(reason))
        }
    };
    let id = format!("{:x}/{}", getrandom::u64().unwrap_or_default(), body.len());
    let properties = BasicProperties::default()
        .with_content_type(content_type.into())
        .with_correlation_id(correlation_id)
        .with_message_id(id.into());
    let mut parts = Vec::new();
    while body.len() > Message::BODY_LEN_MAX {
        parts.push(body.split_to(Message::BODY_LEN_MAX));
    }
    parts.push(body);
    (properties, parts)
}

/// The parts that have arrived for one request, by the id of their answer.
#[derive(Default)]
pub(super) struct Parts(HashMap<String, Vec<u8>>);

impl Parts {
    /// Adds a part. Returns the answer if it is complete.
    pub(super) fn add(&mut self, properties: &BasicProperties, part: &[u8]) -> Option<Result<Bytes, AskError>> {
        let id = properties.message_id().as_ref()?.as_str();
        let len = id.split_once('/')?.1.parse::<usize>().ok().filter(|len| *len <= BODY_LEN_MAX)?;
        let body = self.0.entry(id.to_owned()).or_default();
        body.extend_from_slice(part);
        if body.len() != len {
            return None;
        }
        let text = |body: &[u8]| String::from_utf8_lossy(body).into_owned();
        Some(match properties.content_type().as_ref().map(ShortString::as_str) {
            Some(ANSWER) => Ok(std::mem::take(body).into()),
            _ => Err(AskError::Unanswered(text(body))),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_of_two_answers_to_one_request_are_not_mixed() {
        let body = |byte| Bytes::from(vec![byte; 2 * Message::BODY_LEN_MAX]);
        let [(first, ones), (second, twos)] = [1, 2].map(|byte| split("1".into(), Ok(body(byte))));
        let mut parts = Parts::default();
        assert!(parts.add(&first, &ones[0]).is_none());
        assert!(parts.add(&second, &twos[0]).is_none());
        assert!(parts.add(&second, &twos[1]).unwrap().unwrap() == body(2));
    }
}

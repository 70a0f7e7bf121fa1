//! Sends and receives a preview that may outlast the time of a request. See [`PreviewEvent`].

use std::{pin::pin, time::Duration};

use axum::{
    body::{Body, Bytes},
    http::header::CONTENT_TYPE,
    response::{IntoResponse as _, Response},
};
use futures_util::{Stream, StreamExt as _, stream};
use symphony_adapters::http::{ClientError, Problem};
use symphony_model::preview::{PREVIEW_EVENTS_TYPE, PREVIEW_SIZE_MAX, PreviewEvent, PreviewProgress, SitePreview};
use tokio::{sync::watch, time::timeout};

/// Time between two lines.
const PROGRESS_EVERY: Duration = Duration::from_secs(1);

/// Time without a line after which the sender counts as frozen.
const SILENCE_MAX: Duration = Duration::from_secs(30);

/// Takes the progress of a preview.
pub type ProgressSender = watch::Sender<PreviewProgress>;

/// Returns a response that runs a preview. The preview ends when the client hangs up.
pub fn respond<F>(read: impl FnOnce(ProgressSender) -> F) -> Response
where
    F: Future<Output = Result<SitePreview, Problem>> + Send + 'static,
{
    let progress = ProgressSender::default();
    let reading = Box::pin(read(progress.clone()));
    let events = stream::unfold(Some((reading, progress)), |state| async move {
        let (mut reading, progress) = state?;
        Some(match timeout(PROGRESS_EVERY, &mut reading).await {
            Ok(Ok(preview)) => (PreviewEvent::Preview(preview), None),
            Ok(Err(problem)) => (PreviewEvent::Refusal(problem.detail.unwrap_or(problem.title)), None),
            Err(_) => {
                let event = PreviewEvent::Progress(*progress.borrow());
                (event, Some((reading, progress)))
            }
        })
    });
    let lines = events.map(|event| serde_json::to_string(&event).map(|json| json + "\n"));
    ([(CONTENT_TYPE, PREVIEW_EVENTS_TYPE)], Body::from_stream(lines)).into_response()
}

/// Reads the body of such a response, and passes its progress on.
pub async fn receive<E>(
    body: impl Stream<Item = Result<Bytes, E>>,
    progress: &ProgressSender,
) -> Result<SitePreview, ClientError> {
    let mut body = pin!(body);
    let mut line = Vec::new();
    while let Some(chunk) = timeout(SILENCE_MAX, body.next()).await.ok().flatten().and_then(Result::ok) {
        for part in chunk.split_inclusive(|byte| *byte == b'\n') {
            line.extend_from_slice(part);
            if line.len() > PREVIEW_SIZE_MAX {
                return Err(ClientError::Unavailable(format!("the preview has more than {PREVIEW_SIZE_MAX} bytes")));
            }
            if !line.ends_with(b"\n") {
                continue;
            }

            match serde_json::from_slice(&std::mem::take(&mut line)) {
                Ok(PreviewEvent::Progress(latest)) => progress.send_modify(|known| *known = latest),
                Ok(PreviewEvent::Preview(preview)) => return Ok(preview),
                Ok(PreviewEvent::Refusal(reason)) => {
                    let problem = Box::new(Problem::unprocessable(reason));
                    return Err(ClientError::Refused { status: problem.status, problem });
                }
                // A later release may have further events.
                Err(_) => {}
            }
        }
    }
    Err(ClientError::Unavailable("the preview was interrupted".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn receive_bytewise(text: &str, progress: &ProgressSender) -> Result<SitePreview, ClientError> {
        receive(stream::iter(text.bytes().map(|byte| Ok::<_, ()>(Bytes::from(vec![byte])))), progress).await
    }

    #[tokio::test]
    async fn a_preview_arrives_in_any_pieces_but_never_in_part() {
        let text = "{\"progress\":{\"requests\":3}}\n{\"later\":1}\n{\"preview\":{\"is_file\":true}}\n";
        let progress = ProgressSender::default();
        assert!(receive_bytewise(text, &progress).await.unwrap().is_file);
        assert_eq!(progress.borrow().requests, 3);
        assert!(matches!(receive_bytewise(text.trim_end(), &progress).await, Err(ClientError::Unavailable(_))));
    }

    #[tokio::test]
    async fn a_refusal_is_no_outage() {
        let response = respond(|_| async { Err(Problem::unprocessable("start: no address")) });
        let result = receive(response.into_body().into_data_stream(), &ProgressSender::default()).await;
        assert!(matches!(result, Err(ClientError::Refused { status: 422, .. })));
    }
}

//! A connection to Chromium's DevTools: the pipes of a process, or a WebSocket.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use futures_util::{SinkExt as _, StreamExt as _};
use reqwest::{
    Client, StatusCode, Upgraded,
    header::{CONNECTION, HOST, SEC_WEBSOCKET_KEY, SEC_WEBSOCKET_VERSION, UPGRADE},
};
use serde::Deserialize;
use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader},
    process::{ChildStdin, ChildStdout},
    time::timeout,
};
use tokio_tungstenite::{
    WebSocketStream,
    tungstenite::{
        self,
        protocol::{Role, WebSocketConfig},
    },
};
use url::Url;

use super::{BROWSER_TIME_MAX, RenderError};
use crate::{fetch::client::cause, memory::PAGE_SIZE_MAX};

/// Largest message from the browser, in bytes. Escapes may double the size of a page.
const MESSAGE_SIZE_MAX: usize = 2 * PAGE_SIZE_MAX;

const CLOSED: &str = "it has closed the connection";

/// A connection.
pub(super) struct DevTools {
    wire: Wire,
    last_id: u64,
}

enum Wire {
    /// A zero byte ends each message.
    Pipes {
        input: ChildStdin,
        output: BufReader<ChildStdout>,
        partial: Vec<u8>,
    },
    Socket(Box<WebSocketStream<Upgraded>>),
}

/// The reply to a command, or an event.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Incoming {
    pub(super) id: Option<u64>,
    pub(super) result: Value,
    pub(super) error: Value,
    pub(super) method: String,
    pub(super) params: Value,
}

impl DevTools {
    pub(super) fn from_pipes(input: ChildStdin, output: ChildStdout) -> Self {
        Self { wire: Wire::Pipes { input, output: BufReader::new(output), partial: Vec::new() }, last_id: 0 }
    }

    /// Connects to `http://HOST:PORT`, or to the `ws://` URL of a browser.
    pub(super) async fn connect(endpoint: &str) -> Result<Self, RenderError> {
        let url = Url::parse(endpoint).map_err(RenderError::failed)?;
        // The rest of the URL may be a secret.
        let origin = url.origin().ascii_serialization();
        let upgraded = timeout(BROWSER_TIME_MAX, upgrade(url)).await.unwrap_or_else(|late| Err(late.to_string()));
        let upgraded = upgraded.map_err(|reason| RenderError::Unreachable(format!("{origin} ({reason})")))?;
        let limits = WebSocketConfig::default().max_message_size(Some(MESSAGE_SIZE_MAX));
        let socket = WebSocketStream::from_raw_socket(upgraded, Role::Client, Some(limits)).await;
        Ok(Self { wire: Wire::Socket(Box::new(socket)), last_id: 0 })
    }

    /// Sends a command to the browser, or to one of its sessions. Returns the id of the reply.
    pub(super) async fn send(
        &mut self,
        session: Option<&str>,
        method: &str,
        params: Value,
    ) -> Result<u64, RenderError> {
        self.last_id += 1;
        let members = [("id", self.last_id.into()), ("method", method.into()), ("params", params)];
        let message =
            Value::from_iter(members.into_iter().chain(session.map(|id| ("sessionId", id.into())))).to_string();
        let sending = async {
            match &mut self.wire {
                Wire::Pipes { input, .. } => input.write_all((message + "\0").as_bytes()).await.is_ok(),
                Wire::Socket(socket) => socket.send(message.into()).await.is_ok(),
            }
        };
        let is_sent = timeout(BROWSER_TIME_MAX, sending).await.map_err(|_| RenderError::too_slow())?;
        if is_sent { Ok(self.last_id) } else { Err(RenderError::failed(CLOSED)) }
    }

    /// Returns the next message. Cancel safe.
    pub(super) async fn receive(&mut self) -> Result<Incoming, RenderError> {
        let too_large = RenderError::Limit(MESSAGE_SIZE_MAX as u64, "bytes for one message");
        let message = match &mut self.wire {
            Wire::Pipes { output, partial, .. } => {
                let bytes_left = MESSAGE_SIZE_MAX - partial.len();
                output.take(bytes_left as u64).read_until(0, partial).await.map_err(RenderError::failed)?;
                match partial.pop_if(|last| *last == 0) {
                    Some(_) => std::mem::take(partial).into(),
                    None if partial.len() == MESSAGE_SIZE_MAX => return Err(too_large),
                    None => return Err(RenderError::failed(CLOSED)),
                }
            }
            Wire::Socket(socket) => loop {
                match socket.next().await {
                    Some(Ok(message)) if message.is_text() => break message.into_data(),
                    Some(Ok(_)) => {}
                    Some(Err(tungstenite::Error::Capacity(_))) => return Err(too_large),
                    Some(Err(_)) | None => return Err(RenderError::failed(CLOSED)),
                }
            },
        };
        serde_json::from_slice(&message).map_err(RenderError::failed)
    }
}

/// Opens a WebSocket (RFC 6455, 4.1).
async fn upgrade(mut url: Url) -> Result<Upgraded, String> {
    let client = Client::builder().no_proxy().tls_certs_only([]).build().map_err(cause)?;
    // Chromium refuses a header `Host` with any other name than `localhost`.
    let get = |url: &Url| client.get(url.clone()).header(HOST, "localhost");
    if url.scheme() == "ws" {
        url.set_scheme("http").map_err(|()| "not an address")?;
    }
    if url.path() == "/" {
        url.set_path("/json/version");
        let version: Value = get(&url).send().await.map_err(cause)?.json().await.map_err(cause)?;
        let socket = version.get("webSocketDebuggerUrl").and_then(|socket| Url::parse(socket.as_str()?).ok());
        url.set_path(socket.ok_or("it names no WebSocket")?.path());
    }
    let key = STANDARD.encode(rand::random::<[u8; 16]>());
    let request = get(&url).header(CONNECTION, "Upgrade").header(UPGRADE, "websocket");
    let response =
        request.header(SEC_WEBSOCKET_VERSION, 13).header(SEC_WEBSOCKET_KEY, key).send().await.map_err(cause)?;
    if response.status() != StatusCode::SWITCHING_PROTOCOLS {
        return Err(response.status().to_string());
    }
    response.upgrade().await.map_err(cause)
}

//! Sends to a room of Matrix, by its client-server API: logs in, joins the room, and puts the event.

mod discovery;

use std::{
    collections::{BTreeMap, HashMap},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use reqwest::{Client, Method, StatusCode};
use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};
use symphony_model::alert::{Destination, destination::Login};

use super::content::{Body, Content};
use crate::{
    receiver::{Receiver, WebhookError},
    text::encoded,
};

/// Least time between messages. This is Synapse's default.
pub(super) const PAUSE: Duration = Duration::from_secs(5);

/// Largest event, in bytes.
const EVENT_SIZE_MAX: usize = 60_000;

/// Length of the id of a room from version 12 on. It is `!` and a hash, and names no server.
const HASHED_ID_LEN: usize = 44;

/// Most accounts whose tokens are kept.
const ACCOUNTS_MAX: usize = 1000;

/// The tokens by server and login. Servers allow only a few logins an hour, so all rooms and samples share them.
static TOKENS: Mutex<BTreeMap<String, KeptToken>> = Mutex::new(BTreeMap::new());

type KeptToken = Arc<tokio::sync::Mutex<Option<String>>>;

/// The rooms that a client has joined, by their destinations.
#[derive(Default)]
pub(crate) struct Rooms(Mutex<HashMap<String, Room>>);

#[derive(Clone)]
struct Room {
    api: String,
    token: String,
    id: String,
}

pub(super) fn body(content: &Content<'_>) -> Body {
    // An empty `m.mentions` turns off the search for names in the text.
    let event = json!({
        "msgtype": "m.text", "body": format!("{}\n{}", content.title, content.plain(true)), "m.mentions": {},
        "format": "org.matrix.custom.html", "formatted_body": content.html("<br>"),
    });
    Body::limited(event, EVENT_SIZE_MAX)
}

impl Rooms {
    pub(crate) async fn send(
        &self,
        client: &Client,
        receiver: Receiver<'_>,
        to: &Destination,
        key: &str,
        event: &Value,
    ) -> Result<(), WebhookError> {
        let cache_key = serde_json::to_string(to).unwrap_or_default();
        // A retry has the same `key`, and so the same transaction id. The server then drops the duplicate.
        let transaction = hex::encode(Sha256::digest(key));
        let put = async |Room { api, token, id }: &Room| {
            let url = format!("{api}/rooms/{}/send/m.room.message/{transaction}", encoded(id));
            let secrets = [receiver.secrets, std::slice::from_ref(token)].concat();
            Receiver { secrets: &secrets, ..receiver }.send(client.put(url).bearer_auth(token), event.to_string()).await
        };
        let known = self.lock().get(&cache_key).cloned();
        if let Some(room) = known {
            match put(&room).await {
                // The login has ended, or the account has left the room.
                Err(WebhookError::Refused { .. }) => drop(self.lock().remove(&cache_key)),
                // The domain may name another server by the next attempt.
                Err(error @ WebhookError::Temporary { wait: None, .. }) => {
                    self.lock().remove(&cache_key);
                    return Err(error);
                }
                result => return result.map(drop),
            }
        }
        let room = Box::pin(enter(client, receiver, to)).await?;
        self.lock().insert(cache_key, room.clone());
        put(&room).await.map(drop)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, Room>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Finds the server, logs in unless this process has done so, and joins the room.
async fn enter(client: &Client, receiver: Receiver<'_>, to: &Destination) -> Result<Room, WebhookError> {
    let api = format!("{}/_matrix/client/v3", discovery::server(client, receiver, to).await?);
    let join = async |token: &String| {
        let secrets = [receiver.secrets, std::slice::from_ref(token)].concat();
        let session = Session { client, receiver: Receiver { secrets: &secrets, ..receiver }, api: &api, token };
        let id = session.room(to.target.as_deref().unwrap_or_default()).await?;
        Ok(Room { api: api.clone(), token: token.clone(), id })
    };
    let login = match &to.login {
        // The device id is fixed, so each login replaces the device of the last login instead of adding one.
        Some(Login::Password(user, password)) => json!({
            "type": "m.login.password", "identifier": {"type": "m.id.user", "user": user}, "password": password,
            "device_id": "SYMPHONY",
        }),
        Some(Login::Token(token)) => return join(token).await,
        None => return join(&String::new()).await,
    };

    let kept = kept_token(format!("{api} {login}"));
    let mut kept = kept.lock().await;
    if let Some(token) = &*kept {
        match join(token).await {
            Err(WebhookError::Refused { status: Some(StatusCode::UNAUTHORIZED), .. }) => {}
            result => return result,
        }
    }
    let response = receiver.send(client.post(format!("{api}/login")), login.to_string()).await?;
    join(kept.insert(receiver.member(&response, "/access_token")?)).await
}

fn kept_token(account: String) -> KeptToken {
    let mut tokens = TOKENS.lock().unwrap_or_else(PoisonError::into_inner);
    if tokens.len() > ACCOUNTS_MAX {
        tokens.clear();
    }
    Arc::clone(tokens.entry(account).or_default())
}

/// The requests of an account that has logged in.
struct Session<'a> {
    client: &'a Client,
    receiver: Receiver<'a>,
    api: &'a str,
    token: &'a str,
}

impl Session<'_> {
    /// Returns the id of the room for an alias, an id or a user.
    ///
    /// A target without a server gets the server of the account: for `@bot:example.org`, `#prices` means
    /// `#prices:example.org`.
    async fn room(&self, target: &str) -> Result<String, WebhookError> {
        let is_whole = target.contains(':') || (target.starts_with('!') && target.len() == HASHED_ID_LEN);
        let name = if is_whole {
            target.to_owned()
        } else {
            format!("{target}:{}", self.own_id().await?.split_once(':').unwrap_or_default().1)
        };
        if name.starts_with('@') { self.direct_room(&name).await } else { self.join(&name).await }
    }

    async fn join(&self, name: &str) -> Result<String, WebhookError> {
        let joined = self.send(Method::POST, &format!("join/{}", encoded(name)), "{}".into()).await?;
        self.receiver.member(&joined, "/room_id")
    }

    /// Returns the room for direct messages to a user. Creates it if the account has none.
    async fn direct_room(&self, user: &str) -> Result<String, WebhookError> {
        let path = format!("user/{}/account_data/m.direct", encoded(&self.own_id().await?));
        let mut rooms = match self.send(Method::GET, &path, String::new()).await {
            Ok(Value::Object(rooms)) => rooms,
            Ok(_) => return Err(self.receiver.refused("without a readable list of direct chats".into())),
            Err(WebhookError::Refused { status: Some(StatusCode::NOT_FOUND), .. }) => Map::new(),
            Err(error) => return Err(error),
        };
        if let Some(id) = rooms.get(user).and_then(|ids| ids.as_array()?.last()?.as_str()) {
            return self.join(id).await;
        }

        let room = json!({"is_direct": true, "preset": "trusted_private_chat", "invite": [user]});
        let created = self.send(Method::POST, "createRoom", room.to_string()).await?;
        let id = self.receiver.member(&created, "/room_id")?;
        rooms.insert(user.to_owned(), json!([id]));
        self.send(Method::PUT, &path, Value::Object(rooms).to_string()).await?;
        Ok(id)
    }

    async fn own_id(&self) -> Result<String, WebhookError> {
        self.receiver.member(&self.send(Method::GET, "account/whoami", String::new()).await?, "/user_id")
    }

    async fn send(&self, method: Method, path: &str, json: String) -> Result<Value, WebhookError> {
        let request = self.client.request(method, format!("{}/{path}", self.api)).bearer_auth(self.token);
        Box::pin(self.receiver.send(request, json)).await
    }
}

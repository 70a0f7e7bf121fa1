//! Sends to a room of Matrix, by its client-server API: logs in, joins the room, and puts the event.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use reqwest::Client;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use symphony_model::alert::{Destination, destination::Login};

use super::{Receiver, WebhookError};
use crate::alerts::encoded;

/// The rooms that this process has joined, by their destinations. Servers allow only a few logins an hour.
#[derive(Default)]
pub(super) struct Rooms(Mutex<HashMap<String, Room>>);

#[derive(Clone)]
struct Room {
    token: String,
    id: String,
}

impl Rooms {
    pub(super) async fn send(
        &self,
        client: &Client,
        receiver: Receiver<'_>,
        to: &Destination,
        key: &str,
        event: &Value,
    ) -> Result<(), WebhookError> {
        let (api, address) = (format!("{}/_matrix/client/v3", to.endpoint), to.address());
        // The server drops an event whose transaction it knows.
        let transaction = hex::encode(Sha256::digest(key));
        let put = async |Room { token, id }: &Room| {
            let url = format!("{api}/rooms/{}/send/m.room.message/{transaction}", encoded(id));
            let secrets = [receiver.secrets, std::slice::from_ref(token)].concat();
            Receiver { secrets: &secrets, ..receiver }.ask(client.put(url).bearer_auth(token), event.to_string()).await
        };
        let known = self.lock().get(&address).cloned();
        if let Some(room) = known {
            match put(&room).await {
                // The login has ended, or the account has left the room.
                Err(WebhookError::Refused { .. }) => drop(self.lock().remove(&address)),
                result => return result.map(drop),
            }
        }
        let room = join(client, receiver, to, &api).await?;
        self.lock().insert(address, room.clone());
        put(&room).await.map(drop)
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, Room>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn join(client: &Client, receiver: Receiver<'_>, to: &Destination, api: &str) -> Result<Room, WebhookError> {
    let member = |answer: &Value, name: &str| {
        let text = answer.get(name).and_then(Value::as_str).map(str::to_owned);
        text.ok_or_else(|| WebhookError::Refused { receiver: receiver.name, answer: format!("without `{name}`") })
    };
    let token = match &to.login {
        Some(Login::Password(user, password)) => {
            // With its own id, each login replaces the device of the last.
            let identifier = json!({"type": "m.id.user", "user": user});
            let login = json!({"type": "m.login.password", "identifier": identifier, "password": password, "device_id": "SYMPHONY"});
            member(&receiver.ask(client.post(format!("{api}/login")), login.to_string()).await?, "access_token")?
        }
        Some(Login::Token(token)) => token.clone(),
        None => String::new(),
    };
    let mut name = to.target.clone().unwrap_or_default();
    if name.starts_with('#') && !name.contains(':') {
        let account =
            receiver.ask(client.get(format!("{api}/account/whoami")).bearer_auth(&token), String::new()).await?;
        name = format!("{name}:{}", member(&account, "user_id")?.split_once(':').unwrap_or_default().1);
    }
    let joined =
        receiver.ask(client.post(format!("{api}/join/{}", encoded(&name))).bearer_auth(&token), "{}".into()).await?;
    Ok(Room { id: member(&joined, "room_id")?, token })
}

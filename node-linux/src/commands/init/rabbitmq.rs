//! RabbitMQ's definitions: one virtual host, the account of the roles, perhaps one for publishers, and no guest.

use std::{collections::BTreeMap, io};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use symphony_adapters::broker::amqp::queue_arguments;
use symphony_config as config;

/// Bytes of salt that RabbitMQ puts before a password.
const SALT_SIZE: usize = 4;

/// The account of the user's own programs.
const PUBLISHER: &str = "publisher";

/// The only exchange that the account `publisher` may write to. Through the default exchange, it could also make the
/// requests of a scraper, and so read and add sites.
const EXCHANGE: &str = "items";

/// Returns the definitions that RabbitMQ reads at its start. With `publisher_password`, they have that account too.
pub(super) fn definitions(account: &str, password: &str, publisher_password: Option<&str>) -> io::Result<String> {
    let roles = user(account, password)?;
    let all_rights = json!({ "user": account, "vhost": account, "configure": ".*", "write": ".*", "read": ".*" });
    let vhosts = json!([{ "name": account }]);
    let Some(publisher_password) = publisher_password else {
        return Ok(format!("{:#}\n", json!({ "users": [roles], "vhosts": vhosts, "permissions": [all_rights] })));
    };

    // A binding needs its queue, so the queue is defined here too. It must have the arguments with which the roles
    // declare it, or they refuse it.
    let queue = config::Broker::default().queue;
    let arguments = BTreeMap::from(queue_arguments(&queue));
    let definitions = json!({
        "users": [roles, user(PUBLISHER, publisher_password)?],
        "vhosts": vhosts,
        "permissions": [
            all_rights,
            { "user": PUBLISHER, "vhost": account, "configure": "^$", "write": format!("^{EXCHANGE}$"), "read": "^$" },
        ],
        "queues": [{ "name": queue, "vhost": account, "durable": true, "auto_delete": false, "arguments": arguments }],
        "exchanges": [{
            "name": EXCHANGE, "vhost": account, "type": "fanout", "durable": true, "auto_delete": false, "arguments": {},
        }],
        "bindings": [{
            "source": EXCHANGE, "vhost": account, "destination": queue, "destination_type": "queue", "routing_key": "",
            "arguments": {},
        }],
    });
    Ok(format!("{definitions:#}\n"))
}

fn user(name: &str, password: &str) -> io::Result<Value> {
    let mut salt = [0; SALT_SIZE];
    getrandom::fill(&mut salt).map_err(io::Error::other)?;
    Ok(json!({
        "name": name,
        "password_hash": hash(salt, password),
        "hashing_algorithm": "rabbit_password_hashing_sha256",
        "tags": [],
    }))
}

/// Returns the salt, and the SHA-256 of salt and password, in Base64.
fn hash(salt: [u8; SALT_SIZE], password: &str) -> String {
    let hash = Sha256::new().chain_update(salt).chain_update(password).finalize();
    let mut bytes = salt.to_vec();
    bytes.extend_from_slice(&hash);
    STANDARD.encode(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hash_is_the_one_that_rabbitmq_documents() {
        // The example of RabbitMQ's guide on passwords.
        let hash = hash([0x90, 0x8d, 0xc6, 0x0a], "test12");
        assert_eq!(hash, "kI3GCqW5JLMJa4iX1lo7X4D6XbYqlLgxIs30+P6tENUV2POR");
    }

    #[test]
    fn there_is_one_account_and_it_may_do_nothing_outside_its_virtual_host() {
        let definitions: Value = serde_json::from_str(&definitions("one", "secret", None).unwrap()).unwrap();
        assert_eq!(definitions["users"].as_array().map(Vec::len), Some(1));
        assert_eq!(definitions["users"][0]["tags"], json!([]));
        assert_eq!(definitions["permissions"][0]["vhost"], "one");
        assert!(!definitions.to_string().contains("secret"));
    }
}

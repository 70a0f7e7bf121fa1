//! What the tests of one process share, because it takes seconds of processor time to make.
//!
//! Each part is made at its first use, and lasts while somebody holds a [`Shared`].

use std::sync::{
    Arc, Mutex, OnceLock, Weak,
    atomic::{AtomicUsize, Ordering},
};

use serde_json::json;

use super::{
    postgres::Postgres,
    programs,
    rabbitmq::{PASSWORD, RabbitMq},
};

/// Virtual hosts of the shared node. Adding one to a running node would take a second.
const VIRTUAL_HOSTS: usize = 25;

static CURRENT: Mutex<Weak<Shared>> = Mutex::new(Weak::new());

/// A RabbitMQ node, and a data folder of PostgreSQL to copy.
#[derive(Debug, Default)]
pub struct Shared {
    rabbitmq: OnceLock<Mutex<RabbitMq>>,
    hosts_taken: AtomicUsize,
    /// A server that never runs.
    pub(super) postgres_template: OnceLock<Postgres>,
}

/// An empty virtual host of the shared RabbitMQ node.
#[derive(Debug)]
pub struct VirtualHost {
    shared: Arc<Shared>,
    url: String,
}

impl Shared {
    /// Returns what others hold, or else begins anew.
    #[must_use]
    pub fn hold() -> Arc<Self> {
        let mut current = CURRENT.lock().unwrap();
        let shared = current.upgrade().unwrap_or_default();
        *current = Arc::downgrade(&shared);
        shared
    }

    fn rabbitmq(&self) -> &Mutex<RabbitMq> {
        self.rabbitmq.get_or_init(|| Mutex::new(start_rabbitmq()))
    }
}

impl VirtualHost {
    /// Takes a virtual host that no other test has used. Blocks while the node starts.
    #[must_use]
    pub fn take() -> Self {
        programs::assert_declared("rabbitmq-server");
        let shared = Shared::hold();
        let number = shared.hosts_taken.fetch_add(1, Ordering::Relaxed);
        assert!(number < VIRTUAL_HOSTS, "raise VIRTUAL_HOSTS");
        let url = shared.rabbitmq().lock().unwrap().url_of("guest", &host_name(number));
        Self { shared, url }
    }

    /// Returns the URL for clients.
    #[must_use]
    pub fn url(&self) -> String {
        self.url.clone()
    }

    /// Ends the whole node as a crash would, and starts it again.
    ///
    /// # Panics
    /// If others share the node.
    pub fn crash_node(&self) {
        assert_eq!(Arc::strong_count(&self.shared), 1, "other tests use this node");
        let mut node = self.shared.rabbitmq().lock().unwrap();
        node.crash();
        node.start();
    }
}

fn start_rabbitmq() -> RabbitMq {
    let names = || (0..VIRTUAL_HOSTS).map(host_name);
    let hosts: Vec<_> = names().map(|name| json!({"name": name})).collect();
    let all_rights = |name| json!({"user": "guest", "vhost": name, "configure": ".*", "write": ".*", "read": ".*"});
    let permissions: Vec<_> = names().map(all_rights).collect();
    let users = [json!({"name": "guest", "password": PASSWORD, "tags": ""})];

    let mut node = RabbitMq::new();
    node.define(&json!({"users": users, "vhosts": hosts, "permissions": permissions}));
    node.start();
    node
}

fn host_name(number: usize) -> String {
    format!("test{number}")
}

//! The account of the FTP server, and the check of its password.

use std::{
    collections::HashMap,
    net::IpAddr,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use sha2::{Digest as _, Sha256};
use subtle::{Choice, ConstantTimeEq as _};
use tokio::time::{Instant, sleep};
use tracing::warn;

use super::guests::subscriber;

/// Delay of logins from an address that has sent a wrong password.
const GUESS_DELAY: Duration = Duration::from_secs(1);
/// The delay ends this long after the last wrong password.
const GUESS_MEMORY: Duration = Duration::from_secs(600);
/// Most addresses that are remembered.
const GUESSERS_MAX: usize = 1024;

/// User and password. They are stored and compared as hashes, so the time of a comparison reveals nothing about them.
#[derive(Debug)]
pub(super) struct Account {
    user: [u8; 32],
    /// None refuses all logins.
    password: Option<[u8; 32]>,
    /// When each address last sent a wrong password.
    guessers: Mutex<HashMap<IpAddr, Instant>>,
}

impl Account {
    pub(super) fn new(user: &str, password: &str) -> Self {
        let password = (!password.is_empty()).then(|| hash(password));
        Self { user: hash(user), password, guessers: Mutex::default() }
    }

    /// Checks a login.
    ///
    /// The delay comes before the check and is the same for right and wrong passwords, so a client cannot save time by
    /// disconnecting. Other addresses are not delayed.
    pub(super) async fn admits(&self, address: IpAddr, user: &str, password: &str) -> bool {
        sleep(self.delay(address, Instant::now())).await;
        let is_right = self.matches(user, password);
        if !is_right {
            warn!(%address, ?user, "refused an FTP login");
            self.remember(address, Instant::now());
        }
        is_right
    }

    fn matches(&self, user: &str, password: &str) -> bool {
        let Some(expected) = self.password else { return false };
        let equal = |left: [u8; 32], right: [u8; 32]| -> Choice { left.ct_eq(&right) };
        (equal(self.user, hash(user)) & equal(expected, hash(password))).into()
    }

    fn delay(&self, address: IpAddr, now: Instant) -> Duration {
        let guessed_at = self.guessers().get(&subscriber(address)).copied();
        let is_guesser = guessed_at.is_some_and(|at| now.duration_since(at) < GUESS_MEMORY);
        if is_guesser { GUESS_DELAY } else { Duration::ZERO }
    }

    fn remember(&self, address: IpAddr, now: Instant) {
        let mut guessers = self.guessers();
        if guessers.len() >= GUESSERS_MAX {
            let oldest = guessers.iter().min_by_key(|(_, at)| **at).map(|(address, _)| *address);
            oldest.map(|oldest| guessers.remove(&oldest));
        }
        guessers.insert(subscriber(address), now);
    }

    fn guessers(&self) -> MutexGuard<'_, HashMap<IpAddr, Instant>> {
        self.guessers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn hash(text: &str) -> [u8; 32] {
    Sha256::digest(text.as_bytes()).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLIENT: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 1));
    const STRANGER: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 2));

    #[test]
    fn only_the_right_user_and_password_are_accepted() {
        let account = Account::new("symphony", "secret");
        assert!(account.matches("symphony", "secret"));
        let wrong = [
            ("symphony", "Secret"),
            ("symphony", "secret "),
            ("symphony", ""),
            ("anonymous", "secret"),
            ("", "secret"),
            ("secret", "symphony"),
        ];
        for (user, password) in wrong {
            assert!(!account.matches(user, password), "{user:?} {password:?}");
        }
    }

    #[test]
    fn an_account_without_a_password_accepts_nobody() {
        assert!(!Account::new("symphony", "").matches("symphony", ""));
    }

    #[test]
    fn only_an_address_with_a_wrong_password_is_delayed() {
        let account = Account::new("symphony", "secret");
        let now = Instant::now();
        assert_eq!(account.delay(STRANGER, now), Duration::ZERO);
        account.remember(STRANGER, now);
        assert_eq!(account.delay(STRANGER, now), GUESS_DELAY);
        assert_eq!(account.delay(CLIENT, now), Duration::ZERO);
        assert_eq!(account.delay(STRANGER, now + GUESS_MEMORY), Duration::ZERO);
    }

    #[tokio::test]
    async fn a_wrong_password_delays_but_does_not_lock_out() {
        let account = Account::new("symphony", "secret");
        assert!(!account.admits(STRANGER, "symphony", "guess").await);
        assert_eq!(account.delay(STRANGER, Instant::now()), GUESS_DELAY);
        assert!(account.admits(STRANGER, "symphony", "secret").await);
    }

    #[test]
    fn the_oldest_address_is_forgotten_at_the_limit() {
        let account = Account::new("symphony", "secret");
        let now = Instant::now();
        for host in 0..=GUESSERS_MAX as u32 {
            account.remember(IpAddr::from(host.to_be_bytes()), now + Duration::from_millis(host.into()));
        }
        assert_eq!(account.guessers().len(), GUESSERS_MAX);
        assert_eq!(account.delay(IpAddr::from([0; 4]), now), Duration::ZERO);
    }
}

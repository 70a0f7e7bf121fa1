//! The password: its hash, and the pauses after wrong guesses.

use std::{
    collections::HashMap,
    net::{IpAddr, Ipv6Addr},
    sync::Arc,
    time::Duration,
};

use argon2::{
    Argon2,
    password_hash::{PasswordHasher as _, PasswordVerifier as _, phc::PasswordHash},
};
use axum::http::StatusCode;
use symphony_adapters::{http::Problem, task};
use symphony_store::Store;
use tokio::{sync::Mutex, time::Instant};

use crate::problem::read_failed;

/// Fewest characters of a password.
pub const PASSWORD_LEN_MIN: usize = 8;
/// Most characters of a password.
const PASSWORD_LEN_MAX: usize = 1000;

/// Guesses that a client may make without a pause. After the third wrong one it waits 1 s, after the fourth 2 s, then 4
/// s.
const FREE_GUESSES: u32 = 3;
/// Longest pause between two guesses.
const GUESS_PAUSE_MAX: Duration = Duration::from_secs(60);

/// Time after which the wrong guesses of a client are forgotten.
const FORGET_AFTER: Duration = Duration::from_secs(3600);

/// Clients that are told apart. All further ones count as one.
const CLIENTS_MAX: usize = 1000;

/// Checks and sets the password, one at a time: a hash takes 19 MiB. Clones share the wrong guesses.
#[derive(Clone, Default)]
pub struct Passwords(Arc<Mutex<Guesses>>);

/// The number of wrong guesses of each client, and the time of its last.
#[derive(Default)]
struct Guesses(HashMap<Option<IpAddr>, (u32, Instant)>);

impl Passwords {
    /// Accepts the right password, unless the client has to wait.
    pub async fn check(&self, database: &Store, client: Option<IpAddr>, guess: &str) -> Result<(), Problem> {
        let stored = database.password_hash().await.map_err(|error| read_failed(&error))?;
        let mut guesses = Arc::clone(&self.0).lock_owned().await;
        let client = guesses.key(client);
        if let Some(wait) = guesses.wait(client) {
            let detail = format!("too many wrong passwords; try again in {} s", wait.as_secs() + 1);
            return Err(Problem {
                retry_after: Some(wait),
                ..Problem::new(StatusCode::TOO_MANY_REQUESTS).with_detail(detail)
            });
        }
        let guess = guess.to_owned();
        // The guess counts, and keeps the lock, even if its client hangs up.
        let verify = move || {
            let hash = stored.as_deref().and_then(|stored| PasswordHash::new(stored).ok());
            let is_right = hash.is_some_and(|hash| Argon2::default().verify_password(guess.as_bytes(), &hash).is_ok());
            guesses.note(client, is_right);
            is_right
        };
        if task::blocking(verify).await.unwrap_or_default() {
            return Ok(());
        }
        metrics::counter!("symphony_unauthorized_requests_total").increment(1);
        Err(Problem::new(StatusCode::FORBIDDEN).with_detail("this is not the password"))
    }

    /// Replaces the password, and ends all logins. An `invitation` must be valid, and is used up.
    pub async fn set(&self, database: &Store, password: &str, invitation: Option<&str>) -> Result<(), Problem> {
        if !(PASSWORD_LEN_MIN..=PASSWORD_LEN_MAX).contains(&password.chars().count()) {
            let detail = format!("a password has {PASSWORD_LEN_MIN} to {PASSWORD_LEN_MAX} characters");
            return Err(Problem::unprocessable(detail));
        }
        let guard = Arc::clone(&self.0).lock_owned().await;
        let password = password.to_owned();
        let hash = move || {
            let _guard = guard;
            let mut salt = [0; 16];
            getrandom::fill(&mut salt).ok()?;
            Some(Argon2::default().hash_password_with_salt(password.as_bytes(), &salt).ok()?.to_string())
        };
        let hash = task::blocking(hash).await.ok().flatten();
        let hash = hash.ok_or_else(|| Problem::unavailable("the password cannot be hashed", Duration::from_secs(1)))?;
        match database.set_password(&hash, invitation).await.map_err(|error| read_failed(&error))? {
            true => Ok(()),
            false => Err(Problem::new(StatusCode::FORBIDDEN).with_detail("this link was used already")),
        }
    }
}

impl Guesses {
    /// Returns the key under which a client's guesses are counted, and forgets old guesses.
    ///
    /// For IPv6, the key is the /64, because one subscriber has all of it. The clients beyond `CLIENTS_MAX` share the key
    /// `None`.
    fn key(&mut self, client: Option<IpAddr>) -> Option<IpAddr> {
        self.0.retain(|_, (_, at)| at.elapsed() < FORGET_AFTER);
        let client = client.map(|address| match address {
            IpAddr::V4(_) => address,
            IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
        });
        client.filter(|_| self.0.len() < CLIENTS_MAX || self.0.contains_key(&client))
    }

    fn wait(&self, client: Option<IpAddr>) -> Option<Duration> {
        let (wrong, at) = self.0.get(&client)?;
        let pause = Duration::from_secs(2_u64.saturating_pow(wrong.checked_sub(FREE_GUESSES)?));
        pause.min(GUESS_PAUSE_MAX).checked_sub(at.elapsed())
    }

    fn note(&mut self, client: Option<IpAddr>, is_right: bool) {
        let wrong = self.0.remove(&client).map_or(0, |(wrong, _)| wrong);
        self.0.extend((!is_right).then(|| (client, (wrong.saturating_add(1), Instant::now()))));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_for_one_client_and_its_network() {
        let mut guesses = Guesses::default();
        let [one, neighbour, other] =
            ["2001:db8::1", "2001:db8::2", "192.0.2.1"].map(|it| guesses.key(it.parse().ok()));
        let mut seconds = Vec::new();
        for _ in 0..100 {
            guesses.note(one, false);
            seconds.push(guesses.wait(neighbour).map_or(0, |wait| wait.as_secs() + 1));
        }
        assert_eq!((&seconds[..6], seconds[99]), (&[0, 0, 1, 2, 4, 8][..], 60));
        assert_eq!(guesses.wait(other), None);
        guesses.note(one, true);
        assert_eq!(guesses.wait(one), None);
    }
}

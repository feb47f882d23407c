//! Checks the passwords of routes: basic authentication (RFC 7617) against hashes of bcrypt.
//!
//! A check is slow on purpose. Its success is therefore remembered, one check runs at a time, and each client
//! may cause only a few.
use std::collections::HashSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::HeaderMap;
use http::header::AUTHORIZATION;
use minicloud_core::spec::RouteUser;
use minicloud_net::client_of;
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use tokio::time::timeout;

use crate::https::fairness::rate_limit::RateLimiter;
use crate::https::refusal::Refusal;
use crate::limits::{
    HTTPS_PASSWORD_CHECKS_PER_MINUTE_MAX, HTTPS_PASSWORD_WAIT_MAX, HTTPS_PASSWORDS_KNOWN_MAX,
};

#[derive(Default)]
pub(crate) struct Passwords {
    /// A digest of each header that was right, with its hash and its client. Other clients could use it
    /// to guess without a limit.
    known: Mutex<HashSet<[u8; 32]>>,
    checking: Arc<tokio::sync::Mutex<()>>,
    pub checks: RateLimiter,
}

impl Passwords {
    pub(crate) async fn check(
        &self,
        users: &[RouteUser],
        headers: &HeaderMap,
        client: IpAddr,
    ) -> Result<(), Refusal> {
        let (name, password) = credentials(headers).ok_or(Refusal::NoPassword)?;
        let user = users.iter().find(|user| user.name.as_bytes() == name);

        // An unknown name takes as long as a wrong password.
        let hash = &user.or(users.first()).ok_or(Refusal::NoPassword)?.hash;
        let of_client = format!("{hash} {} ", client_of(client));
        let digest = Sha256::digest([of_client.as_bytes(), &name, b":", &password].concat()).into();
        if user.is_some() && self.known.lock().contains(&digest) {
            return Ok(());
        }

        let busy = Refusal::TooManyRequests(HTTPS_PASSWORD_WAIT_MAX);
        let turn = timeout(HTTPS_PASSWORD_WAIT_MAX, self.checking.clone().lock_owned());
        let turn = turn.await.map_err(|_| busy)?;
        if user.is_some() && self.known.lock().contains(&digest) {
            return Ok(());
        }

        let minute = Duration::from_secs(60);
        self.checks
            .admit(client, HTTPS_PASSWORD_CHECKS_PER_MINUTE_MAX, minute)
            .map_err(Refusal::TooManyRequests)?;

        // The turn lasts until the check ends, even if the client leaves.
        let hash = hash.clone();
        let verify = move || (bcrypt::verify(password, &hash).unwrap_or(false), turn);
        let (is_right, _turn) = tokio::task::spawn_blocking(verify)
            .await
            .map_err(|_| busy)?;
        if !is_right || user.is_none() {
            return Err(Refusal::NoPassword);
        }

        let mut known = self.known.lock();
        if known.len() >= HTTPS_PASSWORDS_KNOWN_MAX {
            known.clear();
        }
        known.insert(digest);
        Ok(())
    }
}

fn credentials(headers: &HeaderMap) -> Option<(Vec<u8>, Vec<u8>)> {
    let (scheme, encoded) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    if !scheme.eq_ignore_ascii_case("basic") {
        return None;
    }

    let mut name = STANDARD.decode(encoded.trim()).ok()?;
    let password = name.split_off(name.iter().position(|byte| *byte == b':')? + 1);
    name.pop();
    Some((name, password))
}

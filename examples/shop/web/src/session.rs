//! The session of a visitor. The browser has its id in a cookie, and Redis has its cart.
use std::collections::BTreeMap;

use shop_common::{Result, store};
use wasip2::http::types::IncomingRequest;
use wasip2::random::random::get_random_u64;

/// The name under `keyvalue` in the compose file.
const BUCKET: &str = "sessions";

/// The number of packs, by the id of the product.
pub type Cart = BTreeMap<String, u8>;

pub struct Session {
    id: String,
    pub cart: Cart,
}

impl Session {
    /// Starts a new session unless the request has the cookie of a saved one.
    pub fn of(request: &IncomingRequest) -> Result<Session> {
        let cookies = request.headers().get("cookie").join(&b';');
        for cookie in String::from_utf8_lossy(&cookies).split(';') {
            if let Some(id) = cookie.trim().strip_prefix("session=")
                && let Some(cart) = store::open(BUCKET)?.get(id)?
            {
                return Ok(Session {
                    id: id.to_owned(),
                    cart: serde_json::from_slice(&cart)?,
                });
            }
        }

        Ok(Session {
            id: format!("{:016x}{:016x}", get_random_u64(), get_random_u64()),
            cart: Cart::new(),
        })
    }

    pub fn save(&self) -> Result<()> {
        Ok(store::open(BUCKET)?.set(&self.id, &serde_json::to_vec(&self.cart)?)?)
    }

    pub fn cookie(&self) -> String {
        format!(
            "session={}; Path=/; Secure; HttpOnly; SameSite=Lax",
            self.id
        )
    }
}

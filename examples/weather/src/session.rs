//! The session of a visitor. The browser has its id in a cookie, and `wasi:keyvalue` has its data.
use wasip2::http::types::IncomingRequest;
use wasip2::random::random::get_random_u64;

use crate::Result;
use wasi::keyvalue::store;

wit_bindgen_rust_macro::generate!({ generate_all });

/// The name in `--keyvalue sessions=…`.
const BUCKET: &str = "sessions";

pub struct Session {
    id: u128,
}

impl Session {
    /// Starts a new session if the request has no cookie.
    pub fn of(request: &IncomingRequest) -> Session {
        let cookies = request.headers().get("cookie").join(&b';');
        for cookie in String::from_utf8_lossy(&cookies).split(';') {
            if let Some(id) = cookie.trim().strip_prefix("session=")
                && let Ok(id) = u128::from_str_radix(id, 16)
            {
                return Session { id };
            }
        }

        let id = u128::from(get_random_u64()) << 64 | u128::from(get_random_u64());
        Session { id }
    }

    pub fn cookie(&self) -> String {
        format!("session={:x}; HttpOnly; SameSite=Lax", self.id)
    }

    pub fn city(&self) -> Result<Option<String>> {
        let city = store::open(BUCKET)?.get(&self.key())?;
        Ok(city.map(String::from_utf8).transpose()?)
    }

    pub fn set_city(&self, city: &str) -> Result<()> {
        Ok(store::open(BUCKET)?.set(&self.key(), city.as_bytes())?)
    }

    fn key(&self) -> String {
        format!("session:{:x}:city", self.id)
    }
}

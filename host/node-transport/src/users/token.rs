//! Login tokens: `MCUSR-1-<SHA-256 of the certificate of the cluster's authority>-<secret>`, both in hex.
//!
//! The client checks the fingerprint, so that it sends the secret only to the right cluster.
use std::fmt;
use std::str::FromStr;

use sha2::{Digest, Sha256};

use crate::identity::Fingerprint;

const PREFIX: &str = "MCUSR-1-";
/// 128 random bits cannot be guessed, so a fast hash is sufficient.
const SECRET_BYTES: usize = 16;

#[derive(Clone, PartialEq, Eq)]
pub struct LoginToken {
    authority: Fingerprint,
    secret: [u8; SECRET_BYTES],
}

impl LoginToken {
    pub fn generate(authority: Fingerprint) -> LoginToken {
        let secret = rand::random();
        LoginToken { authority, secret }
    }

    pub fn authority(&self) -> Fingerprint {
        self.authority
    }

    /// What the state contains in place of the token.
    pub fn secret_hash(&self) -> [u8; 32] {
        Sha256::digest(self.secret).into()
    }
}

impl fmt::Display for LoginToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (authority, secret) = (hex::encode(self.authority), hex::encode(self.secret));
        write!(f, "{PREFIX}{authority}-{secret}")
    }
}

impl FromStr for LoginToken {
    type Err = &'static str;

    /// The error never contains the text.
    fn from_str(text: &str) -> Result<LoginToken, &'static str> {
        let text = text.trim_matches(|c: char| c.is_whitespace() || c == '\u{feff}');
        if text.starts_with("MCTKN-") {
            return Err(
                "this is a join token for nodes; get a login token from 'minicloud user create NAME'",
            );
        }

        let parts = text.strip_prefix(PREFIX);
        let token = parts.and_then(|parts| {
            let (authority, secret) = parts.split_once('-')?;
            Some(LoginToken {
                authority: hex::FromHex::from_hex(authority).ok()?,
                secret: hex::FromHex::from_hex(secret).ok()?,
            })
        });
        token.ok_or(
            "the login token is incomplete or mistyped; copy the whole token that 'minicloud user create' prints",
        )
    }
}

//! Join tokens: `MCTKN-1-<SHA-256 of the authority's certificate, hex>-<secret of a role, hex>`.
//!
//! The joining node checks the fingerprint, so that it joins the right cluster. The cluster checks
//! the secret, so that only nodes with a token can join. The state contains only the hash of the
//! secret.
use std::fmt;
use std::str::FromStr;

use minicloud_core::state::Role;
use minicloud_node_transport::identity::Fingerprint;
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;
use zeroize::Zeroizing;

const PREFIX: &str = "MCTKN";
const VERSION: &str = "1";
/// 128 random bits cannot be guessed, so a fast hash is sufficient.
const SECRET_BYTES: usize = 16;
/// The maximum number of rotations that a search for a secret tries. Each takes about a
/// microsecond.
const GENERATIONS_MAX: u32 = 100_000;

/// A join token.
#[derive(Clone, PartialEq, Eq)]
pub struct Token {
    pub authority: Fingerprint,
    pub secret: Secret,
}

/// The secret part of a token. It determines the role of the node.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(Zeroizing<[u8; SECRET_BYTES]>);

/// Why a text is not a valid join token.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    #[error(
        "invalid join token: it must start with {PREFIX}-{VERSION}-; print one with 'minicloud join-token worker' on a manager"
    )]
    Prefix,
    #[error(
        "the join token has version {0}, but this minicloud reads version {VERSION}; use the same version of minicloud on both nodes"
    )]
    Version(String),
    #[error(
        "the join token is incomplete or mistyped; copy the whole token that 'minicloud join-token worker' prints on a manager"
    )]
    Shape,
}

impl Secret {
    /// Derives the secret of a role after this number of rotations from the key of the authority.
    /// The state therefore does not need to contain the secret. Whoever has that key can sign
    /// certificates without a join token anyway.
    pub fn derive(authority_key: &str, role: Role, generation: u32) -> Secret {
        let key = aws_lc_rs::hmac::Key::new(aws_lc_rs::hmac::HMAC_SHA256, authority_key.as_bytes());
        let tag = aws_lc_rs::hmac::sign(
            &key,
            format!("minicloud join secret {role} {generation}").as_bytes(),
        );

        let mut bytes = Zeroizing::new([0; SECRET_BYTES]);
        bytes.copy_from_slice(&tag.as_ref()[..SECRET_BYTES]);
        Secret(bytes)
    }

    /// Finds the secret with this hash. Returns it with its number of rotations.
    pub fn find(authority_key: &str, role: Role, hash: &[u8; 32]) -> Option<(u32, Secret)> {
        for generation in 0..GENERATIONS_MAX {
            let secret = Secret::derive(authority_key, role, generation);
            if secret.hash() == *hash {
                return Some((generation, secret));
            }
        }
        None
    }

    pub fn from_hex(text: &str) -> Option<Secret> {
        from_hex(text).map(Zeroizing::new).map(Secret)
    }

    pub fn to_hex(&self) -> Zeroizing<String> {
        Zeroizing::new(hex(&*self.0))
    }

    /// Returns the hash that the replicated state contains.
    pub fn hash(&self) -> [u8; 32] {
        Sha256::digest(*self.0).into()
    }
}

/// Returns the role that a secret gives. The comparison takes constant time.
pub fn role_of(secret: &Secret, manager_hash: &[u8; 32], worker_hash: &[u8; 32]) -> Option<Role> {
    let hash = secret.hash();
    let is_manager = bool::from(hash.ct_eq(manager_hash));
    let is_worker = bool::from(hash.ct_eq(worker_hash));
    if is_manager {
        Some(Role::Manager)
    } else if is_worker {
        Some(Role::Worker)
    } else {
        None
    }
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{PREFIX}-{VERSION}-{}-{}",
            hex(&self.authority),
            *self.secret.to_hex()
        )
    }
}

impl FromStr for Token {
    type Err = TokenError;

    fn from_str(text: &str) -> Result<Token, TokenError> {
        let rest = text
            .trim_matches(|c: char| c.is_whitespace() || c == '\u{feff}')
            .strip_prefix(PREFIX)
            .and_then(|rest| rest.strip_prefix('-'))
            .ok_or(TokenError::Prefix)?;

        let (version, rest) = rest.split_once('-').ok_or(TokenError::Shape)?;
        if version != VERSION {
            return Err(TokenError::Version(version.to_owned()));
        }

        let (authority, secret) = rest.split_once('-').ok_or(TokenError::Shape)?;
        let authority = from_hex(authority).ok_or(TokenError::Shape)?;
        Ok(Token {
            authority,
            secret: Secret::from_hex(secret).ok_or(TokenError::Shape)?,
        })
    }
}

impl fmt::Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Token({PREFIX}-{VERSION}-{}-…)", hex(&self.authority))
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret(…)")
    }
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn from_hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    if text.len() != 2 * N || !text.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return None;
    }

    let mut bytes = [0; N];
    for (at, byte) in bytes.iter_mut().enumerate() {
        *byte = u8::from_str_radix(&text[2 * at..2 * at + 2], 16).ok()?;
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn token() -> Token {
        Token {
            authority: [0xab; 32],
            secret: Secret(Zeroizing::new([7; SECRET_BYTES])),
        }
    }

    #[test]
    fn a_token_can_be_parsed_again() {
        let text = token().to_string();
        assert!(text.starts_with("MCTKN-1-abab"));
        assert_eq!(text.parse(), Ok(token()));
        assert_eq!(format!(" {text}\n").parse(), Ok(token()));
        assert_eq!(format!("\u{feff}{text}\r").parse(), Ok(token()));
    }

    #[test]
    fn an_invalid_token_is_refused_with_the_reason() {
        let text = token().to_string();
        let cut = &text[..text.len() - 1];
        let cases = [
            ("", TokenError::Prefix),
            ("hello", TokenError::Prefix),
            ("MCTKN-1", TokenError::Shape),
            (cut, TokenError::Shape),
        ];
        for (text, error) in cases {
            assert_eq!(text.parse::<Token>(), Err(error), "{text}");
        }

        assert_eq!(
            "MCTKN-2-ab-cd".parse::<Token>(),
            Err(TokenError::Version("2".into()))
        );
        assert_eq!(
            text.replace("07", "é").parse::<Token>(),
            Err(TokenError::Shape)
        );
    }

    #[test]
    fn a_secret_gives_only_its_own_role() {
        let secret = |byte| Secret(Zeroizing::new([byte; SECRET_BYTES]));
        let manager_hash = secret(1).hash();
        let worker_hash = secret(2).hash();
        let role = |byte| role_of(&secret(byte), &manager_hash, &worker_hash);
        assert_eq!(role(1), Some(Role::Manager));
        assert_eq!(role(2), Some(Role::Worker));
        assert_eq!(role(3), None);
    }

    #[test]
    fn a_derived_secret_is_found_by_its_hash() {
        let secret = Secret::derive("key", Role::Worker, 3);
        assert_eq!(
            Secret::find("key", Role::Worker, &secret.hash()),
            Some((3, secret.clone()))
        );
        assert_ne!(Secret::derive("key", Role::Manager, 3), secret);
        assert_ne!(Secret::derive("other", Role::Worker, 3), secret);
    }

    #[test]
    fn debug_hides_the_secret() {
        assert!(!format!("{:?}", token()).contains("0707"));
    }
}

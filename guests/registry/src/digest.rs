//! Digests, written as `sha256:` and 64 hexadecimal digits, or `sha512:` and 128. Pure.

use guest_common::hex;
use sha2::{Digest as _, Sha256, Sha512};
use std::fmt;

/// The algorithms of the OCI image specification.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Algorithm {
    #[default]
    Sha256,
    Sha512,
}

impl Algorithm {
    pub fn parse(name: &str) -> Option<Self> {
        match name {
            "sha256" => Some(Self::Sha256),
            "sha512" => Some(Self::Sha512),
            _ => None,
        }
    }

    pub fn digest(self, content: &[u8]) -> Digest {
        let mut hasher = Hasher::new(self);
        hasher.update(content);
        hasher.finish()
    }

    fn bits(self) -> usize {
        match self {
            Self::Sha256 => 256,
            Self::Sha512 => 512,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Digest {
    algorithm: Algorithm,
    hex: String,
}

impl Digest {
    /// Parses an algorithm, a colon and lowercase hexadecimal digits.
    pub fn parse(text: &str) -> Option<Self> {
        let (algorithm, hex) = text.split_once(':')?;
        let algorithm = Algorithm::parse(algorithm)?;

        let is_hex = |c: u8| c.is_ascii_digit() || (b'a'..=b'f').contains(&c);
        let valid = hex.len() == algorithm.bits() / 4 && hex.bytes().all(is_hex);
        valid.then(|| Self {
            algorithm,
            hex: hex.to_owned(),
        })
    }

    /// Computes the digest of `content` with the default algorithm.
    pub fn of(content: &[u8]) -> Self {
        Algorithm::default().digest(content)
    }

    pub fn algorithm(&self) -> Algorithm {
        self.algorithm
    }

    /// The hexadecimal digits, which are safe as a file name. Their number identifies the algorithm.
    pub fn hex(&self) -> &str {
        &self.hex
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "sha{}:{}", self.algorithm.bits(), self.hex)
    }
}

/// A digest computation in progress, with the number of bytes hashed so far.
#[derive(Clone)]
pub struct Hasher {
    state: State,
    bytes: u64,
}

#[derive(Clone)]
enum State {
    Sha256(Sha256),
    Sha512(Box<Sha512>),
}

impl Hasher {
    pub fn new(algorithm: Algorithm) -> Self {
        let state = match algorithm {
            Algorithm::Sha256 => State::Sha256(Sha256::new()),
            Algorithm::Sha512 => State::Sha512(Box::default()),
        };
        Self { state, bytes: 0 }
    }

    pub fn update(&mut self, chunk: &[u8]) {
        match &mut self.state {
            State::Sha256(state) => state.update(chunk),
            State::Sha512(state) => state.update(chunk),
        }
        self.bytes += chunk.len() as u64;
    }

    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    pub fn finish(self) -> Digest {
        let (algorithm, hex) = match self.state {
            State::Sha256(state) => (Algorithm::Sha256, hex::lower(&state.finalize())),
            State::Sha512(state) => (Algorithm::Sha512, hex::lower(&state.finalize())),
        };
        Digest { algorithm, hex }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn chunks_have_the_digest_of_the_whole_content() {
        let mut hasher = Hasher::new(Algorithm::Sha256);
        hasher.update(b"a");
        hasher.update(b"bc");
        assert_eq!(hasher.bytes(), 3);

        // FIPS 180-2, appendix B.1
        let expected = "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(hasher.finish().to_string(), expected);
        assert_eq!(Digest::parse(expected), Some(Digest::of(b"abc")));
    }

    #[test]
    fn invalid_digests_are_rejected() {
        let hex = "a".repeat(64);
        for text in [
            "",
            "sha256:",
            "sha256:zz",
            &format!("sha512:{hex}"),
            &format!("sha256:{hex}{hex}"),
            &format!("sha256:{}", hex.to_uppercase()),
            &format!("sha256:{hex}/"),
        ] {
            assert_eq!(Digest::parse(text), None, "{text}");
        }
    }
}

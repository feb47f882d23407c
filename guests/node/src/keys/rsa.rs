//! Keys of RSA. Each operation with a private key is blinded.
//!
//! There is no decryption with the padding of PKCS #1 v1.5, because its errors reveal the plaintext.
use std::convert::Infallible;

use pkcs8::der::Decode;
use rsa::pkcs1::{EncodeRsaPrivateKey, RsaPrivateKeyRef};
use rsa::rand_core::{TryCryptoRng, TryRng, utils};
use rsa::traits::PublicKeyParts;
use rsa::{BoxedUint, Oaep, Pkcs1v15Encrypt, Pkcs1v15Sign, PrivateKey, Pss, PublicKey};

use super::{INVALID_KEY, Outcome, Refusal, WRONG_KIND};
use crate::process::random_bytes;

pub const INVALID_RSA_KEY: Refusal = Refusal(
    "ERR_OSSL_UNSUPPORTED",
    "invalid or unsupported RSA key: a task needs 1024 to 8192 bits, and two primes",
);
const UNKNOWN_HASH: Refusal = Refusal(
    "ERR_CRYPTO_INVALID_DIGEST",
    "Invalid digest: a task has SHA-1 and SHA-2 for RSA",
);
const TOO_LARGE: Refusal = Refusal(
    "ERR_OSSL_RSA_DATA_TOO_LARGE_FOR_KEY_SIZE",
    "data too large for key size",
);
const UNDECODABLE: Refusal = Refusal("ERR_OSSL_RSA_OAEP_DECODING_ERROR", "oaep decoding error");

pub struct RsaKey {
    pub public: PublicKey,
    pub private: Option<Box<PrivateKey>>,
}

struct HostRandom;

/// Evaluates an expression in which a type stands for the hash with this name.
macro_rules! with_hash {
    ($name:expr, $hash:ident => $result:expr) => {
        with_hash!($name, $hash => $result, "sha1" sha1::Sha1, "sha224" sha2::Sha224, "sha256" sha2::Sha256,
            "sha384" sha2::Sha384, "sha512" sha2::Sha512)
    };
    ($name:expr, $hash:ident => $result:expr, $($known:literal $type:ty),*) => {
        match $name {
            $($known => { type $hash = $type; $result })*
            _ => return Err(UNKNOWN_HASH),
        }
    };
}

impl RsaKey {
    /// The parts are n and e, and for a private key also d, p and q.
    pub fn from_parts(parts: &[&[u8]]) -> Outcome<Self> {
        let number = |bytes: &[u8], like: &[u8]| {
            let bits = 8 * like.len().clamp(1, PublicKey::MAX_SIZE) as u32;
            BoxedUint::from_be_slice(bytes, bits).or(Err(INVALID_RSA_KEY))
        };
        let [n, e, secrets @ ..] = parts else {
            return Err(INVALID_KEY);
        };

        let public = PublicKey::new(number(n, n)?, number(e, e)?).or(Err(INVALID_RSA_KEY))?;
        let [d, p, q] = secrets else {
            return Ok(public.into());
        };
        let primes = vec![number(p, n)?, number(q, n)?];
        let key = PrivateKey::from_components(number(n, n)?, number(e, e)?, number(d, n)?, primes);
        key.map(Self::from).or(Err(INVALID_RSA_KEY))
    }

    pub fn generate(bits: usize, exponent: u32) -> Outcome<Self> {
        // No primes fit an even exponent, so the search would never end.
        if bits > PublicKey::MAX_SIZE || exponent < 3 || exponent.is_multiple_of(2) {
            return Err(INVALID_RSA_KEY);
        }
        let key = PrivateKey::new_with_exp(&mut HostRandom, bits, u64::from(exponent).into());
        key.map(Self::from).or(Err(INVALID_RSA_KEY))
    }

    pub fn bits(&self) -> usize {
        self.public.n().bit_width() as usize
    }

    /// Returns the numbers in the order of RSAPrivateKey in RFC 8017.
    pub fn parts(&self) -> Outcome<Vec<Vec<u8>>> {
        let Some(private) = &self.private else {
            return Ok(vec![
                self.public.n_bytes().into(),
                self.public.e_bytes().into(),
            ]);
        };

        let der = private.to_pkcs1_der().or(Err(INVALID_KEY))?;
        let key = RsaPrivateKeyRef::from_der(der.as_bytes()).or(Err(INVALID_KEY))?;
        let numbers = [
            key.modulus,
            key.public_exponent,
            key.private_exponent,
            key.prime1,
            key.prime2,
            key.exponent1,
            key.exponent2,
            key.coefficient,
        ];
        Ok(numbers.map(|it| it.as_bytes().to_vec()).into())
    }

    /// Without a length, the salt of PSS is as long as possible.
    pub fn sign(
        &self,
        scheme: &str,
        hash: &str,
        salt_bytes: Option<usize>,
        digest: &[u8],
    ) -> Outcome<Vec<u8>> {
        let (key, random) = (self.private.as_ref().ok_or(WRONG_KIND)?, &mut HostRandom);
        let signature = if scheme == "pss" {
            let room = (self.bits() - 1)
                .div_ceil(8)
                .saturating_sub(digest.len() + 2);
            let salt_bytes = Some(salt_bytes.unwrap_or(room)).filter(|it| *it <= room);
            let salt_bytes = salt_bytes.ok_or(TOO_LARGE)?;
            with_hash!(hash, H => key.sign_with_rng(random, Pss::<H>::new_blinded_with_salt(salt_bytes), digest))
        } else {
            key.sign_with_rng(
                random,
                with_hash!(hash, H => Pkcs1v15Sign::new::<H>()),
                digest,
            )
        };
        signature.or(Err(TOO_LARGE))
    }

    /// Without a length, the salt of PSS can have any.
    pub fn verify(
        &self,
        scheme: &str,
        hash: &str,
        salt_len: Option<usize>,
        digest: &[u8],
        signature: &[u8],
    ) -> Outcome<bool> {
        let key = &self.public;
        let result = if scheme == "pss" {
            with_hash!(hash, H => key.verify(Pss::<H> { salt_len, ..Pss::new() }, digest, signature))
        } else {
            key.verify(
                with_hash!(hash, H => Pkcs1v15Sign::new::<H>()),
                digest,
                signature,
            )
        };
        Ok(result.is_ok() && signature.len() == key.size())
    }

    /// Uses OAEP, or without a hash the padding of PKCS #1 v1.5.
    pub fn encrypt(&self, hash: Option<&str>, label: &[u8], data: &[u8]) -> Outcome<Vec<u8>> {
        let (key, random) = (&self.public, &mut HostRandom);
        let result = match hash {
            Some(hash) => {
                with_hash!(hash, H => key.encrypt(random, Oaep::<H>::new_with_label(label), data))
            }
            None => key.encrypt(random, Pkcs1v15Encrypt, data),
        };
        result.or(Err(TOO_LARGE))
    }

    pub fn decrypt(&self, hash: &str, label: &[u8], data: &[u8]) -> Outcome<Vec<u8>> {
        let (key, random) = (self.private.as_ref().ok_or(WRONG_KIND)?, &mut HostRandom);
        with_hash!(hash, H => key.decrypt_blinded(random, Oaep::<H>::new_with_label(label), data))
            .or(Err(UNDECODABLE))
    }
}

impl From<PublicKey> for RsaKey {
    fn from(public: PublicKey) -> Self {
        let private = None;
        Self { public, private }
    }
}

impl From<PrivateKey> for RsaKey {
    fn from(private: PrivateKey) -> Self {
        Self {
            public: private.to_public_key(),
            private: Some(Box::new(private)),
        }
    }
}

impl TryRng for HostRandom {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        utils::next_word_via_fill(self)
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        utils::next_word_via_fill(self)
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        bytes.copy_from_slice(&random_bytes(bytes.len()));
        Ok(())
    }
}

impl TryCryptoRng for HostRandom {}

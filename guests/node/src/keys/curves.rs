//! Keys on elliptic curves: ECDSA and ECDH on those of NIST, Ed25519 and X25519.
use ecdsa::elliptic_curve::sec1::ToSec1Point;
use ecdsa::signature::hazmat::{PrehashSigner, PrehashVerifier};
use ed25519_dalek::{Signer, SigningKey, VerifyingKey};
use pkcs8::{AssociatedOid, ObjectIdentifier};
use subtle::ConstantTimeEq;
use x25519_dalek::{X25519_BASEPOINT_BYTES, x25519};

use super::{INVALID_KEY, Outcome, Refusal, WRONG_KIND};
use crate::process::random_bytes;

const UNKNOWN_CURVE: Refusal = Refusal(
    "ERR_CRYPTO_INVALID_CURVE",
    "Invalid EC curve name: a task has P-256, P-384, P-521, Ed25519 and X25519",
);
const INVALID_POINT: Refusal = Refusal(
    "ERR_CRYPTO_ECDH_INVALID_PUBLIC_KEY",
    "Public key is not valid for specified curve",
);

pub struct CurveKey {
    pub curve: &'static Curve,
    /// Uncompressed on the curves of NIST.
    pub point: Vec<u8>,
    pub secret: Option<Vec<u8>>,
}

/// Each function returns `None` for an invalid argument.
pub struct Curve {
    /// As in a JSON Web Key.
    pub name: &'static str,
    pub oid: ObjectIdentifier,
    pub bits: usize,
    point_of: fn(secret: &[u8]) -> Option<Vec<u8>>,
    checked: fn(point: &[u8]) -> Option<Vec<u8>>,
    signatures: Option<(Sign, Verify)>,
    agree: Option<Agree>,
}

type Sign = fn(secret: &[u8], scheme: &str, data: &[u8]) -> Option<Vec<u8>>;
type Verify = fn(point: &[u8], scheme: &str, data: &[u8], signature: &[u8]) -> Option<()>;
type Agree = fn(secret: &[u8], point: &[u8]) -> Option<Vec<u8>>;

macro_rules! nist {
    ($name:literal, $bits:literal, $library:ident::$curve:ident) => {{
        use $library::ecdsa::{Signature, SigningKey, VerifyingKey};
        use $library::{PublicKey, SecretKey};

        fn encoded(point: PublicKey) -> Option<Vec<u8>> {
            Some(point.to_sec1_point(false).as_bytes().to_vec())
        }
        Curve {
            name: $name,
            oid: $library::$curve::OID,
            bits: $bits,
            point_of: |secret| encoded(SecretKey::from_slice(secret).ok()?.public_key()),
            checked: |point| encoded(PublicKey::from_sec1_bytes(point).ok()?),
            signatures: Some((
                |secret, scheme, digest| {
                    let key = SigningKey::from_slice(secret).ok()?;
                    let signature: Signature = key.sign_prehash(digest).ok()?;
                    Some(match scheme {
                        "der" => signature.to_der().as_bytes().to_vec(),
                        _ => signature.to_vec(),
                    })
                },
                |point, scheme, digest, signature| {
                    let signature = match scheme {
                        "der" => Signature::from_der(signature),
                        _ => Signature::from_slice(signature),
                    };
                    let key = VerifyingKey::from_sec1_bytes(point).ok()?;
                    key.verify_prehash(digest, &signature.ok()?).ok()
                },
            )),
            agree: Some(|secret, point| {
                let point = PublicKey::from_sec1_bytes(point).ok()?;
                let shared = SecretKey::from_slice(secret).ok()?.diffie_hellman(&point);
                Some(shared.raw_secret_bytes().to_vec())
            }),
        }
    }};
}

static CURVES: [Curve; 5] = [
    nist!("P-256", 256, p256::NistP256),
    nist!("P-384", 384, p384::NistP384),
    nist!("P-521", 521, p521::NistP521),
    Curve {
        name: "Ed25519",
        oid: ObjectIdentifier::new_unwrap("1.3.101.112"),
        bits: 256,
        point_of: |secret| {
            let key = SigningKey::try_from(secret).ok()?;
            Some(key.verifying_key().to_bytes().to_vec())
        },
        checked: |point| (point.len() == 32).then(|| point.to_vec()),
        signatures: Some((
            |secret, _, message| {
                let key = SigningKey::try_from(secret).ok()?;
                Some(key.sign(message).to_bytes().to_vec())
            },
            |point, _, message, signature| {
                let key = VerifyingKey::try_from(point).ok()?;
                key.verify_strict(message, &signature.try_into().ok()?).ok()
            },
        )),
        agree: None,
    },
    Curve {
        name: "X25519",
        oid: ObjectIdentifier::new_unwrap("1.3.101.110"),
        bits: 256,
        point_of: |secret| Some(x25519(secret.try_into().ok()?, X25519_BASEPOINT_BYTES).to_vec()),
        checked: |point| (point.len() == 32).then(|| point.to_vec()),
        signatures: None,
        agree: Some(|secret, point| {
            // A point of a small order gives zeros, whatever the secret is.
            let shared = x25519(secret.try_into().ok()?, point.try_into().ok()?);
            bool::from(shared.ct_ne(&[0; 32])).then(|| shared.to_vec())
        }),
    },
];

impl Curve {
    pub fn named(name: &str) -> Outcome<&'static Self> {
        CURVES
            .iter()
            .find(|it| it.name == name)
            .ok_or(UNKNOWN_CURVE)
    }

    pub fn with_oid(oid: ObjectIdentifier) -> Outcome<&'static Self> {
        CURVES.iter().find(|it| it.oid == oid).ok_or(UNKNOWN_CURVE)
    }

    pub fn is_of_nist(&self) -> bool {
        self.name.starts_with("P-")
    }

    pub fn public_key(&'static self, point: &[u8]) -> Outcome<CurveKey> {
        Ok(CurveKey {
            curve: self,
            point: (self.checked)(point).ok_or(INVALID_POINT)?,
            secret: None,
        })
    }

    /// On the curves of NIST, the secret is a number, which may lack its leading zeros.
    pub fn private_key(&'static self, secret: &[u8]) -> Outcome<CurveKey> {
        let missing = self.bits.div_ceil(8).checked_sub(secret.len());
        let missing = missing.filter(|count| *count == 0 || self.is_of_nist());
        let secret = [&vec![0; missing.ok_or(INVALID_KEY)?], secret].concat();
        Ok(CurveKey {
            curve: self,
            point: (self.point_of)(&secret).ok_or(INVALID_KEY)?,
            secret: Some(secret),
        })
    }

    /// Draws numbers until one is below the order of the curve, which the first one nearly always is.
    pub fn generate(&'static self) -> CurveKey {
        loop {
            let mut secret = random_bytes(self.bits.div_ceil(8));
            secret[0] >>= secret.len() * 8 - self.bits;
            if let Ok(key) = self.private_key(&secret) {
                return key;
            }
        }
    }
}

impl CurveKey {
    pub fn sign(&self, scheme: &str, data: &[u8]) -> Outcome<Vec<u8>> {
        let (sign, _) = self.curve.signatures.ok_or(WRONG_KIND)?;
        sign(self.secret.as_ref().ok_or(WRONG_KIND)?, scheme, data).ok_or(INVALID_KEY)
    }

    pub fn verify(&self, scheme: &str, data: &[u8], signature: &[u8]) -> Outcome<bool> {
        let (_, verify) = self.curve.signatures.ok_or(WRONG_KIND)?;
        Ok(verify(&self.point, scheme, data, signature).is_some())
    }

    pub fn agree(&self, point: &[u8]) -> Outcome<Vec<u8>> {
        let agree = self.curve.agree.ok_or(WRONG_KIND)?;
        agree(self.secret.as_ref().ok_or(WRONG_KIND)?, point).ok_or(INVALID_POINT)
    }
}

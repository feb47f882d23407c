//! Keys in DER: PKCS #8 (RFC 5958), SPKI and certificates (RFC 5280), PKCS #1 (RFC 8017) and SEC 1 (RFC 5915).
use pkcs8::der::asn1::{AnyRef, BitStringRef, OctetStringRef};
use pkcs8::der::{self, Decode, Encode, Reader, SliceReader, Tagged};
use pkcs8::pkcs5::pbes2::Parameters;
use pkcs8::{
    AlgorithmIdentifierRef, EncryptedPrivateKeyInfoRef, ObjectIdentifier, PrivateKeyInfoRef,
    SubjectPublicKeyInfoRef,
};
use rsa::pkcs1::{self, EncodeRsaPrivateKey, EncodeRsaPublicKey};
use sec1::{EcParameters, EcPrivateKey};

use super::curves::{Curve, CurveKey};
use super::rsa::{INVALID_RSA_KEY, RsaKey};
use super::{INVALID_KEY, Key, Outcome, Refusal};
use crate::process::random_bytes;

const ON_NAMED_CURVE: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.10045.2.1");
/// The default of OpenSSL, which Node.js uses.
const PASSPHRASE_ROUNDS: u32 = 2048;

const UNKNOWN_ALGORITHM: Refusal = Refusal(
    "ERR_OSSL_UNSUPPORTED",
    "unsupported key: a task has the types rsa, ec, ed25519 and x25519",
);
const WRONG_FORMAT: Refusal = Refusal(
    "ERR_CRYPTO_INCOMPATIBLE_KEY_OPTIONS",
    "The selected key encoding cannot be used for this key",
);
const NO_PASSPHRASE: Refusal = Refusal(
    "ERR_MISSING_PASSPHRASE",
    "Passphrase required for encrypted key",
);
const WRONG_PASSPHRASE: Refusal = Refusal(
    "ERR_OSSL_BAD_DECRYPT",
    "bad decrypt: the passphrase is wrong, or the key needs more than AES and SHA-2",
);

pub fn read(format: &str, bytes: &[u8], passphrase: Option<&[u8]>) -> Outcome<Key> {
    match format {
        "pkcs8" => match EncryptedPrivateKeyInfoRef::from_der(bytes) {
            Ok(encrypted) => {
                let clear = encrypted.decrypt(passphrase.ok_or(NO_PASSPHRASE)?);
                read_pkcs8(clear.or(Err(WRONG_PASSPHRASE))?.as_bytes())
            }
            Err(_) => read_pkcs8(bytes),
        },
        "spki" => read_spki(bytes),
        "certificate" => read_spki(key_of_certificate(bytes)?),
        "pkcs1" => read_pkcs1_private(bytes).or_else(|_| read_pkcs1_public(bytes)),
        "sec1" => read_sec1(bytes, None),
        _ => Err(WRONG_FORMAT),
    }
}

pub fn write(key: &Key, format: &str, passphrase: Option<&[u8]>) -> Outcome<Vec<u8>> {
    match (format, key) {
        ("pkcs8", _) => write_pkcs8(key, passphrase),
        ("spki", _) => {
            let bytes = match key {
                Key::Rsa(key) => key.public.to_pkcs1_der().or(Err(INVALID_KEY))?.into_vec(),
                Key::Curve(key) => key.point.clone(),
            };
            let info = SubjectPublicKeyInfoRef {
                algorithm: algorithm_of(key),
                subject_public_key: BitStringRef::from_bytes(&bytes)?,
            };
            Ok(info.to_der()?)
        }
        ("pkcs1", Key::Rsa(key)) => match &key.private {
            Some(private) => private.to_pkcs1_der().map(|it| it.as_bytes().to_vec()),
            None => key.public.to_pkcs1_der().map(|it| it.into_vec()),
        }
        .or(Err(INVALID_KEY)),
        ("sec1", Key::Curve(key)) if key.curve.is_of_nist() => {
            write_sec1(key, Some(EcParameters::NamedCurve(key.curve.oid)))
        }
        _ => Err(WRONG_FORMAT),
    }
}

fn read_pkcs8(bytes: &[u8]) -> Outcome<Key> {
    let info = PrivateKeyInfoRef::from_der(bytes)?;
    let inner = info.private_key.as_bytes();
    match curve_of(&info.algorithm)? {
        None => read_pkcs1_private(inner),
        Some(curve) if curve.is_of_nist() => read_sec1(inner, Some(curve)),
        Some(curve) => {
            let secret = <&OctetStringRef>::from_der(inner)?;
            curve.private_key(secret.as_bytes()).map(Key::Curve)
        }
    }
}

fn read_spki(bytes: &[u8]) -> Outcome<Key> {
    let info = SubjectPublicKeyInfoRef::from_der(bytes)?;
    let inner = info.subject_public_key.as_bytes().ok_or(INVALID_KEY)?;
    match curve_of(&info.algorithm)? {
        None => read_pkcs1_public(inner),
        Some(curve) => curve.public_key(inner).map(Key::Curve),
    }
}

fn read_pkcs1_private(bytes: &[u8]) -> Outcome<Key> {
    let key = pkcs1::RsaPrivateKeyRef::from_der(bytes).or(Err(INVALID_RSA_KEY))?;
    let (n, e, d) = (key.modulus, key.public_exponent, key.private_exponent);
    RsaKey::from_parts(&[n, e, d, key.prime1, key.prime2].map(|it| it.as_bytes())).map(Key::Rsa)
}

fn read_pkcs1_public(bytes: &[u8]) -> Outcome<Key> {
    let key = pkcs1::RsaPublicKeyRef::from_der(bytes).or(Err(INVALID_RSA_KEY))?;
    RsaKey::from_parts(&[key.modulus.as_bytes(), key.public_exponent.as_bytes()]).map(Key::Rsa)
}

fn read_sec1(bytes: &[u8], curve: Option<&'static Curve>) -> Outcome<Key> {
    let key = EcPrivateKey::from_der(bytes)?;
    let curve = match (curve, key.parameters.and_then(EcParameters::named_curve)) {
        (Some(curve), _) => curve,
        (None, oid) => Curve::with_oid(oid.ok_or(INVALID_KEY)?)?,
    };
    curve.private_key(key.private_key).map(Key::Curve)
}

/// The key follows an optional version, the serial number, the algorithm, the issuer, the validity and the subject.
fn key_of_certificate(bytes: &[u8]) -> der::Result<&[u8]> {
    let signed: AnyRef<'_> = SliceReader::new(AnyRef::from_der(bytes)?.value())?.decode()?;
    let mut fields = SliceReader::new(signed.value())?;
    let has_version = fields.decode::<AnyRef<'_>>()?.tag().is_context_specific();
    for _ in 0..4 + usize::from(has_version) {
        fields.tlv_bytes()?;
    }
    fields.tlv_bytes()
}

fn write_pkcs8(key: &Key, passphrase: Option<&[u8]>) -> Outcome<Vec<u8>> {
    let inner = match key {
        Key::Rsa(rsa) if rsa.private.is_some() => write(key, "pkcs1", None)?,
        Key::Rsa(_) => return Err(WRONG_FORMAT),
        Key::Curve(key) if key.curve.is_of_nist() => write_sec1(key, None)?,
        Key::Curve(key) => {
            OctetStringRef::new(key.secret.as_ref().ok_or(WRONG_FORMAT)?)?.to_der()?
        }
    };
    let info = PrivateKeyInfoRef::new(algorithm_of(key), OctetStringRef::new(&inner)?);
    let Some(passphrase) = passphrase else {
        return Ok(info.to_der()?);
    };

    let (salt, iv) = (
        random_bytes(16),
        random_bytes(16).try_into().or(Err(INVALID_KEY))?,
    );
    let parameters = Parameters::generate_pbkdf2_sha256_aes256cbc(PASSPHRASE_ROUNDS, &salt, iv);
    let encrypted = info.encrypt_with_params(parameters.or(Err(INVALID_KEY))?, passphrase);
    Ok(encrypted.or(Err(INVALID_KEY))?.as_bytes().to_vec())
}

fn write_sec1(key: &CurveKey, parameters: Option<EcParameters>) -> Outcome<Vec<u8>> {
    let key = EcPrivateKey {
        private_key: key.secret.as_ref().ok_or(WRONG_FORMAT)?,
        parameters,
        public_key: Some(&key.point),
    };
    Ok(key.to_der()?)
}

/// Returns `None` for RSA.
fn curve_of(algorithm: &AlgorithmIdentifierRef<'_>) -> Outcome<Option<&'static Curve>> {
    if algorithm.oid == pkcs1::ALGORITHM_OID {
        return Ok(None);
    }
    if algorithm.oid != ON_NAMED_CURVE {
        return Curve::with_oid(algorithm.oid)
            .map(Some)
            .or(Err(UNKNOWN_ALGORITHM));
    }
    Curve::with_oid(algorithm.parameters_oid().or(Err(INVALID_KEY))?).map(Some)
}

fn algorithm_of(key: &Key) -> AlgorithmIdentifierRef<'static> {
    let (oid, parameters) = match key {
        Key::Rsa(_) => return pkcs1::ALGORITHM_ID,
        Key::Curve(CurveKey { curve, .. }) if curve.is_of_nist() => {
            (ON_NAMED_CURVE, Some(AnyRef::from(&curve.oid)))
        }
        Key::Curve(key) => (key.curve.oid, None),
    };
    AlgorithmIdentifierRef { oid, parameters }
}

impl From<der::Error> for Refusal {
    fn from(_: der::Error) -> Self {
        INVALID_KEY
    }
}

//! Public and private keys, as objects with functions. `keys.d.ts` describes them.
//!
//! All arithmetic on a private key is that of RustCrypto and dalek, which runs in constant time. So does the Base64 here.
mod curves;
mod formats;
mod rsa;

use std::rc::Rc;

use base64ct::{Base64UrlUnpadded, Encoding};
use rquickjs::{Ctx, Object, Result};

use self::curves::{Curve, CurveKey};
use self::rsa::RsaKey;
use crate::values::{Bytes, Functions, Owned, method, throw};

enum Key {
    Rsa(RsaKey),
    Curve(CurveKey),
}

/// The code and the message of an error.
#[derive(Clone, Copy)]
struct Refusal(&'static str, &'static str);

type Outcome<T> = std::result::Result<T, Refusal>;

const INVALID_KEY: Refusal = Refusal("ERR_OSSL_UNSUPPORTED", "invalid or unsupported key");
const WRONG_KIND: Refusal = Refusal(
    "ERR_OSSL_EVP_OPERATION_NOT_SUPPORTED_FOR_THIS_KEYTYPE",
    "operation not supported for this keytype",
);

pub fn add<'js>(f: &Functions<'js>) -> Result<()> {
    f.add(
        "readKey",
        |ctx: Ctx<'js>, format: String, der: Bytes<'js>, passphrase: Option<Bytes<'js>>| {
            let passphrase = passphrase.as_ref().map(Bytes::get);
            object(&ctx, formats::read(&format, der.get(), passphrase))
        },
    )?;
    f.add("rsaKey", |ctx: Ctx<'js>, parts: Vec<Bytes<'js>>| {
        let parts = Vec::from_iter(parts.iter().map(Bytes::get));
        object(&ctx, RsaKey::from_parts(&parts).map(Key::Rsa))
    })?;
    f.add(
        "curveKey",
        |ctx: Ctx<'js>, name: String, bytes: Bytes<'js>, is_private: bool| {
            let key = Curve::named(&name).and_then(|curve| match is_private {
                true => curve.private_key(bytes.get()),
                false => curve.public_key(bytes.get()),
            });
            object(&ctx, key.map(Key::Curve))
        },
    )?;
    f.add(
        "generateRsa",
        |ctx: Ctx<'js>, bits: usize, exponent: u32| {
            object(&ctx, RsaKey::generate(bits, exponent).map(Key::Rsa))
        },
    )?;
    f.add("generateOnCurve", |ctx: Ctx<'js>, name: String| {
        object(
            &ctx,
            Curve::named(&name).map(Curve::generate).map(Key::Curve),
        )
    })?;

    f.add(
        "encodeSecret",
        |bytes: Bytes<'js>, is_url: bool| match is_url {
            true => Base64UrlUnpadded::encode_string(bytes.get()),
            false => base64ct::Base64::encode_string(bytes.get()),
        },
    )?;
    f.add("decodeSecret", |text: String, is_url: bool| {
        let text = text.trim_end_matches('=');
        let bytes = match is_url {
            true => Base64UrlUnpadded::decode_vec(text),
            false => base64ct::Base64Unpadded::decode_vec(text),
        };
        bytes.ok().map(Owned)
    })
}

fn object<'js>(ctx: &Ctx<'js>, key: Outcome<Key>) -> Result<Object<'js>> {
    let it = Rc::new(key.map_err(|refusal| refusal.throw(ctx))?);
    let (kind, bits, is_private) = match &*it {
        Key::Rsa(key) => ("rsa", key.bits(), key.private.is_some()),
        Key::Curve(key) => (key.curve.name, key.curve.bits, key.secret.is_some()),
    };

    let object = Functions(Object::new(ctx.clone())?);
    object.0.set("kind", kind)?;
    object.0.set("bits", bits)?;
    object.0.set("isPrivate", is_private)?;
    method!(object, "toPublic", it.to_public());
    method!(object, "parts", it.parts());
    method!(object, "write", it.write(format: String, passphrase: Option<Bytes<'js>>));
    method!(object, "sign", it.sign(scheme: String, hash: String, salt_bytes: Option<usize>, data: Bytes<'js>));
    method!(object, "verify", it.verify(scheme: String, hash: String, salt_bytes: Option<usize>, data: Bytes<'js>, signature: Bytes<'js>));
    method!(object, "encrypt", it.encrypt(hash: Option<String>, label: Bytes<'js>, data: Bytes<'js>));
    method!(object, "decrypt", it.decrypt(hash: String, label: Bytes<'js>, data: Bytes<'js>));
    method!(object, "agree", it.agree(point: Bytes<'js>));
    Ok(object.0)
}

impl Key {
    fn to_public<'js>(&self, ctx: &Ctx<'js>) -> Result<Object<'js>> {
        let key = match self {
            Self::Rsa(key) => Ok(Self::Rsa(key.public.clone().into())),
            Self::Curve(key) => key.curve.public_key(&key.point).map(Self::Curve),
        };
        object(ctx, key)
    }

    fn parts(&self, ctx: &Ctx<'_>) -> Result<Vec<Owned>> {
        let parts = match self {
            Self::Rsa(key) => key.parts().map_err(|refusal| refusal.throw(ctx))?,
            Self::Curve(key) => [&key.point]
                .into_iter()
                .chain(&key.secret)
                .cloned()
                .collect(),
        };
        Ok(parts.into_iter().map(Owned).collect())
    }

    fn write(&self, ctx: &Ctx<'_>, format: String, passphrase: Option<Bytes<'_>>) -> Result<Owned> {
        let passphrase = passphrase.as_ref().map(Bytes::get);
        owned(ctx, formats::write(self, &format, passphrase))
    }

    fn sign(
        &self,
        ctx: &Ctx<'_>,
        scheme: String,
        hash: String,
        salt_bytes: Option<usize>,
        data: Bytes<'_>,
    ) -> Result<Owned> {
        let signature = match self {
            Self::Rsa(key) => key.sign(&scheme, &hash, salt_bytes, data.get()),
            Self::Curve(key) => key.sign(&scheme, data.get()),
        };
        owned(ctx, signature)
    }

    fn verify(
        &self,
        ctx: &Ctx<'_>,
        scheme: String,
        hash: String,
        salt_bytes: Option<usize>,
        data: Bytes<'_>,
        signature: Bytes<'_>,
    ) -> Result<bool> {
        let is_valid = match self {
            Self::Rsa(key) => key.verify(&scheme, &hash, salt_bytes, data.get(), signature.get()),
            Self::Curve(key) => key.verify(&scheme, data.get(), signature.get()),
        };
        is_valid.map_err(|refusal| refusal.throw(ctx))
    }

    fn encrypt(
        &self,
        ctx: &Ctx<'_>,
        hash: Option<String>,
        label: Bytes<'_>,
        data: Bytes<'_>,
    ) -> Result<Owned> {
        match self {
            Self::Rsa(key) => owned(ctx, key.encrypt(hash.as_deref(), label.get(), data.get())),
            Self::Curve(_) => Err(WRONG_KIND.throw(ctx)),
        }
    }

    fn decrypt(
        &self,
        ctx: &Ctx<'_>,
        hash: String,
        label: Bytes<'_>,
        data: Bytes<'_>,
    ) -> Result<Owned> {
        match self {
            Self::Rsa(key) => owned(ctx, key.decrypt(&hash, label.get(), data.get())),
            Self::Curve(_) => Err(WRONG_KIND.throw(ctx)),
        }
    }

    fn agree(&self, ctx: &Ctx<'_>, point: Bytes<'_>) -> Result<Owned> {
        match self {
            Self::Rsa(_) => Err(WRONG_KIND.throw(ctx)),
            Self::Curve(key) => owned(ctx, key.agree(point.get())),
        }
    }
}

impl Refusal {
    fn throw(self, ctx: &Ctx<'_>) -> rquickjs::Error {
        throw(ctx, self.0, self.1)
    }
}

fn owned(ctx: &Ctx<'_>, bytes: Outcome<Vec<u8>>) -> Result<Owned> {
    bytes.map(Owned).map_err(|refusal| refusal.throw(ctx))
}

//! Hashes, and the functions that derive keys from passwords.
use std::cell::RefCell;

use hmac::{EagerHash, Hmac, KeyInit, Mac};
use rquickjs::function::Opt;
use rquickjs::{Ctx, Function, Result};
use sha2::Digest;
use subtle::ConstantTimeEq;

use crate::values::{Bytes, Functions, Owned, throw};

/// Calls a generic function with the hash that has this name.
macro_rules! with_hash {
    ($ctx:expr, $name:expr, $function:ident($($argument:expr),*)) => {
        match $name.as_str() {
            "md5" => $function::<md5::Md5>($($argument),*),
            "sha1" => $function::<sha1::Sha1>($($argument),*),
            "sha224" => $function::<sha2::Sha224>($($argument),*),
            "sha256" => $function::<sha2::Sha256>($($argument),*),
            "sha384" => $function::<sha2::Sha384>($($argument),*),
            "sha512" => $function::<sha2::Sha512>($($argument),*),
            name => return Err(throw(&$ctx, "ERR_CRYPTO_INVALID_DIGEST", &format!("Invalid digest: {name}"))),
        }
    };
}

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("hash", any_hash)?;
    functions.add("hmac", any_hmac)?;
    functions.add("pbkdf2", pbkdf2)?;
    functions.add("scrypt", scrypt)?;
    functions.add("bcrypt", bcrypt)?;
    functions.add("argon2", argon2)?;
    functions.add("areEqual", |a: Bytes<'_>, b: Bytes<'_>| {
        bool::from(a.get().ct_eq(b.get()))
    })
}

fn any_hash(ctx: Ctx<'_>, name: String) -> Result<Function<'_>> {
    with_hash!(ctx, name, hash(ctx))
}

fn any_hmac<'js>(ctx: Ctx<'js>, name: String, key: Bytes<'js>) -> Result<Function<'js>> {
    with_hash!(ctx, name, hmac(ctx, key.get()))
}

fn hash<D: Digest + Clone + 'static>(ctx: Ctx<'_>) -> Result<Function<'_>> {
    hasher(
        ctx,
        D::new(),
        |state, bytes| state.update(bytes),
        |state| state.finalize().to_vec(),
    )
}

fn hmac<'js, D: EagerHash + 'static>(ctx: Ctx<'js>, key: &[u8]) -> Result<Function<'js>> {
    let state = Hmac::<D>::new_from_slice(key).expect("HMAC takes a key of any length");
    hasher(ctx, state, Mac::update, |state| {
        state.finalize().into_bytes().to_vec()
    })
}

/// The function adds its argument, or returns the digest so far if it has none.
fn hasher<T: Clone + 'static>(
    ctx: Ctx<'_>,
    state: T,
    update: fn(&mut T, &[u8]),
    finish: fn(T) -> Vec<u8>,
) -> Result<Function<'_>> {
    let state = RefCell::new(state);
    Function::new(ctx, move |bytes: Opt<Bytes<'_>>| match bytes.0 {
        Some(bytes) => {
            update(&mut state.borrow_mut(), bytes.get());
            None
        }
        None => Some(Owned(finish(state.borrow().clone()))),
    })
}

fn pbkdf2(
    ctx: Ctx<'_>,
    name: String,
    password: Bytes<'_>,
    salt: Bytes<'_>,
    rounds: u32,
    length: usize,
) -> Result<Owned> {
    use pbkdf2::pbkdf2_hmac;

    let mut key = vec![0; length];
    with_hash!(
        ctx,
        name,
        pbkdf2_hmac(password.get(), salt.get(), rounds, &mut key)
    );
    Ok(Owned(key))
}

/// The costs are the logarithm of N, then r and p.
fn scrypt(
    password: Bytes<'_>,
    salt: Bytes<'_>,
    log_n: u8,
    r: u32,
    p: u32,
    length: usize,
) -> Option<Owned> {
    let (mut key, costs) = (vec![0; length], scrypt::Params::new(log_n, r, p).ok()?);
    scrypt::scrypt(password.get(), salt.get(), &costs, &mut key).ok()?;
    Some(Owned(key))
}

fn bcrypt(password: Bytes<'_>, salt: Bytes<'_>, cost: u32) -> Option<String> {
    let parts = bcrypt::hash_with_salt(password.get(), cost, salt.get().try_into().ok()?).ok()?;
    Some(parts.format_for_version(bcrypt::Version::TwoB))
}

/// The settings are the variant, the version, the memory, the passes, the lanes and the length.
fn argon2(
    password: Bytes<'_>,
    salt: Bytes<'_>,
    secret: Bytes<'_>,
    data: Bytes<'_>,
    settings: Vec<u32>,
) -> Option<Owned> {
    use argon2::{Algorithm, Argon2, AssociatedData, ParamsBuilder};

    let [variant, version, memory, passes, lanes, length] = settings.try_into().ok()?;
    let algorithm =
        *[Algorithm::Argon2d, Algorithm::Argon2i, Algorithm::Argon2id].get(variant as usize)?;
    let mut costs = ParamsBuilder::new();
    costs
        .m_cost(memory)
        .t_cost(passes)
        .p_cost(lanes)
        .output_len(length as usize);
    costs.data(AssociatedData::new(data.get()).ok()?);

    let hasher = Argon2::new_with_secret(
        secret.get(),
        algorithm,
        version.try_into().ok()?,
        costs.build().ok()?,
    );
    let mut key = vec![0; length as usize];
    hasher
        .ok()?
        .hash_password_into(password.get(), salt.get(), &mut key)
        .ok()?;
    Some(Owned(key))
}

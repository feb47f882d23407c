//! The modes of AES, as functions that keep their state between calls. The scripts add padding and check lengths.
use std::cell::RefCell;

use aes::cipher::consts::U16;
use aes::cipher::{
    Array, BlockCipherDecrypt, BlockCipherEncrypt, BlockModeDecrypt, BlockModeEncrypt, InnerIvInit,
    KeyInit, StreamCipher,
};
use ctr::{Ctr32BE, Ctr128BE, CtrCore};
use ghash::GHash;
use ghash::universal_hash::UniversalHash;
use rquickjs::{Ctx, Function, Result};

use crate::values::{Bytes, Functions, Owned};

type Transform = Box<dyn FnMut(&mut [u8])>;

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("aes", aes)?;
    functions.add("ghash", |key: Bytes<'_>, parts: Vec<Bytes<'_>>| {
        let mut hash = GHash::new_from_slice(key.get()).ok()?;
        parts.iter().for_each(|part| hash.update_padded(part.get()));
        Some(Owned(hash.finalize().to_vec()))
    })
}

fn aes<'js>(
    ctx: Ctx<'js>,
    mode: String,
    key: Bytes<'js>,
    iv: Bytes<'js>,
) -> Result<Option<Function<'js>>> {
    let transform = match key.get().len() {
        16 => in_mode::<aes::Aes128>(&mode, key.get(), iv.get()),
        24 => in_mode::<aes::Aes192>(&mode, key.get(), iv.get()),
        _ => in_mode::<aes::Aes256>(&mode, key.get(), iv.get()),
    };

    let function = transform.map(RefCell::new).map(|transform| {
        Function::new(ctx, move |bytes: Bytes<'_>| {
            let mut bytes = bytes.get().to_vec();
            transform.borrow_mut()(&mut bytes);
            Owned(bytes)
        })
    });
    function.transpose()
}

fn in_mode<C>(mode: &str, key: &[u8], iv: &[u8]) -> Option<Transform>
where
    C: BlockCipherEncrypt<BlockSize = U16> + BlockCipherDecrypt + KeyInit + 'static,
{
    let (cipher, iv) = (C::new_from_slice(key).ok()?, &Array::try_from(iv).ok()?);
    Some(match mode {
        "cbc-encrypt" => {
            let mut state = cbc::Encryptor::inner_iv_init(cipher, iv);
            Box::new(move |bytes| state.encrypt_blocks(Array::slice_as_chunks_mut(bytes).0))
        }
        "cbc-decrypt" => {
            let mut state = cbc::Decryptor::inner_iv_init(cipher, iv);
            Box::new(move |bytes| state.decrypt_blocks(Array::slice_as_chunks_mut(bytes).0))
        }
        "ctr" => {
            let mut state = Ctr128BE::from_core(CtrCore::inner_iv_init(cipher, iv));
            Box::new(move |bytes| state.apply_keystream(bytes))
        }
        // GCM counts only in the last 32 bits.
        "ctr32" => {
            let mut state = Ctr32BE::from_core(CtrCore::inner_iv_init(cipher, iv));
            Box::new(move |bytes| state.apply_keystream(bytes))
        }
        _ => return None,
    })
}

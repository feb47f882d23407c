//! Converts between strings and bytes.
use rquickjs::{Ctx, Result, String as Text};

use crate::values::{Bytes, Functions, Owned};

const REPLACEMENT: [u8; 3] = [0xef, 0xbf, 0xbd];

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("encodeUtf8", |text: Text<'_>| encode(&text, append_utf8))?;
    functions.add("encodeLatin1", |text: Text<'_>| {
        encode(&text, append_latin1)
    })?;
    functions.add("utf8Length", |text: Text<'_>| {
        text.to_cstring().map(|it| it.len())
    })?;
    functions.add("decodeUtf8", decode_utf8)?;
    functions.add("decodeLatin1", decode_latin1)?;
    functions.add("isUtf8", |bytes: Bytes<'_>| {
        str::from_utf8(bytes.get()).is_ok()
    })?;
    functions.add("compare", |a: Bytes<'_>, b: Bytes<'_>| {
        a.get().cmp(b.get()) as i32
    })?;
    functions.add("find", |bytes: Bytes<'_>, wanted: Bytes<'_>| {
        let (bytes, wanted) = (bytes.get(), wanted.get());
        let starts = 0..(bytes.len() + 1).saturating_sub(wanted.len());
        starts
            .into_iter()
            .find(|start| bytes[*start..].starts_with(wanted))
    })
}

/// The engine encodes half of a surrogate pair as if it were a character. Node.js replaces it.
pub fn append_utf8(text: &Text<'_>, bytes: &mut Vec<u8>) -> Result<()> {
    let start = bytes.len();
    bytes.extend_from_slice(text.clone().to_cstring()?.as_bytes());
    if !bytes[start..].contains(&0xed) {
        return Ok(());
    }

    for index in start..bytes.len() {
        if let [0xed, 0xa0..=0xbf, _, ..] = bytes[index..] {
            bytes[index..index + 3].copy_from_slice(&REPLACEMENT);
        }
    }
    Ok(())
}

/// Takes the low byte of each UTF-16 unit.
pub fn append_latin1(text: &Text<'_>, bytes: &mut Vec<u8>) -> Result<()> {
    let encoded = text.clone().to_cstring()?;
    let mut rest = encoded.as_bytes();
    if rest.is_ascii() {
        bytes.extend_from_slice(rest);
        return Ok(());
    }

    let low = |before: &u8, last: &u8| before << 6 | last & 0x3f;
    loop {
        rest = match rest {
            [first @ 0..0x80, rest @ ..] => {
                bytes.push(*first);
                rest
            }
            [before @ 0..0xe0, last, rest @ ..] | [0..0xf0, before, last, rest @ ..] => {
                bytes.push(low(before, last));
                rest
            }
            [_, second, before, last, rest @ ..] => {
                let leading = (second << 2 | (before >> 4) & 3).wrapping_sub(0x40);
                bytes.extend([leading, low(before, last)]);
                rest
            }
            _ => return Ok(()),
        };
    }
}

pub fn latin1<'js>(ctx: &Ctx<'js>, bytes: &[u8]) -> Result<Text<'js>> {
    match str::from_utf8(bytes) {
        Ok(text) if text.is_ascii() => Text::from_str(ctx.clone(), text),
        _ => Text::from_str(
            ctx.clone(),
            &String::from_iter(bytes.iter().copied().map(char::from)),
        ),
    }
}

fn encode(text: &Text<'_>, append: fn(&Text<'_>, &mut Vec<u8>) -> Result<()>) -> Result<Owned> {
    let mut bytes = Vec::new();
    append(text, &mut bytes).map(|()| Owned(bytes))
}

fn decode_utf8<'js>(ctx: Ctx<'js>, bytes: Bytes<'js>) -> Result<Text<'js>> {
    Text::from_str(ctx, &String::from_utf8_lossy(bytes.get()))
}

fn decode_latin1<'js>(ctx: Ctx<'js>, bytes: Bytes<'js>) -> Result<Text<'js>> {
    latin1(&ctx, bytes.get())
}

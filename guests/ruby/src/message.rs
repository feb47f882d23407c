//! A message is a list of byte strings: their number, then their lengths, then their bytes. Numbers have 32 bits, in
//! little-endian order. Pure.

pub fn encode(fields: &[&[u8]], out: &mut Vec<u8>) {
    let lengths = fields.iter().map(|field| field.len());
    for number in [fields.len()].into_iter().chain(lengths) {
        out.extend((number as u32).to_le_bytes());
    }
    for field in fields {
        out.extend_from_slice(field);
    }
}

/// Takes the first message from `bytes`.
pub fn decode<'a>(bytes: &mut &'a [u8]) -> Option<Vec<&'a [u8]>> {
    let count = number(bytes)?;
    let mut lengths = bytes.split_off(..count.checked_mul(4)?)?;
    (0..count)
        .map(|_| bytes.split_off(..number(&mut lengths)?))
        .collect()
}

fn number(bytes: &mut &[u8]) -> Option<usize> {
    let digits = bytes.split_off(..4)?.try_into().ok()?;
    Some(u32::from_le_bytes(digits) as usize)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_follow_each_other() {
        let (first, mut bytes): (&[&[u8]], _) = (&[b"write", b"", b"\0\xff"], Vec::new());
        encode(first, &mut bytes);
        encode(&[], &mut bytes);

        let mut rest = &bytes[..];
        assert_eq!(decode(&mut rest).as_deref(), Some(first));
        assert_eq!(decode(&mut rest), Some(Vec::new()));
        assert_eq!(decode(&mut rest), None);
        assert_eq!(decode(&mut &bytes[..20]), None);
    }
}

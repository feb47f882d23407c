//! Frames on a stream: their length, a version byte, and MessagePack with field names. A frame has
//! at most [`FRAME_BYTES_MAX`] bytes.
//!
//! All messages between nodes are frames. Bulk data is sent without frames: the data of overlay
//! connections, components, and the content of secrets and configs. The decoder ignores unknown
//! fields, so newer peers can add some. The version byte changes only if the encoding changes.
use std::io;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::limits::{FRAME_BYTES_MAX, FRAME_RESERVED_BYTES_MAX};

/// The version byte before every encoded value, in frames and on disk.
pub const ENCODING_VERSION: u8 = 1;
const HEADER_BYTES: usize = 4;

/// Writes a frame. This does not flush the stream.
pub async fn write<T: Serialize + ?Sized>(
    stream: &mut (impl AsyncWrite + Unpin + ?Sized),
    value: &T,
) -> io::Result<()> {
    stream.write_all(&to_bytes(value)?).await
}

/// Like [`write()`], but measures the value first. That is faster for a few long strings of bytes, which a growing
/// buffer would copy again.
pub async fn write_measured<T: Serialize + ?Sized>(
    stream: &mut (impl AsyncWrite + Unpin + ?Sized),
    value: &T,
) -> io::Result<()> {
    let frame = to_frame(value, encoded_bytes(value)?)?;
    stream.write_all(&frame).await
}

/// Reads a frame. Returns `None` if the peer ended the stream after the last frame.
pub async fn read<T: DeserializeOwned>(
    stream: &mut (impl AsyncRead + Unpin + ?Sized),
) -> io::Result<Option<T>> {
    read_at_most(stream, FRAME_BYTES_MAX).await
}

/// Reads a frame of at most `bytes_max` bytes. The limit is small for peers without a certificate.
pub async fn read_at_most<T: DeserializeOwned>(
    stream: &mut (impl AsyncRead + Unpin + ?Sized),
    bytes_max: usize,
) -> io::Result<Option<T>> {
    let Some(length) = read_length(stream, bytes_max).await? else {
        return Ok(None);
    };

    let mut record = Vec::with_capacity(length.min(FRAME_RESERVED_BYTES_MAX));
    let got = stream.take(length as u64).read_to_end(&mut record).await?;
    if got < length {
        return Err(io::Error::new(
            io::ErrorKind::UnexpectedEof,
            "stream ended inside a frame",
        ));
    }
    decode(&record).map(Some)
}

/// Takes the first frame from `bytes`. Returns `None` if there are no bytes left.
pub fn take<T: DeserializeOwned>(bytes: &mut &[u8]) -> io::Result<Option<T>> {
    if bytes.is_empty() {
        return Ok(None);
    }
    let incomplete = || io::Error::new(io::ErrorKind::UnexpectedEof, "a frame is incomplete");
    let (length, rest) = bytes.split_first_chunk().ok_or_else(incomplete)?;
    let length = u32::from_le_bytes(*length) as usize;
    let (record, rest) = rest.split_at_checked(length).ok_or_else(incomplete)?;
    *bytes = rest;
    decode(record).map(Some)
}

/// Reads a frame. Fails if the stream has ended.
pub async fn expect<T: DeserializeOwned>(
    stream: &mut (impl AsyncRead + Unpin + ?Sized),
) -> io::Result<T> {
    read(stream).await?.ok_or_else(|| {
        io::Error::new(
            io::ErrorKind::UnexpectedEof,
            "peer ended the stream without an answer",
        )
    })
}

/// Writes a frame and reads the answer.
pub async fn ask<T: DeserializeOwned>(
    stream: &mut (impl AsyncRead + AsyncWrite + Unpin + ?Sized),
    value: &(impl Serialize + ?Sized),
) -> io::Result<T> {
    write(stream, value).await?;
    expect(stream).await
}

/// Encodes a value with its version byte, as it is stored and sent.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> io::Result<Vec<u8>> {
    let mut record = vec![ENCODING_VERSION];
    encode_into(&mut record, value)?;
    Ok(record)
}

/// Returns the size of the encoded value without the version byte.
pub fn encoded_bytes<T: Serialize + ?Sized>(value: &T) -> io::Result<usize> {
    struct Counter(usize);

    impl io::Write for Counter {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0 += bytes.len();
            Ok(bytes.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    let mut counter = Counter(0);
    let mut serializer = rmp_serde::Serializer::new(&mut counter).with_struct_map();
    value.serialize(&mut serializer).map_err(invalid)?;
    Ok(counter.0)
}

/// Decodes what [`encode`] returned.
pub fn decode<T: DeserializeOwned>(record: &[u8]) -> io::Result<T> {
    match record.split_first() {
        Some((&ENCODING_VERSION, value)) => rmp_serde::from_slice(value).map_err(invalid),
        Some((version, _)) => Err(invalid(format!(
            "unsupported encoding version {version}: this node supports version {ENCODING_VERSION}"
        ))),
        None => Err(invalid("empty record")),
    }
}

/// Encodes a complete frame.
pub fn to_bytes<T: Serialize + ?Sized>(value: &T) -> io::Result<Vec<u8>> {
    to_frame(value, 0)
}

fn to_frame<T: Serialize + ?Sized>(value: &T, expected_bytes: usize) -> io::Result<Vec<u8>> {
    let mut frame = Vec::with_capacity(HEADER_BYTES + 1 + expected_bytes);
    frame.resize(HEADER_BYTES, 0);
    frame.push(ENCODING_VERSION);
    encode_into(&mut frame, value)?;

    let length = frame.len() - HEADER_BYTES;
    if length > FRAME_BYTES_MAX {
        return Err(invalid(format!(
            "frame of {length} bytes is above the limit of {FRAME_BYTES_MAX}"
        )));
    }

    let header = u32::try_from(length).expect("FRAME_BYTES_MAX fits 32 bits");
    frame[..HEADER_BYTES].copy_from_slice(&header.to_le_bytes());
    Ok(frame)
}

fn encode_into<T: Serialize + ?Sized>(buffer: &mut Vec<u8>, value: &T) -> io::Result<()> {
    value
        .serialize(&mut rmp_serde::Serializer::new(buffer).with_struct_map())
        .map_err(invalid)
}

async fn read_length(
    stream: &mut (impl AsyncRead + Unpin + ?Sized),
    bytes_max: usize,
) -> io::Result<Option<usize>> {
    let mut header = [0; HEADER_BYTES];
    let mut have = 0;
    while have < HEADER_BYTES {
        match stream.read(&mut header[have..]).await? {
            0 if have == 0 => return Ok(None),
            0 => {
                return Err(io::Error::new(
                    io::ErrorKind::UnexpectedEof,
                    "stream ended inside a frame's header",
                ));
            }
            count => have += count,
        }
    }

    let length = u32::from_le_bytes(header) as usize;
    if length > bytes_max {
        return Err(invalid(format!(
            "frame of {length} bytes is above the limit of {bytes_max}"
        )));
    }
    Ok(Some(length))
}

fn invalid(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn frames_are_read_back_until_the_stream_ends() {
        let (mut a, mut b) = tokio::io::duplex(64);
        let sender = tokio::spawn(async move {
            write(&mut a, "one").await.unwrap();
            write_measured(&mut a, &vec![7u8; 500]).await.unwrap();
        });

        assert_eq!(
            read::<String>(&mut b).await.unwrap().as_deref(),
            Some("one")
        );
        assert_eq!(read::<Vec<u8>>(&mut b).await.unwrap(), Some(vec![7; 500]));
        assert_eq!(read::<String>(&mut b).await.unwrap(), None);
        sender.await.unwrap();
    }

    #[test]
    fn the_size_of_an_encoded_value_is_known_in_advance() {
        let value = ("text", vec![300u32; 70]);
        let record = encode(&value).unwrap();
        assert_eq!(encoded_bytes(&value).unwrap() + 1, record.len());
    }

    #[tokio::test]
    async fn invalid_frames_are_errors_and_allocate_little_memory() {
        let cases: [&[u8]; 5] = [
            &[1],
            &[0xff; 64],
            &[2, 0, 0, 0, 1],
            &[1, 0, 0, 0, 9],
            &[3, 0, 0, 0, 1, 0xc1, 0],
        ];
        for bytes in cases {
            assert!(read::<String>(&mut &bytes[..]).await.is_err(), "{bytes:?}");
        }
    }
}

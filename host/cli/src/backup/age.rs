//! Encrypts and decrypts files in the format of age, with a passphrase:
//! <https://age-encryption.org/v1>.
//!
//! `host/decisions/0016-backups-are-age-files.md` explains why this does not use the crate `age`.
use std::io::{self, BufRead, Read, Write};

use base64::Engine;
use base64::prelude::BASE64_STANDARD_NO_PAD as BASE64;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, Nonce, UnboundKey};
use ring::rand::{SecureRandom, SystemRandom};
use ring::{hkdf, hmac};
use zeroize::Zeroizing;

const VERSION_LINE: &str = "age-encryption.org/v1";
const SALT_LABEL: &[u8] = b"age-encryption.org/v1/scrypt";
/// The work factor of scrypt for new files, as a binary logarithm. With 17, each attempt to guess
/// the passphrase takes about half a second and 128 MB of memory.
const WORK: u8 = if cfg!(test) { 10 } else { 17 };
/// The highest work factor that is accepted when a file is read. It needs 1 GB of memory.
const WORK_MAX: u8 = 20;
const LINE_BYTES_MAX: u64 = 256;

const KEY_BYTES: usize = 32;
const FILE_KEY_BYTES: usize = 16;
const SALT_BYTES: usize = 16;
const PAYLOAD_NONCE_BYTES: usize = 16;
const TAG_BYTES: usize = 16;
const CHUNK_BYTES: usize = 64 << 10;

type Key = Zeroizing<[u8; KEY_BYTES]>;

/// Encrypts what is written to it. Without [`Encryptor::finish`], the file is incomplete.
pub struct Encryptor<W> {
    output: W,
    payload: Payload,
    /// The data that is not encrypted yet. A full chunk waits for more data or the end of the file,
    /// because the last chunk is encrypted differently.
    chunk: Vec<u8>,
}

impl<W: Write> Encryptor<W> {
    /// Writes the header to `output`.
    pub fn new(mut output: W, passphrase: &str) -> io::Result<Encryptor<W>> {
        let salt: [u8; SALT_BYTES] = random()?;
        let file_key: Zeroizing<[u8; FILE_KEY_BYTES]> = Zeroizing::new(random()?);
        let mut wrapped = file_key.to_vec();
        cipher(&*key_of_passphrase(passphrase, &salt, WORK)?)?
            .seal_in_place_append_tag(zero_nonce(), Aad::empty(), &mut wrapped)
            .map_err(|_| failed())?;

        let header = format!(
            "{VERSION_LINE}\n-> scrypt {} {WORK}\n{}\n---",
            BASE64.encode(salt),
            BASE64.encode(wrapped)
        );
        let tag = hmac::sign(&header_key(&*file_key)?, header.as_bytes());
        writeln!(output, "{header} {}", BASE64.encode(tag))?;

        let nonce: [u8; PAYLOAD_NONCE_BYTES] = random()?;
        output.write_all(&nonce)?;
        Ok(Encryptor {
            output,
            payload: Payload::new(&*file_key, &nonce)?,
            chunk: Vec::with_capacity(CHUNK_BYTES + TAG_BYTES),
        })
    }

    /// Returns the writer with the encrypted data.
    pub fn output_mut(&mut self) -> &mut W {
        &mut self.output
    }

    /// Writes the end of the file.
    pub fn finish(mut self) -> io::Result<W> {
        self.write_chunk(true)?;
        Ok(self.output)
    }

    fn write_chunk(&mut self, is_last: bool) -> io::Result<()> {
        let nonce = self.payload.next_nonce(is_last);
        self.payload
            .cipher
            .seal_in_place_append_tag(nonce, Aad::empty(), &mut self.chunk)
            .map_err(|_| failed())?;
        self.output.write_all(&self.chunk)?;
        self.chunk.clear();
        Ok(())
    }
}

impl<W: Write> Write for Encryptor<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.chunk.len() == CHUNK_BYTES && !bytes.is_empty() {
            self.write_chunk(false)?;
        }
        let taken = bytes.len().min(CHUNK_BYTES - self.chunk.len());
        self.chunk.extend(&bytes[..taken]);
        Ok(taken)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}

/// Decrypts a file while it is read. An incomplete or changed file is an error.
pub struct Decryptor<R> {
    input: R,
    payload: Payload,
    chunk: Vec<u8>,
    /// The number of bytes of `chunk` that were returned.
    position: usize,
    is_last: bool,
}

impl<R: BufRead> Decryptor<R> {
    /// Reads the header. Fails if none of the passphrases is right.
    pub fn new(mut input: R, passphrases: &[impl AsRef<str>]) -> io::Result<Decryptor<R>> {
        let version = read_line(&mut input)?;
        if version.as_deref() != Some(VERSION_LINE) {
            return Err(invalid("it is not an encrypted backup"));
        }

        let recipient = read_line(&mut input)?.ok_or_else(damaged)?;
        let wrapped = read_line(&mut input)?.ok_or_else(damaged)?;
        let (salt, work) = parse_recipient(&recipient)?;
        let file_key = unwrap_file_key(&decode(&wrapped)?, passphrases, &salt, work)?;

        let end = read_line(&mut input)?.ok_or_else(damaged)?;
        let tag = end.strip_prefix("--- ").ok_or_else(damaged)?;
        let header = format!("{VERSION_LINE}\n{recipient}\n{wrapped}\n---");
        hmac::verify(&header_key(&file_key)?, header.as_bytes(), &decode(tag)?)
            .map_err(|_| damaged())?;

        let mut nonce = [0; PAYLOAD_NONCE_BYTES];
        input.read_exact(&mut nonce).map_err(|error| {
            if error.kind() == io::ErrorKind::UnexpectedEof {
                damaged()
            } else {
                error
            }
        })?;
        Ok(Decryptor {
            input,
            payload: Payload::new(&file_key, &nonce)?,
            chunk: Vec::new(),
            position: 0,
            is_last: false,
        })
    }

    fn read_chunk(&mut self) -> io::Result<()> {
        self.chunk.clear();
        self.position = 0;
        let chunk_bytes = (CHUNK_BYTES + TAG_BYTES) as u64;
        (&mut self.input)
            .take(chunk_bytes)
            .read_to_end(&mut self.chunk)?;
        self.is_last = self.input.fill_buf()?.is_empty();

        let is_first = self.payload.counter == 0;
        let nonce = self.payload.next_nonce(self.is_last);
        let opened = self
            .payload
            .cipher
            .open_in_place(nonce, Aad::empty(), &mut self.chunk)
            .map_err(|_| damaged())?;
        let length = opened.len();
        if length == 0 && !is_first {
            return Err(damaged());
        }
        self.chunk.truncate(length);
        Ok(())
    }
}

impl<R: BufRead> Read for Decryptor<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.position == self.chunk.len() && !self.is_last {
            self.read_chunk()?;
        }
        let rest = &self.chunk[self.position..];
        let count = rest.len().min(buffer.len());
        buffer[..count].copy_from_slice(&rest[..count]);
        self.position += count;
        Ok(count)
    }
}

/// The key of the content, and the number of its next chunk.
struct Payload {
    cipher: LessSafeKey,
    counter: u64,
}

impl Payload {
    fn new(file_key: &[u8], nonce: &[u8]) -> io::Result<Payload> {
        Ok(Payload {
            cipher: cipher(&*derive(file_key, nonce, b"payload")?)?,
            counter: 0,
        })
    }

    /// Returns the nonce of the next chunk: its number in 11 bytes, and then a byte that is 1 for
    /// the last chunk.
    fn next_nonce(&mut self, is_last: bool) -> Nonce {
        let mut nonce = [0; 12];
        nonce[3..11].copy_from_slice(&self.counter.to_be_bytes());
        nonce[11] = u8::from(is_last);
        self.counter += 1;
        Nonce::assume_unique_for_key(nonce)
    }
}

fn parse_recipient(line: &str) -> io::Result<(Vec<u8>, u8)> {
    let words: Vec<&str> = line.split(' ').collect();
    let ["->", "scrypt", salt, work] = words[..] else {
        return Err(invalid("it is not encrypted with a passphrase"));
    };
    let work: u8 = work.parse().map_err(|_| damaged())?;
    if work > WORK_MAX {
        return Err(invalid("decrypting it would need too much memory"));
    }
    Ok((decode(salt)?, work))
}

/// Decrypts the key of the file with the first passphrase that fits.
fn unwrap_file_key(
    wrapped: &[u8],
    passphrases: &[impl AsRef<str>],
    salt: &[u8],
    work: u8,
) -> io::Result<Zeroizing<Vec<u8>>> {
    for passphrase in passphrases {
        let mut buffer = Zeroizing::new(wrapped.to_vec());
        let cipher = cipher(&*key_of_passphrase(passphrase.as_ref(), salt, work)?)?;

        match cipher.open_in_place(zero_nonce(), Aad::empty(), &mut buffer) {
            Ok(key) if key.len() == FILE_KEY_BYTES => return Ok(Zeroizing::new(key.to_vec())),
            Ok(_) => return Err(damaged()),
            Err(_) => {}
        }
    }
    Err(invalid("the passphrase is wrong"))
}

fn key_of_passphrase(passphrase: &str, salt: &[u8], work: u8) -> io::Result<Key> {
    let salt = [SALT_LABEL, salt].concat();
    let parameters = scrypt::Params::new(work, 8, 1).map_err(|_| damaged())?;
    let mut key = Key::default();
    scrypt::scrypt(passphrase.as_bytes(), &salt, &parameters, &mut *key).map_err(|_| failed())?;
    Ok(key)
}

fn header_key(file_key: &[u8]) -> io::Result<hmac::Key> {
    let key = derive(file_key, b"", b"header")?;
    Ok(hmac::Key::new(hmac::HMAC_SHA256, &*key))
}

fn derive(secret: &[u8], salt: &[u8], purpose: &[u8]) -> io::Result<Key> {
    let mut key = Key::default();
    hkdf::Salt::new(hkdf::HKDF_SHA256, salt)
        .extract(secret)
        .expand(&[purpose], hkdf::HKDF_SHA256)
        .and_then(|derived| derived.fill(&mut *key))
        .map_err(|_| failed())?;
    Ok(key)
}

fn cipher(key: &[u8]) -> io::Result<LessSafeKey> {
    let key = UnboundKey::new(&CHACHA20_POLY1305, key).map_err(|_| failed())?;
    Ok(LessSafeKey::new(key))
}

/// The nonce for the file key. It can be constant, because each file has a new salt, so the key
/// that is derived from the passphrase encrypts only one value.
fn zero_nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; 12])
}

fn random<const BYTES: usize>() -> io::Result<[u8; BYTES]> {
    let mut bytes = [0; BYTES];
    SystemRandom::new().fill(&mut bytes).map_err(|_| failed())?;
    Ok(bytes)
}

/// Reads a line of the header, without its end. Returns `None` if there is no complete line.
fn read_line(input: &mut impl BufRead) -> io::Result<Option<String>> {
    let mut line = Vec::new();
    input.take(LINE_BYTES_MAX).read_until(b'\n', &mut line)?;
    if line.pop() != Some(b'\n') {
        return Ok(None);
    }
    Ok(String::from_utf8(line).ok())
}

fn decode(text: &str) -> io::Result<Vec<u8>> {
    BASE64.decode(text).map_err(|_| damaged())
}

fn damaged() -> io::Error {
    invalid("it is incomplete or damaged")
}

fn invalid(reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason)
}

fn failed() -> io::Error {
    io::Error::other("the encryption has failed")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn encrypt(content: &[u8]) -> Vec<u8> {
        let mut encryptor = Encryptor::new(Vec::new(), "sesame").unwrap();
        encryptor.write_all(content).unwrap();
        encryptor.finish().unwrap()
    }

    fn decrypt(file: &[u8], passphrase: &str) -> io::Result<Vec<u8>> {
        let mut content = Vec::new();
        Decryptor::new(file, &[passphrase])?.read_to_end(&mut content)?;
        Ok(content)
    }

    #[test]
    fn content_of_any_length_can_be_decrypted() {
        for length in [
            0,
            1,
            CHUNK_BYTES - 1,
            CHUNK_BYTES,
            CHUNK_BYTES + 1,
            3 * CHUNK_BYTES,
        ] {
            let content: Vec<u8> = (0..length).map(|at| (at % 251) as u8).collect();
            let file = encrypt(&content);
            assert!(decrypt(&file, "sesame").unwrap() == content, "{length}");
        }
    }

    /// The program rage has written this file.
    const OF_ANOTHER_PROGRAM: &str = "\
        YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IHNjcnlwdCByNmFIQk1TWTBNazM3bVBtOGoyKzlnIDE5CnBQa0dEdFEyZVNF\
        TnJDZHZBSWM3QkMyZXZ6Qm41RDNJQjF5WFJRMUZpSjAKLS0tIFNoZGtwaGlXZ3JaOVd6eDhnbFN0YlYvODhQa0JHcXE0\
        Z2l1SkNFRlNaNnMKF2kMO5JBqAZsKSOMRJEiBxGDVzwDJCzjbctVw/hNvPrHAUV1FiJE/Q/22174wZQq8HI5ZHldm678\
        rA==";

    #[test]
    fn the_file_of_another_program_can_be_decrypted() {
        let file = base64::prelude::BASE64_STANDARD.decode(OF_ANOTHER_PROGRAM);
        let content = decrypt(&file.unwrap(), "sesame").unwrap();
        assert_eq!(content, b"written by another program");
    }

    #[test]
    fn a_wrong_passphrase_is_an_error() {
        let error = decrypt(&encrypt(b"content"), "open").unwrap_err();
        assert_eq!(error.to_string(), "the passphrase is wrong");
    }

    #[test]
    fn incomplete_and_changed_files_are_errors() {
        let file = encrypt(&[7; 2 * CHUNK_BYTES]);
        let first_chunk_end = file.len() - CHUNK_BYTES - TAG_BYTES;
        let header_end = file.len() - 2 * (CHUNK_BYTES + TAG_BYTES);
        for length in [30, 100, header_end - 1, first_chunk_end, file.len() - 1] {
            let error = decrypt(&file[..length], "sesame").unwrap_err();
            let error = error.to_string();
            assert_eq!(error, "it is incomplete or damaged", "{length} bytes");
        }
        for length in [0, 10] {
            let error = decrypt(&file[..length], "sesame").unwrap_err();
            assert_eq!(error.to_string(), "it is not an encrypted backup");
        }

        for position in [0, 60, 100, 150, 250, first_chunk_end + 1, file.len() - 1] {
            let mut changed = file.clone();
            changed[position] ^= 1;
            assert!(decrypt(&changed, "sesame").is_err(), "byte {position}");
        }
    }
}

//! Encrypts and decrypts backups with a passphrase, and explains in our words why one does not open.
//! The crate `age` does the cryptography.
use std::io::{self, BufRead, Chain, Cursor, Read, Write};
use std::sync::Arc;

use age::stream::{StreamReader, StreamWriter};
use age::{DecryptError, Identity, Recipient, scrypt};
use age_core::format::{FileKey, Stanza};
use parking_lot::Mutex;

const VERSION_LINE: &str = "age-encryption.org/v1\n";
/// The work factor of scrypt for new files, as a binary logarithm. With 17, each attempt to guess
/// the passphrase takes about half a second and 128 MB of memory.
const WORK: u8 = if cfg!(test) { 10 } else { 17 };
/// The highest work factor that is accepted when a file is read. It needs 1 GB of memory.
const WORK_MAX: u8 = 20;
/// A header for a passphrase has 150 bytes. The crate `age` would read one of any length.
const HEADER_BYTES_MAX: u64 = 16 << 10;
const HEADER_END: &[u8] = b"\n--- ";

/// Encrypts what is written to it. Without [`Encryptor::finish`], the file is incomplete.
pub struct Encryptor {
    stream: StreamWriter<Encrypted>,
    encrypted: Encrypted,
}

/// The part of the file that nobody has taken yet.
#[derive(Clone, Default)]
struct Encrypted(Arc<Mutex<Vec<u8>>>);

impl Encryptor {
    pub fn new(passphrase: &str) -> io::Result<Encryptor> {
        let mut recipient = scrypt::Recipient::new(passphrase.into());
        recipient.set_work_factor(WORK);
        let recipients = std::iter::once(&recipient as &dyn Recipient);
        let encryptor = age::Encryptor::with_recipients(recipients).map_err(io::Error::other)?;

        let encrypted = Encrypted::default();
        let stream = encryptor.wrap_output(encrypted.clone())?;
        Ok(Encryptor { stream, encrypted })
    }

    /// Returns the next part of the file.
    pub fn take(&self) -> Vec<u8> {
        self.encrypted.take()
    }

    /// Returns the rest of the file.
    pub fn finish(self) -> io::Result<Vec<u8>> {
        Ok(self.stream.finish()?.take())
    }
}

impl Write for Encryptor {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

impl Encrypted {
    fn take(&self) -> Vec<u8> {
        std::mem::take(&mut self.0.lock())
    }
}

impl Write for Encrypted {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Decrypts a file while it is read. An incomplete or changed file is an error.
pub struct Decryptor<R>(StreamReader<Chain<Cursor<Vec<u8>>, R>>);

impl<R: BufRead> Decryptor<R> {
    /// Reads the header. Fails if none of the passphrases is right.
    pub fn new(mut input: R, passphrases: &[impl AsRef<str>]) -> io::Result<Decryptor<R>> {
        let start = read_start(&mut input)?;
        let file = age::Decryptor::new_buffered(Cursor::new(start).chain(input));
        let file = file.map_err(explain)?;
        if !file.is_scrypt() {
            return Err(invalid("it is not encrypted with a passphrase"));
        }

        let passphrases = Passphrases(passphrases.iter().map(AsRef::as_ref).collect());
        let stream = file.decrypt(std::iter::once(&passphrases as &dyn Identity));
        Ok(Decryptor(stream.map_err(explain)?))
    }
}

impl<R: Read> Read for Decryptor<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer).map_err(explain_read)
    }
}

/// Reads the first bytes of a file, which must contain its whole header.
fn read_start(input: impl Read) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    input.take(HEADER_BYTES_MAX).read_to_end(&mut start)?;
    if !start.starts_with(VERSION_LINE.as_bytes()) {
        return Err(invalid("it is not an encrypted backup"));
    }

    let mut windows = start.windows(HEADER_END.len());
    match windows.position(|bytes| bytes == HEADER_END) {
        Some(_) => Ok(start),
        None => Err(damaged()),
    }
}

/// Tries each passphrase. The crate `age` would give up after the first wrong one.
struct Passphrases<'a>(Vec<&'a str>);

impl Identity for Passphrases<'_> {
    fn unwrap_stanza(&self, stanza: &Stanza) -> Option<Result<FileKey, DecryptError>> {
        let mut attempts = self.0.iter().filter_map(|passphrase| {
            let mut identity = scrypt::Identity::new((*passphrase).into());
            identity.set_max_work_factor(WORK_MAX);
            identity.unwrap_stanza(stanza)
        });
        attempts.find(|attempt| !matches!(attempt, Err(DecryptError::DecryptionFailed)))
    }
}

fn explain(error: DecryptError) -> io::Error {
    match error {
        DecryptError::NoMatchingKeys => invalid("the passphrase is wrong"),
        DecryptError::ExcessiveWork { .. } => invalid("decrypting it would need too much memory"),
        DecryptError::Io(error) => explain_read(error),
        _ => damaged(),
    }
}

/// Errors of the disk or the network stay as they are.
fn explain_read(error: io::Error) -> io::Error {
    match error.kind() {
        io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof => damaged(),
        _ => error,
    }
}

fn damaged() -> io::Error {
    invalid("it is incomplete or damaged")
}

fn invalid(reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason)
}

#[cfg(test)]
mod tests {
    use base64::Engine;

    use super::*;

    const CHUNK_BYTES: usize = 64 << 10;
    const TAG_BYTES: usize = 16;

    fn encrypt(content: &[u8]) -> Vec<u8> {
        let mut encryptor = Encryptor::new("sesame").unwrap();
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
    fn a_header_without_an_end_is_refused_quickly() {
        let start = format!("{VERSION_LINE}-> scrypt a 1\n");
        let endless = io::BufReader::new(start.as_bytes().chain(io::repeat(b'A')));
        let error = Decryptor::new(endless, &["sesame"]).err().unwrap();
        assert_eq!(error.to_string(), "it is incomplete or damaged");
    }

    #[test]
    fn too_much_work_is_refused() {
        let mut file = encrypt(b"content");
        let work = file.windows(4).position(|bytes| bytes == b" 10\n").unwrap();
        file[work + 1] = b'3';

        let error = decrypt(&file, "sesame").unwrap_err();
        assert_eq!(
            error.to_string(),
            "decrypting it would need too much memory"
        );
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

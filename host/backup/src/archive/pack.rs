//! Turns the archive of a backup into its file, piece by piece: compressed, and then encrypted.
use std::io::{self, Write};

use flate2::Compression;
use flate2::write::GzEncoder;

use super::age::Encryptor;

pub struct Packer(GzEncoder<Encryptor>);

impl Packer {
    /// This takes about half a second.
    pub fn new(passphrase: &str) -> io::Result<Packer> {
        Ok(Packer(GzEncoder::new(
            Encryptor::new(passphrase)?,
            Compression::fast(),
        )))
    }

    /// Takes the next piece of the archive, and returns the next part of the file.
    pub fn push(&mut self, piece: &[u8]) -> io::Result<Vec<u8>> {
        self.0.write_all(piece)?;
        Ok(self.0.get_ref().take())
    }

    /// Returns the rest of the file.
    pub fn finish(self) -> io::Result<Vec<u8>> {
        self.0.finish()?.finish()
    }
}

//! The file of a backup: its passphrase and the place where it is stored. `backup` and
//! `init --from-backup` call this module. `bucket` prepares the continuous backup of a volume.
//!
//! A backup is a tar archive, compressed with gzip and encrypted in the format of age. With the
//! passphrase, a user can open it without minicloud.
pub(crate) mod bucket;
mod passphrase;
mod place;
mod s3;

use std::io::{self, BufRead, BufReader, Read};

use anyhow::Context;
use flate2::bufread::GzDecoder;
use minicloud_backup::archive::{self, Source, age};
use minicloud_client::types::{BackupSummary, BackupVolume};

pub(crate) use passphrase::PassphraseArgs;
pub(crate) use place::{Output, Place};

/// The first bytes of a file that is compressed with gzip.
pub(crate) const GZIP_START: [u8; 2] = [0x1f, 0x8b];

/// Opens a backup, and decrypts it while it is read.
pub(crate) fn open(place: &Place, passphrase: &PassphraseArgs) -> anyhow::Result<Source> {
    let file = place.open()?;
    let passphrases = passphrase.get()?;
    decrypt(file, &passphrases).with_context(|| format!("cannot read the backup {place}"))
}

fn decrypt(file: impl Read + 'static, passphrases: &[impl AsRef<str>]) -> io::Result<Source> {
    let decryptor = age::Decryptor::new(BufReader::new(file), passphrases)?;
    let mut decrypted = BufReader::new(decryptor);
    if !decrypted.fill_buf()?.starts_with(&GZIP_START) {
        return Err(archive::not_a_backup());
    }
    Ok(Box::new(GzDecoder::new(decrypted)))
}

/// Returns warnings about volumes and images that a backup does not contain. `is_missing` selects
/// the volumes. `advice` ends the warning about them.
pub(crate) fn missing(
    summary: &BackupSummary,
    is_missing: impl Fn(&BackupVolume) -> bool,
    advice: &str,
) -> Vec<String> {
    let mut volumes = Vec::new();
    for volume in summary.volumes.iter().filter(|volume| is_missing(volume)) {
        volumes.push(volume.name.as_str());
    }

    let mut warnings = Vec::new();
    if !volumes.is_empty() {
        let volumes = volumes.join(", ");
        warnings.push(format!(
            "the backup does not contain the data of these volumes: {volumes}; {advice}"
        ));
    }
    for image in &summary.missing_images {
        warnings.push(format!(
            "the backup does not contain the image {image}, because no available node had it"
        ));
    }
    warnings
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use clap::{Args, FromArgMatches};

    use super::*;

    #[test]
    fn a_foreign_file_with_the_right_passphrase_is_not_a_backup() {
        let mut encryptor = age::Encryptor::new("sesame").unwrap();
        encryptor.write_all(b"a letter").unwrap();
        let file = io::Cursor::new(encryptor.finish().unwrap());

        let error = decrypt(file, &["sesame"]).err().unwrap();
        assert_eq!(error.to_string(), "it is not a backup of minicloud");
    }

    /// Opens a backup that has this passphrase, with a passphrase file that has this content.
    fn open_with(passphrase: &str, content: &str) -> anyhow::Result<Source> {
        let folder = tempfile::tempdir().unwrap();
        let (backup, file) = (folder.path().join("backup"), folder.path().join("file"));
        let mut encryptor = age::Encryptor::new(passphrase).unwrap();
        encryptor.write_all(&GZIP_START).unwrap();
        std::fs::write(&backup, encryptor.finish().unwrap()).unwrap();
        std::fs::write(&file, content).unwrap();

        let command = PassphraseArgs::augment_args(clap::Command::new("test"));
        let words = ["test", "--passphrase-file", file.to_str().unwrap()];
        let flags = PassphraseArgs::from_arg_matches(&command.get_matches_from(words)).unwrap();
        open(&Place::File(backup), &flags)
    }

    #[test]
    fn a_backup_of_version_0_3_opens_with_its_passphrase_file() {
        for file in [
            "\u{feff}sesame\r\n",
            "open\r\nsesame\r\n",
            "open\rsesame",
            "s\0e\0s\0a\0m\0e\0",
            "s\0e",
            "\u{feff}",
        ] {
            let passphrase = file.trim_end_matches(['\r', '\n']);
            assert!(open_with(passphrase, file).is_ok(), "{file:?}");
        }
    }

    #[test]
    fn a_backup_of_version_0_5_opens_with_a_file_in_utf16_without_a_mark() {
        assert!(open_with("ok", "o\0k\0\n\0").is_ok());
        assert!(open_with("ok", "\0o\0k").is_ok());
    }

    #[test]
    fn a_mark_matters_neither_in_the_backup_nor_in_the_file() {
        assert!(open_with("\u{feff}sesame", "sesame\n").is_ok());
        assert!(open_with("sesame", "\u{feff}sesame\n").is_ok());

        let error = open_with("sesame", "\u{feff}barley\n").err().unwrap();
        assert_eq!(error.root_cause().to_string(), "the passphrase is wrong");
    }
}

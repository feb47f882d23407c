//! The passphrase of a backup. It comes from a file, or the user types it.
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use clap::Args;
use minicloud_core::text;
use minicloud_node_base::text_file::BYTES_MAX;
use zeroize::Zeroizing;

#[derive(Args, Debug)]
pub(crate) struct PassphraseArgs {
    /// Read the passphrase of the backup from a file, instead of asking for it
    #[arg(long, value_name = "FILE")]
    passphrase_file: Option<PathBuf>,
}

impl PassphraseArgs {
    pub(crate) fn is_given(&self) -> bool {
        self.passphrase_file.is_some()
    }

    /// Returns the passphrases that an existing backup can have, the most likely one first.
    pub(crate) fn get(&self) -> anyhow::Result<Vec<Zeroizing<String>>> {
        match &self.passphrase_file {
            Some(path) => read_file(path, candidates),
            None => candidates(ask("Passphrase of the backup: ")?.as_bytes()),
        }
    }

    /// Returns the passphrase for a new backup. The user types it twice.
    pub(crate) fn get_new(&self) -> anyhow::Result<Zeroizing<String>> {
        if let Some(path) = &self.passphrase_file {
            return read_file(path, clean);
        }
        let passphrase = clean(ask("New passphrase for the backup: ")?.as_bytes())?;
        if clean(ask("The same passphrase again: ")?.as_bytes())? != passphrase {
            bail!("the two passphrases are different");
        }
        Ok(passphrase)
    }
}

fn read_file<T>(path: &Path, parse: fn(&[u8]) -> anyhow::Result<T>) -> anyhow::Result<T> {
    let read = || {
        let mut bytes = Zeroizing::new(Vec::new());
        File::open(path)?
            .take(BYTES_MAX + 1)
            .read_to_end(&mut bytes)?;
        if bytes.len() as u64 > BYTES_MAX {
            bail!(
                "the file is larger than the limit of {} MiB",
                BYTES_MAX >> 20
            );
        }
        parse(&bytes)
    };
    read().with_context(|| format!("cannot read the passphrase in {}", path.display()))
}

fn ask(prompt: &str) -> anyhow::Result<Zeroizing<String>> {
    if File::open("/dev/tty").is_err() {
        bail!("there is no terminal to ask for the passphrase; use --passphrase-file");
    }
    let text = rpassword::prompt_password(prompt).context("cannot read the passphrase")?;
    Ok(Zeroizing::new(text))
}

/// Returns the passphrase that does not depend on how an editor has saved it.
fn clean(bytes: &[u8]) -> anyhow::Result<Zeroizing<String>> {
    without_line_breaks(&Zeroizing::new(text::decode(bytes)?)).context("the passphrase is empty")
}

/// Returns the clean passphrase, followed by what a release can have used instead.
///
/// Version 0.3 kept a byte order mark, and CR between the lines. 0.4 and 0.5 read UTF-16 without a mark.
fn candidates(bytes: &[u8]) -> anyhow::Result<Vec<Zeroizing<String>>> {
    let literal = str::from_utf8(bytes).ok().and_then(without_line_breaks);
    let mark: &[u8] = match bytes {
        [1..=0x7f, 0, ..] => b"\xff\xfe",
        [0, 1..=0x7f, ..] => b"\xfe\xff",
        _ => b"",
    };
    let clean = match (clean(&Zeroizing::new([mark, bytes].concat())), &literal) {
        (Ok(clean), _) => clean,
        (Err(_), Some(literal)) => literal.clone(),
        (Err(error), None) => return Err(error),
    };
    // The user may not know that the file had a mark, and types the passphrase.
    let marked = Zeroizing::new(format!("\u{feff}{}", *clean));

    let mut candidates = vec![clean];
    for other in literal.into_iter().chain([marked]) {
        if !candidates.contains(&other) {
            candidates.push(other);
        }
    }
    Ok(candidates)
}

/// Removes the line breaks at the end. Returns `None` if nothing remains.
fn without_line_breaks(text: &str) -> Option<Zeroizing<String>> {
    let text = text.trim_end_matches(['\r', '\n']);
    (!text.is_empty()).then(|| Zeroizing::new(text.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use minicloud_node_base::text_file::as_editors_save;

    #[test]
    fn a_passphrase_file_can_come_from_any_editor() {
        for file in as_editors_save(" sésame\nopen\n") {
            assert_eq!(*clean(&file).unwrap(), " sésame\nopen", "{file:?}");
        }
    }

    #[test]
    fn a_file_without_a_passphrase_is_refused() {
        for file in as_editors_save("\n") {
            let error = clean(&file).unwrap_err();
            assert_eq!(error.to_string(), "the passphrase is empty");
        }

        let endless = read_file(Path::new("/dev/zero"), candidates).unwrap_err();
        assert!(format!("{endless:#}").ends_with("the limit of 16 MiB"));
    }
}

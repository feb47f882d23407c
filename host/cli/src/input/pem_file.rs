//! Reads certificates and keys from PEM files.
use std::fs::File;
use std::path::Path;

use anyhow::{Context, ensure};
use minicloud_core::limits::CERTIFICATE_BYTES_MAX;
use minicloud_core::pem;

pub(crate) fn read_pem(path: &Path) -> anyhow::Result<String> {
    let file = File::open(path).with_context(|| format!("cannot read {}", path.display()))?;
    let invalid = || format!("invalid file {}", path.display());

    let text = pem::read(file, CERTIFICATE_BYTES_MAX).with_context(invalid)?;
    ensure!(!text.is_empty(), "{}: the file is empty", invalid());
    Ok(text)
}

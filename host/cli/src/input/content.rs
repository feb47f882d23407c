//! Reads the content of a secret or config.
use std::fs::File;
use std::io::Read;
use std::path::Path;

use anyhow::{Context, bail};
use minicloud_core::limits::{CONFIG_BYTES_MAX, SECRET_BYTES_MAX};
use minicloud_core::spec::FileKind;

/// Reads the content of a file, or standard input for '-'. Reading stops once the content is too
/// large, because a source such as a pipe may never end.
pub(crate) fn read(kind: FileKind, name: &str, path: &Path) -> anyhow::Result<Vec<u8>> {
    let bytes_max = match kind {
        FileKind::Secret => SECRET_BYTES_MAX,
        FileKind::Config => CONFIG_BYTES_MAX,
    };
    let read_max = bytes_max as u64 + 1;
    let mut content = Vec::new();

    if path == Path::new("-") {
        std::io::stdin()
            .take(read_max)
            .read_to_end(&mut content)
            .context("cannot read standard input")?;
    } else {
        File::open(path)
            .and_then(|file| file.take(read_max).read_to_end(&mut content))
            .with_context(|| format!("cannot read {}", path.display()))?;
    }

    if content.len() > bytes_max {
        bail!(
            "{kind} '{name}' is too large: the maximum is {bytes_max} bytes; use a volume for large data"
        );
    }
    Ok(content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reading_stops_when_the_content_is_too_large() {
        let error = read(FileKind::Secret, "endless", Path::new("/dev/zero"))
            .unwrap_err()
            .to_string();
        assert!(error.contains("the maximum is 512000 bytes"), "{error}");
        let missing = format!(
            "{:#}",
            read(FileKind::Config, "a", Path::new("/nonexistent")).unwrap_err()
        );
        assert!(missing.contains("cannot read /nonexistent: "), "{missing}");
    }
}

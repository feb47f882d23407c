//! Opens the text files that commands name or projects contain, and reads them with `minicloud_core::text`.
use std::fs::File;
use std::io;
use std::path::Path;

use minicloud_core::text;

/// The maximum size of such a file.
pub const BYTES_MAX: u64 = 16 << 20;

/// Returns the file as clean text. The caller must name the file in the error.
pub fn read(path: &Path) -> io::Result<String> {
    text::read(File::open(path)?, BYTES_MAX)
}

/// The ways in which editors save a text, for the tests of readers.
pub fn as_editors_save(text: &str) -> Vec<Vec<u8>> {
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    vec![
        text.into(),
        text.trim_end().into(),
        text.replace('\n', "\r").into(),
        windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        windows.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        windows.into(),
    ]
}

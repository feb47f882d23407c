//! Reads the text files of a project, however an editor has saved them.
use std::fs::File;
use std::io;
use std::path::Path;

pub const BYTES_MAX: u64 = 16 << 20;

/// The caller must name the file in the error.
pub fn read(path: &Path) -> io::Result<String> {
    minicloud_core::text::read(File::open(path)?, BYTES_MAX)
}

/// A text as editors on Unix and on Windows save it.
#[cfg(test)]
pub fn as_editors_save(text: &str) -> Vec<Vec<u8>> {
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let wide = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    vec![
        text.into(),
        text.replace('\n', "\r").into(),
        wide,
        windows.into(),
    ]
}

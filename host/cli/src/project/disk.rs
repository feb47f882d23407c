//! Reads the files of a project from disk. The path `-` stands for standard input.
use std::cell::RefCell;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use minicloud_compose::{FILE_BYTES_MAX, Files};
use minicloud_core::text;

pub(super) struct Disk;

/// Like [`Disk`], and notes the files that it reads.
#[derive(Default)]
pub(super) struct NotingDisk(pub RefCell<Vec<PathBuf>>);

impl Files for NotingDisk {
    fn read(&self, path: &Path) -> io::Result<String> {
        self.0.borrow_mut().push(path.to_owned());
        Disk.read(path)
    }

    fn is_file(&self, path: &Path) -> bool {
        Disk.is_file(path)
    }

    fn is_folder(&self, path: &Path) -> bool {
        Disk.is_folder(path)
    }
}

impl Files for Disk {
    fn read(&self, path: &Path) -> io::Result<String> {
        if path.ends_with("-") {
            return standard_input();
        }

        let file = std::fs::File::open(path).map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => io::Error::new(io::ErrorKind::NotFound, "no such file"),
            _ => error,
        })?;
        text::read(file, FILE_BYTES_MAX)
    }

    fn is_file(&self, path: &Path) -> bool {
        path.is_file()
    }

    fn is_folder(&self, path: &Path) -> bool {
        path.is_dir()
    }
}

/// A command can load its project several times, but can read standard input only once.
fn standard_input() -> io::Result<String> {
    static TEXT: OnceLock<String> = OnceLock::new();
    if let Some(text) = TEXT.get() {
        return Ok(text.clone());
    }

    let text = text::read(io::stdin(), FILE_BYTES_MAX)?;
    Ok(TEXT.get_or_init(|| text).clone())
}

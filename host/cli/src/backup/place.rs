//! Where a backup is: in a file, in an S3 bucket, or on standard input or output.
use std::fmt;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::str::FromStr;

use anyhow::Context;
use object_store::buffered::BufWriter;
use tempfile::NamedTempFile;
use tokio::io::AsyncWriteExt;

use super::s3::{self, ObjectReader, explain};

#[derive(Clone, Debug)]
pub(crate) enum Place {
    Standard,
    File(PathBuf),
    /// The URL of an object: `s3://BUCKET/PATH`.
    Object(String),
}

impl FromStr for Place {
    type Err = String;

    fn from_str(text: &str) -> Result<Place, String> {
        if text == "-" {
            return Ok(Place::Standard);
        }
        if let Some(object) = text.strip_prefix(s3::SCHEME) {
            return match object.split_once('/') {
                Some((bucket, path)) if !bucket.is_empty() && !path.is_empty() => {
                    Ok(Place::Object(text.to_owned()))
                }
                _ => Err("use s3://BUCKET/PATH".to_owned()),
            };
        }
        if text.contains("://") {
            return Err("use a file, or s3://BUCKET/PATH".to_owned());
        }
        Ok(Place::File(text.into()))
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Place::Standard => f.write_str("'-'"),
            Place::File(path) => write!(f, "{}", path.display()),
            Place::Object(url) => f.write_str(url),
        }
    }
}

impl Place {
    /// Opens an existing backup.
    pub(crate) fn open(&self) -> anyhow::Result<Box<dyn Read>> {
        match self {
            Place::Standard => Ok(Box::new(io::stdin())),
            Place::File(path) => {
                let file = File::open(path);
                Ok(Box::new(
                    file.with_context(|| format!("cannot open {self}"))?,
                ))
            }
            Place::Object(url) => Ok(Box::new(ObjectReader::new(url)?)),
        }
    }

    /// Starts to write a backup. An earlier backup in the same place is replaced only by
    /// [`Output::finish`].
    pub(crate) async fn create(&self) -> anyhow::Result<Output> {
        let context = || format!("cannot create {self}");
        Ok(match self {
            Place::Standard => Output::Standard,
            Place::File(path) => create_file(path).with_context(context)?,
            Place::Object(url) => Output::Object(Box::new(s3::writer(url).with_context(context)?)),
        })
    }
}

/// Creates a temporary file next to `path`, which replaces an earlier backup at the end. A device or
/// a pipe must not be replaced, so the backup is written directly into it.
fn create_file(path: &Path) -> io::Result<Output> {
    match fs::metadata(path) {
        Ok(existing) if !existing.is_file() => {
            let file = OpenOptions::new().write(true).open(path)?;
            return Ok(Output::Special(file));
        }
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
        _ => {}
    }

    // The backup replaces the file to which a link leads, not the link. The links contain no cycle,
    // because `metadata` has followed them.
    let mut path = path.to_owned();
    while let Ok(target) = fs::read_link(&path) {
        path = folder_of(&path).join(target);
    }
    let file = NamedTempFile::new_in(folder_of(&path))?;
    Ok(Output::File(file, path))
}

fn folder_of(file: &Path) -> &Path {
    match file.parent() {
        Some(folder) if folder != Path::new("") => folder,
        _ => Path::new("."),
    }
}

/// A backup that is being written.
pub(crate) enum Output {
    Standard,
    /// A device or a pipe.
    Special(File),
    File(NamedTempFile, PathBuf),
    Object(Box<BufWriter>),
}

impl Output {
    pub(crate) async fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        match self {
            Output::Standard => io::stdout().write_all(bytes),
            Output::Special(file) => file.write_all(bytes),
            Output::File(file, _) => file.write_all(bytes),
            Output::Object(object) => object.write_all(bytes).await.map_err(explain),
        }
    }

    /// Makes the backup visible. It is on disk when this returns.
    pub(crate) async fn finish(self) -> io::Result<()> {
        match self {
            Output::Standard => io::stdout().flush(),
            Output::Special(file) => match file.sync_all() {
                // Only disks can be synced.
                Err(error) if error.kind() == io::ErrorKind::InvalidInput => Ok(()),
                synced => synced,
            },
            Output::File(file, path) => {
                file.as_file().sync_all()?;
                file.persist(&path)?;
                File::open(folder_of(&path))?.sync_all()
            }
            Output::Object(mut object) => object.shutdown().await.map_err(explain),
        }
    }

    /// Removes an incomplete backup.
    pub(crate) async fn abort(self) {
        if let Output::Object(mut object) = self {
            let _ = object.abort().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{FileTypeExt, symlink};

    use rustix::fs::{CWD, FileType, Mode, mknodat};

    use super::*;
    use crate::runtime::block_on;

    fn write_backup(path: &Path) {
        let place = Place::File(path.to_owned());
        let written = block_on(async {
            let mut output = place.create().await?;
            output.write(b"backup").await?;
            output.finish().await.map_err(anyhow::Error::from)
        });
        written.unwrap();
    }

    #[test]
    fn a_pipe_and_a_device_are_not_replaced() {
        let folder = tempfile::tempdir().unwrap();
        let pipe = folder.path().join("pipe");
        mknodat(CWD, &pipe, FileType::Fifo, Mode::RWXU, 0).unwrap();
        let reader = std::thread::spawn({
            let pipe = pipe.clone();
            move || fs::read(pipe).unwrap()
        });
        write_backup(&pipe);
        assert!(fs::metadata(&pipe).unwrap().file_type().is_fifo());
        assert_eq!(reader.join().unwrap(), b"backup");

        // If the link were replaced, the test would not damage the device.
        let device = folder.path().join("device");
        symlink("/dev/null", &device).unwrap();
        write_backup(&device);
        assert_eq!(fs::read_link(&device).unwrap(), Path::new("/dev/null"));
    }

    #[test]
    fn links_to_existing_and_new_files_are_followed() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        fs::write(path("old"), "an earlier backup").unwrap();
        symlink("old", path("latest")).unwrap();
        symlink(path("new"), path("next")).unwrap();
        symlink("next", path("chain")).unwrap();

        write_backup(&path("latest"));
        write_backup(&path("chain"));
        for name in ["old", "new"] {
            let file = path(name);
            assert!(fs::symlink_metadata(&file).unwrap().is_file(), "{name}");
            assert_eq!(fs::read(&file).unwrap(), b"backup", "{name}");
        }
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 5);
    }

    #[test]
    fn a_place_is_a_file_an_object_or_standard_output() {
        assert!(matches!("-".parse(), Ok(Place::Standard)));
        assert!(matches!("a/b".parse(), Ok(Place::File(_))));
        assert!(matches!("s3://bucket/a/b".parse(), Ok(Place::Object(_))));
        for invalid in ["s3://bucket", "s3:///a", "gs://bucket/a", "https://host/a"] {
            assert!(invalid.parse::<Place>().is_err(), "{invalid}");
        }
    }
}

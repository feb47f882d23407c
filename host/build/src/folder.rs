//! Reads the files of a folder, and adds them to an image.
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail};
use minicloud_core::image_sections::append_files;
use minicloud_core::limits::{IMAGE_ENTRIES_MAX, IMAGE_PATH_DEPTH_MAX};
use minicloud_engine::limits::COMPONENT_BYTES_MAX;

use crate::Job;

/// The content of each file, by its path in the folder.
pub(crate) type Files = BTreeMap<String, Vec<u8>>;

struct Reader<'a, F> {
    job: &'a Job,
    top: PathBuf,
    is_wanted: F,
    files: Files,
    entry_count: usize,
    total_bytes: u64,
}

/// Reads the regular files whose paths in the folder are wanted, together with those of their parents.
///
/// A link is followed if its target is in the folder and wanted too.
pub(crate) fn read(
    folder: &Path,
    job: &Job,
    is_wanted: impl Fn(&Path) -> bool,
) -> anyhow::Result<Files> {
    let top = folder
        .canonicalize()
        .with_context(|| folder.display().to_string())?;
    let mut reader = Reader {
        job,
        top: top.clone(),
        is_wanted,
        files: Files::new(),
        entry_count: 0,
        total_bytes: 0,
    };
    reader.add_folder(Path::new(""), &mut vec![top])?;
    Ok(reader.files)
}

pub(crate) fn append(mut component: Vec<u8>, files: &Files) -> anyhow::Result<Vec<u8>> {
    append_files(&mut component, files).map_err(|reason| anyhow!("invalid image: {reason}"))?;
    Ok(component)
}

impl<F: Fn(&Path) -> bool> Reader<'_, F> {
    /// `ancestors` has the real path of this folder, after those of the folders above it.
    fn add_folder(&mut self, inside: &Path, ancestors: &mut Vec<PathBuf>) -> anyhow::Result<()> {
        let folder = self.top.join(inside);
        let shown = || folder.display().to_string();
        if ancestors.len() > IMAGE_PATH_DEPTH_MAX {
            bail!("{} is too deep for an image", shown());
        }

        for entry in fs::read_dir(&folder).with_context(shown)? {
            let inside = inside.join(entry.with_context(shown)?.file_name());
            let Some(real) = self.resolve(&inside) else {
                continue;
            };

            self.entry_count += 1;
            if self.entry_count > IMAGE_ENTRIES_MAX {
                let top = self.top.display();
                bail!("{top} has more than {IMAGE_ENTRIES_MAX} files; use a volume for them");
            }

            let metadata = fs::metadata(&real).with_context(|| real.display().to_string())?;
            if metadata.is_file() {
                self.add_file(&inside, &real, metadata.len())?;
            } else if metadata.is_dir() && !ancestors.contains(&real) {
                ancestors.push(real);
                self.add_folder(&inside, ancestors)?;
                ancestors.pop();
            }
        }
        Ok(())
    }

    /// Returns the real path of an entry, or `None` if it is left out.
    fn resolve(&self, inside: &Path) -> Option<PathBuf> {
        if !(self.is_wanted)(inside) {
            return None;
        }

        let path = self.top.join(inside);
        let real = path.canonicalize().ok().filter(|real| {
            let target = real.strip_prefix(&self.top);
            target.is_ok_and(|target| target.ancestors().all(&self.is_wanted))
        });
        if real.is_none() && path.is_symlink() {
            let path = path.display();
            self.job.warn(&format!(
                "{path} is left out, because it links to no file of the image"
            ));
        }
        real
    }

    fn add_file(&mut self, inside: &Path, real: &Path, size_bytes: u64) -> anyhow::Result<()> {
        let shown = || real.display().to_string();
        self.total_bytes += size_bytes;
        if self.total_bytes > COMPONENT_BYTES_MAX as u64 {
            let (top, limit) = (self.top.display(), COMPONENT_BYTES_MAX >> 20);
            bail!("the files in {top} exceed the {limit} MiB of an image; use a volume for them");
        }

        let Some(path) = inside.to_str() else {
            bail!("the name of {} is not valid UTF-8; rename it", shown());
        };
        let content = fs::read(real).with_context(shown)?;
        self.files.insert(path.to_owned(), content);
        Ok(())
    }
}

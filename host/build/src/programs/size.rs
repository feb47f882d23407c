//! Explains why an image is larger than a node accepts.
use std::collections::BTreeMap;

use minicloud_core::image_sections::SUPPORT_FOLDER;
use minicloud_engine::limits::COMPONENT_BYTES_MAX;
use minicloud_shell::path;

use super::tree::{Entry, Tree};
use crate::folder::Files;

pub(crate) fn check(image_bytes: usize, files: &Files) -> anyhow::Result<()> {
    let sizes = files
        .iter()
        .map(|(path, content)| (path.as_str(), content.len()));
    check_sizes(image_bytes, sizes)
}

/// Fails if the files are too large even before the steps and the interpreter add theirs.
pub(crate) fn check_planned(tree: &Tree) -> anyhow::Result<()> {
    let sizes = Vec::from_iter(tree.below("/").map(|(path, entry)| match entry {
        Entry::Disk(file) => (path, file.metadata().map_or(0, |it| it.len() as usize)),
        Entry::Memory(content) => (path, content.len()),
        Entry::Folder | Entry::Link(_) | Entry::EnvFile { .. } => (path, 0),
    }));
    check_sizes(sizes.iter().map(|(_, bytes)| bytes).sum(), sizes)
}

/// Returns a note if the image keeps the packages of npm, which a plan cannot measure.
pub(crate) fn doubt(tree: &Tree) -> Option<String> {
    let (folder, _) = tree
        .below("/")
        .find(|(name, _)| path::file_name(name) == "node_modules")?;
    Some(format!(
        "only a build shows whether the image stays within {} MiB, because it keeps /{folder}: \
         remove that in the Dockerfile after its last use",
        COMPONENT_BYTES_MAX >> 20
    ))
}

fn check_sizes<'a>(
    image_bytes: usize,
    files: impl IntoIterator<Item = (&'a str, usize)>,
) -> anyhow::Result<()> {
    if image_bytes <= COMPONENT_BYTES_MAX {
        return Ok(());
    }

    let (path, bytes) = largest_part(files);
    anyhow::bail!(
        "the image has {} MiB, the limit is {}, and {path} takes {}: list what it does not need in .dockerignore, or remove that in the Dockerfile",
        image_bytes.div_ceil(1 << 20),
        COMPONENT_BYTES_MAX >> 20,
        bytes >> 20
    )
}

/// Returns the deepest file or folder that has more than half of the project's bytes, with its size.
fn largest_part<'a>(files: impl IntoIterator<Item = (&'a str, usize)>) -> (String, usize) {
    let mut sizes = BTreeMap::<&str, usize>::new();
    for (path, bytes) in files {
        if !path.starts_with(SUPPORT_FOLDER) {
            let ends = path.match_indices('/').map(|(index, _)| index);
            for end in ends.chain([0, path.len()]) {
                *sizes.entry(&path[..end]).or_default() += bytes;
            }
        }
    }

    let total = sizes.get("").copied().unwrap_or_default();
    let large = sizes.into_iter().filter(|(_, bytes)| bytes * 2 > total);
    let (path, bytes) = large.max_by_key(|(path, _)| path.len()).unwrap_or_default();
    (format!("/{path}"), bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_message_names_the_folder_with_most_of_the_bytes() {
        let sizes = [("app/maps/a", 2), ("app/maps/b", 2), ("app/c", 1)];
        let files = Files::from(sizes.map(|(path, mib)| (path.to_owned(), vec![0; mib << 20])));

        assert!(check(COMPONENT_BYTES_MAX, &files).is_ok());
        let error = check(COMPONENT_BYTES_MAX + 1, &files).unwrap_err();
        assert!(error.to_string().contains("/app/maps takes 4:"), "{error}");
    }

    #[test]
    fn a_plan_with_a_large_file_fails_without_reading_it() {
        let (file, mut tree) = (tempfile::NamedTempFile::new().unwrap(), Tree::default());
        tree.insert("/app/model", Entry::Disk(file.path().into()))
            .unwrap();
        assert!(check_planned(&tree).is_ok());

        file.as_file().set_len(300 << 20).unwrap();
        let error = check_planned(&tree).unwrap_err();
        assert!(
            error.to_string().contains("/app/model takes 300:"),
            "{error}"
        );
    }
}

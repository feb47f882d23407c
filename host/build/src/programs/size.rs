//! Explains why an image is larger than a node accepts.
use std::collections::BTreeMap;

use minicloud_core::image_sections::SUPPORT_FOLDER;
use minicloud_engine::limits::COMPONENT_BYTES_MAX;

use crate::folder::Files;

pub fn check(image_bytes: usize, files: &Files) -> anyhow::Result<()> {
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
fn largest_part(files: &Files) -> (String, usize) {
    let mut sizes = BTreeMap::<&str, usize>::new();
    for (path, content) in files {
        if !path.starts_with(SUPPORT_FOLDER) {
            let ends = path.match_indices('/').map(|(index, _)| index);
            for end in ends.chain([0, path.len()]) {
                *sizes.entry(&path[..end]).or_default() += content.len();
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
}

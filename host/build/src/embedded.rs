//! The files of the folders `adapters` and `templates`, which `build.rs` has put into the binary.

/// The path of each file in the repository, and its content.
const FILES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/embedded.rs"));

/// Returns the files below a folder, with their paths in it.
pub fn files(folder: &str) -> impl Iterator<Item = (&'static str, &'static [u8])> {
    FILES.iter().filter_map(move |(path, content)| {
        let inside = path.strip_prefix(folder)?.strip_prefix('/')?;
        Some((inside, *content))
    })
}

//! Adds compressed copies to the files of a site. The server sends `FILE.br` or `FILE.gz` in place of `FILE`.
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::read::MultiGzDecoder;
use flate2::write::GzEncoder;
use minicloud_core::limits::{IMAGE_ENTRIES_MAX, IMAGE_PATHS_BYTES_MAX};
use minicloud_engine::limits::COMPONENT_BYTES_MAX;
use sha2::{Digest, Sha256};

use crate::Job;
use crate::cache::hex;
use crate::folder::Files;

const COMPRESSIBLE: &[&str] = &[
    "atom",
    "css",
    "csv",
    "htm",
    "html",
    "ico",
    "js",
    "json",
    "map",
    "md",
    "mjs",
    "otf",
    "rss",
    "svg",
    "ttf",
    "txt",
    "wasm",
    "webmanifest",
    "xml",
];
/// A smaller file fits into one packet anyway.
const COMPRESSED_FILE_BYTES_MIN: usize = 512;
/// Larger files get a level of Brotli that is ten times as fast as the best one.
const BEST_BROTLI_BYTES_MAX: usize = 32 << 10;

type Compress = fn(&[u8]) -> io::Result<Vec<u8>>;

/// What an image can still take.
#[derive(Clone, Copy)]
pub(super) struct Room {
    entries: usize,
    path_bytes: usize,
    bytes: usize,
}

impl Room {
    pub(super) fn beside(server: &[u8], files: &Files) -> Room {
        let mut folders = BTreeSet::new();
        let mut room = Room {
            entries: IMAGE_ENTRIES_MAX,
            path_bytes: IMAGE_PATHS_BYTES_MAX,
            // The section of the files has a header.
            bytes: COMPONENT_BYTES_MAX.saturating_sub(server.len() + 64),
        };
        for (path, content) in files {
            folders.extend(path.match_indices('/').map(|(end, _)| &path[..end]));
            if !room.take(path, content) {
                room.entries = 0;
            }
        }
        room.entries = room.entries.saturating_sub(folders.len());
        room
    }

    /// Returns whether the file fits.
    fn take(&mut self, path: &str, content: &[u8]) -> bool {
        let bytes = 2 * size_of::<u32>() + path.len() + content.len();
        let fits = self.entries > 0 && self.path_bytes >= path.len() && self.bytes >= bytes;
        if fits {
            self.entries -= 1;
            self.path_bytes -= path.len();
            self.bytes -= bytes;
        }
        fits
    }
}

/// Removes the user's copies whose content is not that of their file. Times would not tell, because Git keeps none.
pub(super) fn remove_outdated(files: &mut Files, job: &Job) {
    let mut outdated = Vec::new();
    for (path, copy) in files.iter() {
        let (original, reader): (_, Box<dyn Read + '_>) = match path.rsplit_once('.') {
            Some((original, "gz")) => (original, Box::new(MultiGzDecoder::new(&copy[..]))),
            Some((original, "br")) => {
                let reader = brotli::Decompressor::new(&copy[..], 4096);
                (original, Box::new(reader))
            }
            _ => continue,
        };
        let Some(content) = files.get(original) else {
            continue;
        };

        let (mut reader, mut restored) = (reader.take(content.len() as u64 + 1), Vec::new());
        if reader.read_to_end(&mut restored).is_err() || restored != *content {
            job.warn(&format!(
                "{path} is left out, because its content is not that of {original}"
            ));
            outdated.push(path.clone());
        }
    }

    for path in outdated {
        files.remove(&path);
    }
}

/// The largest files come first, in case there is no room for all copies. `cache` keeps the results for the next build.
pub(super) fn add(files: &mut Files, mut room: Room, cache: &Path, job: &Job) -> io::Result<()> {
    fs::create_dir_all(cache)?;
    let (mut added, mut used) = (Files::new(), BTreeSet::<PathBuf>::new());
    let mut without_room = BTreeSet::new();

    let mut originals = Vec::from_iter(files.iter());
    originals.retain(|(path, content)| is_compressible(path, content));
    originals.sort_by_key(|(_, content)| Reverse(content.len()));

    for (original, content) in originals {
        let hash = hex(&Sha256::digest(content));
        for (extension, compress) in [("br", brotli as Compress), ("gz", gzip)] {
            let path = format!("{original}.{extension}");
            if files.contains_key(&path) {
                continue;
            }
            if room.entries == 0 {
                without_room.insert(original);
                continue;
            }

            let cached = cache.join(&hash).with_extension(extension);
            if !cached.exists() {
                fs::write(cache.join("partial"), compress(content)?)?;
                fs::rename(cache.join("partial"), &cached)?;
            }
            let compressed = fs::read(&cached)?;
            used.insert(cached);

            if !(1..content.len() / 10 * 9).contains(&compressed.len()) {
                continue;
            }
            if room.take(&path, &compressed) {
                added.insert(path, compressed);
            } else {
                without_room.insert(original);
            }
        }
    }

    if !without_room.is_empty() {
        let count = without_room.len();
        job.warn(&format!(
            "the image has no room for the compressed copies of {count} files"
        ));
    }
    files.append(&mut added);

    for entry in fs::read_dir(cache)? {
        let path = entry?.path();
        if !used.contains(&path) {
            fs::remove_file(path)?;
        }
    }
    Ok(())
}

fn is_compressible(path: &str, content: &[u8]) -> bool {
    let extension = path.rsplit('.').next().unwrap_or_default();
    content.len() >= COMPRESSED_FILE_BYTES_MIN
        && COMPRESSIBLE.contains(&extension.to_ascii_lowercase().as_str())
}

fn brotli(mut content: &[u8]) -> io::Result<Vec<u8>> {
    let settings = brotli::enc::BrotliEncoderParams {
        quality: if content.len() <= BEST_BROTLI_BYTES_MAX {
            11
        } else {
            9
        },
        size_hint: content.len(),
        ..Default::default()
    };
    let mut compressed = Vec::new();
    brotli::BrotliCompress(&mut content, &mut compressed, &settings)?;
    Ok(compressed)
}

fn gzip(content: &[u8]) -> io::Result<Vec<u8>> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(content)?;
    encoder.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_gets_compressed_copies_unless_it_has_current_ones() {
        let cache = tempfile::tempdir().unwrap();
        let text = b"a line of text\n".repeat(100);
        let own = [gzip(&text[..5]).unwrap(), gzip(&text[5..]).unwrap()].concat();
        let mut files = Files::from([
            ("a.css".to_owned(), text.clone()),
            ("a.css.br".to_owned(), brotli(b"outdated").unwrap()),
            ("a.css.gz".to_owned(), own.clone()),
            ("b.png".to_owned(), text.clone()),
        ]);
        remove_outdated(&mut files, &Job::silent(&[]));
        let room = Room::beside(&[], &files);
        add(&mut files, room, cache.path(), &Job::silent(&[])).unwrap();

        assert_eq!(files.len(), 4);
        assert_eq!(files["a.css.gz"], own);
        let mut restored = Vec::new();
        brotli::BrotliDecompress(&mut &files["a.css.br"][..], &mut restored).unwrap();
        assert_eq!(restored, text);

        add(&mut Files::new(), room, cache.path(), &Job::silent(&[])).unwrap();
        assert_eq!(fs::read_dir(cache.path()).unwrap().count(), 0);
    }

    #[test]
    fn the_copies_fill_only_the_room_that_an_image_has() {
        let cache = tempfile::tempdir().unwrap();
        let empty = (0..IMAGE_ENTRIES_MAX - 5).map(|index| (format!("a/{index}"), Vec::new()));
        let mut files = Files::from_iter(empty);
        files.insert("b.html".to_owned(), vec![b'b'; 600]);
        files.insert("c.html".to_owned(), vec![b'c'; 700]);

        let room = Room::beside(&[], &files);
        add(&mut files, room, cache.path(), &Job::silent(&[])).unwrap();
        assert_eq!(
            Vec::from_iter(files.split_off("b").into_keys()),
            ["b.html", "c.html", "c.html.br", "c.html.gz"]
        );
    }
}

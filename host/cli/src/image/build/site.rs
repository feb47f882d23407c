//! Makes the image of a static site: the server of the image `static`, the public files of a folder, and
//! compressed copies of them.
use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use flate2::Compression;
use flate2::write::GzEncoder;
use ignore::gitignore::GitignoreBuilder;
use minicloud_client::image::ImageDefaults;
use minicloud_daemon::static_server;
use sha2::{Digest, Sha256};

use super::cache::{Work, hex};
use super::folder::{self, Files};
use super::settings::SETTINGS_FILE;
use crate::input::text_file;
use crate::local_node::connect::holds_node;

const PROJECT_FILES: &[&str] = &[
    SETTINGS_FILE,
    "node_modules",
    "package.json",
    "package-lock.json",
];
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

pub fn build(site: &Path, work: &Work, defaults: &mut ImageDefaults) -> anyhow::Result<Vec<u8>> {
    let mut files = public_files(site)?;
    let cache = work.folder.join("compressed");
    add_compressed(&mut files, &cache).with_context(|| cache.display().to_string())?;

    let immutable = defaults.env.entry("STATIC_IMMUTABLE".to_owned());
    immutable.or_insert_with(|| "1".to_owned());
    folder::append(static_server(), &files)
}

fn public_files(site: &Path) -> anyhow::Result<Files> {
    let list = site.join(".dockerignore");
    let mut patterns = GitignoreBuilder::new("");
    if list.exists() {
        let shown = || list.display().to_string();
        for line in text_file::read(&list).with_context(shown)?.lines() {
            patterns
                .add_line(None, line.trim_start_matches("./"))
                .with_context(shown)?;
        }
    }
    let ignored = patterns.build()?;

    let files = folder::read(site, |path| {
        let whole = site.join(path);
        path == Path::new("")
            || is_public(path)
                && !holds_node(&whole)
                && !ignored.matched(path, whole.is_dir()).is_ignore()
    })?;

    let index = site.join("index.html");
    if index.is_file() && !files.contains_key("index.html") {
        bail!(
            "{} would not be published: take it out of .dockerignore, or replace the link by a file",
            index.display()
        );
    }
    Ok(files)
}

/// The files of the project around a site can have passwords.
fn is_public(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_compose = name.trim_start_matches("docker-").starts_with("compose.")
        && (name.ends_with(".yml") || name.ends_with(".yaml"));
    let is_of_project = is_compose || PROJECT_FILES.contains(&&*name);
    let is_private =
        name.ends_with(".env") || is_of_project && path.parent() == Some(Path::new(""));
    !is_private && (!name.starts_with('.') || name == ".well-known")
}

/// `cache` keeps the results for the next build.
fn add_compressed(files: &mut Files, cache: &Path) -> io::Result<()> {
    fs::create_dir_all(cache)?;
    let (mut added, mut used) = (Files::new(), BTreeSet::<PathBuf>::new());

    for (path, content) in files
        .iter()
        .filter(|(path, file)| is_compressible(path, file))
    {
        let hash = hex(&Sha256::digest(content));
        for (extension, compress) in [("br", brotli as Compress), ("gz", gzip)] {
            let (path, cached) = (format!("{path}.{extension}"), cache.join(&hash));
            if files.contains_key(&path) {
                continue;
            }

            let cached = cached.with_extension(extension);
            if !cached.exists() {
                fs::write(cache.join("partial"), compress(content)?)?;
                fs::rename(cache.join("partial"), &cached)?;
            }
            let compressed = fs::read(&cached)?;
            if (1..content.len() / 10 * 9).contains(&compressed.len()) {
                added.insert(path, compressed);
            }
            used.insert(cached);
        }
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
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn only_public_files_are_published() {
        let parent = tempfile::tempdir().unwrap();
        let site = parent.path().join("site");
        for path in [
            "../outside",
            ".env",
            ".git/config",
            ".well-known/security.txt",
            "compose.yml",
            "docs/compose.yml",
            "docs/.draft",
            "index.html",
            "prod.env",
            "node_modules/a.js",
            "dev/node.json",
            "keys/a.pem",
        ] {
            fs::create_dir_all(site.join(path).parent().unwrap()).unwrap();
            fs::write(site.join(path), "").unwrap();
        }
        fs::write(
            site.join(".dockerignore"),
            "\u{feff}# private\r\n./keys\r\n",
        )
        .unwrap();
        for (link, target) in [
            ("home.html", "index.html"),
            ("leaves", "../outside"),
            ("hidden", ".git/config"),
            ("dangling", "nothing"),
            ("docs/loop", ".."),
        ] {
            symlink(target, site.join(link)).unwrap();
        }

        let files = public_files(&site).unwrap();
        assert_eq!(
            Vec::from_iter(files.keys()),
            [
                ".well-known/security.txt",
                "docs/compose.yml",
                "home.html",
                "index.html"
            ]
        );

        fs::write(site.join(".dockerignore"), "*.html").unwrap();
        let error = public_files(&site).unwrap_err().to_string();
        assert!(error.contains("would not be published"), "{error}");
    }

    #[test]
    fn text_gets_compressed_copies_unless_it_has_them() {
        let cache = tempfile::tempdir().unwrap();
        let text = b"a line of text\n".repeat(100);
        let mut files = Files::from([
            ("a.css".to_owned(), text.clone()),
            ("a.css.gz".to_owned(), b"of the user".to_vec()),
            ("b.png".to_owned(), text.clone()),
        ]);
        add_compressed(&mut files, cache.path()).unwrap();

        assert_eq!(files.len(), 4);
        assert_eq!(files["a.css.gz"], b"of the user");
        let mut restored = Vec::new();
        brotli::BrotliDecompress(&mut &files["a.css.br"][..], &mut restored).unwrap();
        assert_eq!(restored, text);

        add_compressed(&mut Files::new(), cache.path()).unwrap();
        assert_eq!(fs::read_dir(cache.path()).unwrap().count(), 0);
    }
}

//! The files of one release in a folder or at a URL: `SHA256SUMS`, and an archive for each architecture.
//!
//! `cargo xtask dist` writes them, and `packaging/install.sh` reads them in the same way.
use std::fs::File;
use std::io::{self, BufReader, Read, Seek};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, bail, ensure};
use flate2::read::GzDecoder;
use minicloud_core::text;
use minicloud_node_base::limits::PROGRAM_BYTES_MAX;
use sha2::{Digest, Sha256};

const SUMS: &str = "SHA256SUMS";
const SUMS_BYTES_MAX: u64 = 64 << 10;
/// A download fails if nothing arrives for so many seconds.
const STALL_SECONDS: &str = "30";

pub(crate) struct Release {
    place: Place,
    /// The text of [`SUMS`].
    sums: String,
}

enum Place {
    Folder(PathBuf),
    Url(String),
}

impl Release {
    /// Returns `None` if `place` is neither a folder nor a URL.
    pub(crate) fn open(place: &Path) -> anyhow::Result<Option<Release>> {
        let is_url = |text: &&str| text.starts_with("https://") || text.starts_with("http://");
        let place = match place.to_str().filter(is_url) {
            Some(url) => Place::Url(url.trim_end_matches('/').to_owned()),
            None if place.is_dir() => Place::Folder(place.to_owned()),
            None => return Ok(None),
        };

        let sums = text::read(place.fetch(SUMS, SUMS_BYTES_MAX)?, SUMS_BYTES_MAX);
        let sums = sums.with_context(|| format!("cannot read {}", place.of(SUMS)))?;
        Ok(Some(Release { place, sums }))
    }

    /// Returns a temporary file with the binary for a machine, from an archive with the right checksum.
    pub(crate) fn binary(&self, machine: &str, arch: &str) -> anyhow::Result<File> {
        let (sum, name) = self.archive(machine, arch)?;
        let shown = self.place.of(name);
        let mut archive = self.place.fetch(name, PROGRAM_BYTES_MAX)?;
        let actual = checksum(&mut archive).with_context(|| format!("cannot read {shown}"))?;
        ensure!(
            actual.eq_ignore_ascii_case(sum),
            "the checksum of {shown} is wrong, so nothing was installed; download it again"
        );

        let path = format!("{}/bin/minicloud", name.trim_end_matches(".tar.gz"));
        let binary = unpack(archive, &path).with_context(|| format!("cannot unpack {shown}"))?;
        binary.with_context(|| format!("{shown} does not contain {path}; check the release"))
    }

    /// Returns the checksum and the name of the archive for an architecture.
    fn archive(&self, machine: &str, arch: &str) -> anyhow::Result<(&str, &str)> {
        let end = format!("-linux-{arch}.tar.gz");
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b".+-_".contains(&byte);
        let mut found = Vec::new();
        for (sum, name) in self.sums.lines().filter_map(|line| line.split_once(' ')) {
            let name = name.trim().trim_start_matches('*');
            if name.starts_with("minicloud-") && name.ends_with(&end) && name.bytes().all(is_plain)
            {
                found.push((sum, name));
            }
        }

        let sums = self.place.of(SUMS);
        match found[..] {
            [archive] => Ok(archive),
            [] => bail!(
                "{sums} lists no archive for {machine}, which has Linux on {arch}; check the release"
            ),
            _ => bail!("{sums} lists several versions; name one release"),
        }
    }
}

impl Place {
    fn of(&self, name: &str) -> String {
        match self {
            Place::Folder(folder) => folder.join(name).display().to_string(),
            Place::Url(url) => format!("{url}/{name}"),
        }
    }

    fn fetch(&self, name: &str, bytes_max: u64) -> anyhow::Result<File> {
        let shown = self.of(name);
        let Place::Folder(folder) = self else {
            return download(&shown, bytes_max);
        };

        let path = folder.join(name);
        ensure!(
            path.is_file(),
            "{shown} is missing; name a binary, or the folder or the URL of a release"
        );
        File::open(path).with_context(|| format!("cannot read {shown}"))
    }
}

/// curl knows the proxies and the certificates of the user.
fn download(url: &str, bytes_max: u64) -> anyhow::Result<File> {
    let mut file = tempfile::tempfile().context("cannot create a temporary file")?;
    let redirects = if url.starts_with("https:") {
        "=https"
    } else {
        "=http,https"
    };
    let mut curl = Command::new("curl")
        .args([
            "--fail",
            "--silent",
            "--show-error",
            "--location",
            "--globoff",
        ])
        .args([
            "--connect-timeout",
            STALL_SECONDS,
            "--speed-time",
            STALL_SECONDS,
        ])
        .args(["--proto-redir", redirects, "--url", url])
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .context("cannot run curl; install it, or download the release to a folder")?;

    // curl ends when its pipe is closed.
    let body = curl.stdout.take().expect("curl has this pipe");
    let copied = io::copy(&mut body.take(bytes_max + 1), &mut file);
    let outcome = curl.wait_with_output()?;
    let bytes = copied.with_context(|| format!("cannot store {url} in a temporary file"))?;
    ensure!(
        bytes <= bytes_max,
        "{url} is too large; check the URL of the release"
    );
    if !outcome.status.success() {
        let errors = String::from_utf8_lossy(&outcome.stderr);
        let cause = errors.lines().next().unwrap_or_default();
        bail!("cannot download {url} ({cause}); check the URL of the release");
    }

    file.rewind()?;
    Ok(file)
}

fn checksum(file: &mut File) -> io::Result<String> {
    let (mut hash, mut piece) = (Sha256::new(), vec![0; 256 << 10]);
    loop {
        match file.read(&mut piece)? {
            0 => break,
            length => hash.update(&piece[..length]),
        }
    }
    file.rewind()?;
    Ok(hex::encode(hash.finalize()))
}

fn unpack(archive: File, path: &str) -> io::Result<Option<File>> {
    let mut archive = tar::Archive::new(GzDecoder::new(BufReader::new(archive)));
    for entry in archive.entries()? {
        let entry = entry?;
        if entry.path()? == Path::new(path) {
            let mut binary = tempfile::tempfile()?;
            io::copy(&mut entry.take(PROGRAM_BYTES_MAX + 1), &mut binary)?;
            binary.rewind()?;
            return Ok(Some(binary));
        }
    }
    Ok(None)
}

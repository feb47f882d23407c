//! The program of an upgrade for a cluster whose machines have several architectures.
//!
//! A line names each architecture with the size of its binary. The binaries follow in that order.
//!
//! ```text
//! minicloud programs: aarch64=91000000 x86_64=98000000
//! ```
use std::io::{self, BufRead, BufReader, Read};
use std::ops::Range;

const START: &str = "minicloud programs:";
const HEADER_BYTES_MAX: u64 = 1 << 10;

/// Returns the first line for binaries with these architectures and sizes.
pub fn header<'a>(binaries: impl IntoIterator<Item = (&'a str, u64)>) -> String {
    let mut line = START.to_owned();
    for (arch, bytes) in binaries {
        line += &format!(" {arch}={bytes}");
    }
    line + "\n"
}

/// Returns the position of the binary for `arch`, or `None` if the file is no bundle.
pub fn find(file: impl Read, arch: &str) -> io::Result<Option<Range<u64>>> {
    let mut line = Vec::new();
    BufReader::new(file.take(HEADER_BYTES_MAX)).read_until(b'\n', &mut line)?;
    let Some(entries) = line.strip_prefix(START.as_bytes()) else {
        return Ok(None);
    };

    let mut start = line.len() as u64;
    for entry in String::from_utf8_lossy(entries).split_whitespace() {
        let (own, bytes) = entry.split_once('=').unwrap_or_default();
        let Some(end) = bytes
            .parse()
            .ok()
            .and_then(|bytes| start.checked_add(bytes))
        else {
            break;
        };
        if own == arch {
            return Ok(Some(start..end));
        }
        start = end;
    }

    let message =
        format!("the upgrade has no binary for {arch}; begin it again with a release that has one");
    Err(io::Error::new(io::ErrorKind::InvalidData, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_architecture_finds_its_binary() {
        let bundle = header([("aarch64", 3), ("x86_64", 5)]) + "armintel";
        let binary = |arch| {
            let range = find(bundle.as_bytes(), arch)?.unwrap();
            io::Result::Ok(&bundle[range.start as usize..range.end as usize])
        };

        assert_eq!(binary("aarch64").unwrap(), "arm");
        assert_eq!(binary("x86_64").unwrap(), "intel");
        assert!(binary("riscv64").is_err());
        assert_eq!(find(&b"\x7fELF"[..], "x86_64").unwrap(), None);
        for damaged in ["a=x b=1", "a=18446744073709551615 b=1", "b"] {
            assert!(find(format!("{START} {damaged}\n").as_bytes(), "b").is_err());
        }
    }
}

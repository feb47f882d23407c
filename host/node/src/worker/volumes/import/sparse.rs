//! Reads a file with holes from an archive in the format pax, which bsdtar writes by default.
//!
//! The crate `tar` would take the map of such a file for its content. The manual of GNU tar describes three versions
//! under "Storing Sparse Files": 0.0 and 0.1 have the map in the attributes, and 1.0 has it before the data.
use std::collections::VecDeque;
use std::ffi::OsStr;
use std::io::{self, Read};
use std::ops::Range;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

use tar::Entry;

use super::super::folder::refusal;

const BLOCK_BYTES: usize = 512;
/// The map of one file is in memory, and takes about as much as in the archive.
const MAP_BYTES_MAX: u64 = 16 << 20;

/// The attributes of a file with holes.
#[derive(Default)]
pub(super) struct Sparse {
    /// The header has another name, so that old programs do not take the entry for the file.
    pub(super) name: Option<PathBuf>,
    length: Option<u64>,
    major_version: u64,
    /// The offset and the length of each part that has data.
    map: Vec<u64>,
}

/// The content of the file, with zeros in the holes.
pub(super) struct Expanded<R> {
    data: R,
    parts: VecDeque<Range<u64>>,
    position: u64,
    length: u64,
}

impl Sparse {
    /// Returns `None` for any other entry.
    pub(super) fn of(entry: &mut Entry<'_, impl Read>) -> io::Result<Option<Sparse>> {
        // For another type, the crate would read the content into memory.
        let kind = entry.header().entry_type();
        if !kind.is_file() && !kind.is_contiguous() {
            return Ok(None);
        }

        let mut found: Option<Sparse> = None;
        for attribute in entry.pax_extensions()?.into_iter().flatten().flatten() {
            let Some(key) = attribute.key_bytes().strip_prefix(b"GNU.sparse.") else {
                continue;
            };

            let (sparse, value) = (found.get_or_insert_default(), attribute.value_bytes());
            match key {
                b"name" => sparse.name = Some(OsStr::from_bytes(value).into()),
                b"size" | b"realsize" => sparse.length = Some(number(value)?),
                b"major" => sparse.major_version = number(value)?,
                b"map" | b"offset" | b"numbytes" => {
                    for digits in value.split(|byte| *byte == b',') {
                        sparse.map.push(number(digits)?);
                    }
                }
                _ => {}
            }
        }
        Ok(found)
    }

    /// Returns the length and the content of the file. `data` is the entry, which has `stored_bytes`.
    pub(super) fn expand<R: Read>(
        mut self,
        mut data: R,
        mut stored_bytes: u64,
    ) -> io::Result<(u64, Expanded<R>)> {
        match self.major_version {
            0 => {}
            1 => {
                let mut limited = (&mut data).take(MAP_BYTES_MAX);
                self.map = read_map(&mut limited)?;
                stored_bytes = stored_bytes.saturating_sub(MAP_BYTES_MAX - limited.limit());
            }
            _ => return Err(invalid_map()),
        }

        let length = self.length.ok_or_else(invalid_map)?;
        let (mut parts, mut end, mut data_bytes) = (VecDeque::new(), 0, 0);
        for pair in self.map.chunks(2) {
            let &[offset, count] = pair else {
                return Err(invalid_map());
            };
            if offset < end || offset > length || count > length - offset {
                return Err(invalid_map());
            }

            end = offset + count;
            data_bytes += count;
            if count > 0 {
                parts.push_back(offset..end);
            }
        }
        if data_bytes != stored_bytes {
            return Err(invalid_map());
        }

        let content = Expanded {
            data,
            parts,
            position: 0,
            length,
        };
        Ok((length, content))
    }
}

/// Reads whole blocks with one number on each line: the count of the parts, and then two numbers for each.
fn read_map(data: &mut impl Read) -> io::Result<Vec<u64>> {
    let (mut parts, mut map, mut digits) = (None, Vec::new(), Vec::new());
    loop {
        let mut block = [0; BLOCK_BYTES];
        data.read_exact(&mut block).map_err(|_| invalid_map())?;

        for byte in block {
            if byte != b'\n' {
                digits.push(byte);
                continue;
            }

            match parts {
                None => parts = Some(number(&digits)?),
                Some(_) => map.push(number(&digits)?),
            }
            digits.clear();
            if parts.and_then(|parts| parts.checked_mul(2)) == Some(map.len() as u64) {
                return Ok(map);
            }
        }
    }
}

fn number(digits: &[u8]) -> io::Result<u64> {
    let text = std::str::from_utf8(digits).map_err(|_| invalid_map())?;
    text.parse().map_err(|_| invalid_map())
}

fn invalid_map() -> io::Error {
    refusal("the map of its holes is invalid or too large; create the archive without sparse files")
}

impl<R: Read> Read for Expanded<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let next = self.parts.front().cloned();
        let part = next.unwrap_or(self.length..self.length);
        let is_hole = self.position < part.start;
        let end = if is_hole { part.start } else { part.end };
        let wanted = (end - self.position).min(buffer.len() as u64) as usize;

        let count = if is_hole {
            buffer[..wanted].fill(0);
            wanted
        } else {
            self.data.read(&mut buffer[..wanted])?
        };
        self.position += count as u64;
        if self.position == part.end {
            self.parts.pop_front();
        }
        Ok(count)
    }
}

//! The limits of a project, and the budget that enforces them.
//!
//! Aliases, variables, `extends`, `include`, port ranges and env files all copy something, so a few
//! lines could grow to gigabytes. Whatever reads or copies must therefore charge the [`Budget`].
use std::cell::Cell;

use crate::place::{Error, Place, Result};
use crate::tree::{Kind, Node};

/// Largest size of one file on disk.
pub const FILE_BYTES_MAX: u64 = 16 << 20;
/// Largest number of values in a project, including keys, variables and all copies.
const VALUES_MAX: usize = 500_000;
/// Largest amount of text in a project: its files, their values, and all copies.
const TEXT_BYTES_MAX: usize = 64 << 20;
/// Largest number of services in a project. Networks, volumes, secrets and configs each have the same
/// limit.
pub(crate) const DECLARATIONS_MAX: usize = 20_000;
/// How often `include` and `extends` may load a file.
pub(crate) const LOADS_MAX: usize = 2_000;
/// Largest number of files and YAML documents that override each other.
pub(crate) const OVERRIDES_MAX: usize = 128;
/// Largest number of YAML documents in one file.
pub(crate) const DOCUMENTS_MAX: usize = 64;
/// How deep lists and mappings may be nested.
pub(crate) const DEPTH_MAX: usize = 64;
/// How deep `include` and `extends` may be nested.
pub(crate) const NESTING_MAX: usize = 32;
/// How deep variables may be nested, as in `${A:-${B:-x}}`.
pub(crate) const VARIABLE_DEPTH_MAX: usize = 16;
/// Largest number of ports in one range.
pub(crate) const PORT_RANGE_MAX: u16 = 1_024;
/// Largest length of the name of a project.
pub(crate) const PROJECT_NAME_CHARS_MAX: usize = 255;
/// Largest number of hosts and paths in the Traefik rules of a project.
pub(crate) const TRAEFIK_SCOPES_MAX: usize = 5_000;

/// How much a project has read and copied so far.
#[derive(Debug, Default)]
pub(crate) struct Budget(Cell<Size>);

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Size {
    pub values: usize,
    pub bytes: usize,
}

impl Budget {
    /// The error has no position.
    pub(crate) fn charge(&self, size: Size) -> Result<()> {
        let used = self.0.get().plus(size);
        self.0.set(used);

        let limit = if used.values > VALUES_MAX {
            format!("{VALUES_MAX} values")
        } else if used.bytes > TEXT_BYTES_MAX {
            format!("{} MiB of text", TEXT_BYTES_MAX >> 20)
        } else {
            return Ok(());
        };
        Err(Error::new(format!(
            "the project exceeds the limit of {limit}, including the copies that aliases, variables, extends and include make: copy less, or split the project"
        )))
    }

    pub(crate) fn charge_at(&self, size: Size, at: &Place) -> Result<()> {
        self.charge(size).map_err(|error| error.or_at(at))
    }
}

impl Size {
    /// One value with this many bytes.
    pub(crate) fn value(bytes: usize) -> Size {
        Size { values: 1, bytes }
    }

    /// Text that is no value of its own.
    pub(crate) fn text(bytes: usize) -> Size {
        Size { values: 0, bytes }
    }

    /// The size of a whole tree. The model copies the name of the file for each value, so it counts too.
    pub(crate) fn of(node: &Node) -> Size {
        let own = Size::value(node.at.file.len());
        match &node.kind {
            Kind::Scalar(scalar) => own.plus(Size::text(scalar.text.len())),
            Kind::List(list) => list.iter().map(Size::of).fold(own, Size::plus),
            Kind::Map(map) => map.entries.iter().fold(own, |size, entry| {
                size.plus(Size::value(entry.key.len()))
                    .plus(Size::of(&entry.value))
            }),
        }
    }

    fn plus(self, other: Size) -> Size {
        Size {
            values: self.values.saturating_add(other.values),
            bytes: self.bytes.saturating_add(other.bytes),
        }
    }
}

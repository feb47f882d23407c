//! The size of the binary.
use crate::figure::{Figure, Unit};
use crate::paths;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let bytes = std::fs::metadata(paths::program())?.len();
    Ok(vec![Figure::new(
        "size",
        "stripped binary with all bundled images",
        Unit::Megabytes,
        vec![bytes as f64 / 1e6],
    )])
}

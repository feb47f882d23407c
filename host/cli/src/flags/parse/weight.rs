//! The weight of a service on its routes.
use minicloud_core::limits::WEIGHT_MAX;

/// A percentage, or `none`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Weight(pub Option<u8>);

pub(crate) fn weight(text: &str) -> Result<Weight, String> {
    match text.strip_suffix('%').unwrap_or(text).parse() {
        Ok(percent @ ..=WEIGHT_MAX) => Ok(Weight(Some(percent))),
        _ if text == "none" => Ok(Weight(None)),
        _ => Err(format!(
            "invalid weight '{text}': use a percentage from 0 to 100, or none"
        )),
    }
}

//! Parses the availability of a node: `active`, `pause` or `drain`.
use clap::builder::{PossibleValuesParser, TypedValueParser};
use minicloud_core::state::Availability;

pub(crate) fn availability() -> impl TypedValueParser<Value = Availability> {
    PossibleValuesParser::new(["active", "pause", "drain"]).map(|text| match text.as_str() {
        "pause" => Availability::Pause,
        "drain" => Availability::Drain,
        _ => Availability::Active,
    })
}

//! Fuzz targets for the input that strangers, guests and workers control.
//!
//! A target is a function that takes any bytes, and panics if it finds a defect. `cargo xtask fuzz`
//! runs the targets under libFuzzer. The ordinary tests run them with the files in `corpus`, so a
//! finding becomes a test when its file is added there.
#![expect(clippy::unwrap_used, reason = "a panic is a finding")]

#[expect(dead_code, reason = "the tests of the engine use the other helpers")]
#[path = "../../../host/engine/tests/engine/support.rs"]
mod engine_node;
mod lines;
mod runtime;
pub mod targets;

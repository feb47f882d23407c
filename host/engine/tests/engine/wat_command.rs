//! Builds small commands from the text format.
use bytes::Bytes;

/// Builds a WASI 0.2 command. `module` is part of its core module, and `run` is the body of its
/// function `run`. The module can import `now` from `host`.
pub(crate) fn command(module: &str, run: &str) -> Bytes {
    let text = format!(
        r#"(component
            (import "wasi:clocks/monotonic-clock@0.2.0"
                (instance $clock (export "now" (func (result u64)))))
            (core func $now (canon lower (func $clock "now")))
            (core module $m {module} (func (export "run") (result i32) {run} i32.const 0))
            (core instance $i (instantiate $m (with "host" (instance (export "now" (func $now))))))
            (func $run (result (result)) (canon lift (core func $i "run")))
            (instance $r (export "run" (func $run)))
            (export "wasi:cli/run@0.2.0" (instance $r)))"#
    );
    wat::parse_str(text).unwrap().into()
}

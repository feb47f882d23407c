//! Runs the target `join` under libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| minicloud_fuzz::targets::join::run(input));

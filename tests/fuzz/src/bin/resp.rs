//! Runs the target `resp` under libFuzzer.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| minicloud_fuzz::targets::resp::run(input));

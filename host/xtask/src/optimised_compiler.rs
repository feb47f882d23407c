//! The options of Cargo for the binaries of the slow tests. Decision 14 says why.

/// With these optimised, a node compiles an interpreter in seconds, and not in minutes.
const COMPILER: [&str; 13] = [
    "brotli",
    "cranelift-assembler-x64",
    "cranelift-bforest",
    "cranelift-bitset",
    "cranelift-codegen",
    "cranelift-codegen-shared",
    "cranelift-control",
    "cranelift-entity",
    "cranelift-frontend",
    "cranelift-native",
    "wasmparser",
    "wasmtime-environ",
    "wasmtime-internal-cranelift",
];

pub(crate) fn options() -> Vec<String> {
    let levels = COMPILER
        .map(|package| (package, 1))
        .into_iter()
        .chain([("regalloc2", 2)]);
    Vec::from_iter(levels.map(|(package, level)| {
        format!("--config=profile.dev.package.{package}.opt-level={level}")
    }))
}

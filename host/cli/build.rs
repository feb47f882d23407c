//! Sets `cfg(has_node)` if this program can run a node. Without it, the program only operates other machines.
use std::env;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(has_node)");

    let is_linux = env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system == "linux");
    if is_linux && !cfg!(feature = "without-node") {
        println!("cargo::rustc-cfg=has_node");
    }
}

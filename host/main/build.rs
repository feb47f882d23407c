//! Makes a release binary 4 MB smaller, if the linker supports it: merges identical functions, and
//! packs relocations.
use std::path::PathBuf;
use std::process::Command;

/// The first version of glibc that supports packed relocations.
const GLIBC_PACKED_RELOCATIONS: (u32, u32) = (2, 36);

fn main() {
    println!("cargo::rerun-if-changed=build.rs");

    let is = |name: &str, value: &str| std::env::var(name).is_ok_and(|set| set == value);
    let is_linux =
        is("TARGET", "x86_64-unknown-linux-gnu") && is("HOST", "x86_64-unknown-linux-gnu");
    if !is("PROFILE", "release") || !is_linux || !links_with_lld() {
        return;
    }

    println!("cargo::rustc-link-arg-bins=-Wl,--icf=all");
    if glibc().is_some_and(|version| version >= GLIBC_PACKED_RELOCATIONS) {
        println!("cargo::rustc-link-arg-bins=-Wl,-z,pack-relative-relocs");
    }
}

/// Whether the toolchain includes the linker lld. If it does, rustc links with it.
fn links_with_lld() -> bool {
    let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    let Ok(output) = rustc.args(["--print", "sysroot"]).output() else {
        return false;
    };

    let sysroot = PathBuf::from(String::from_utf8_lossy(&output.stdout).trim());
    sysroot
        .join("lib/rustlib/x86_64-unknown-linux-gnu/bin/gcc-ld/ld.lld")
        .is_file()
}

/// The version of glibc on this machine, against which the binary is linked.
fn glibc() -> Option<(u32, u32)> {
    let output = Command::new("getconf")
        .arg("GNU_LIBC_VERSION")
        .output()
        .ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    let (major, minor) = text.trim().strip_prefix("glibc ")?.split_once('.')?;
    Some((major.parse().ok()?, minor.parse().ok()?))
}

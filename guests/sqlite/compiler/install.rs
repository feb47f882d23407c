//! Installs a C compiler for WebAssembly, which needs only Node.js. See decision 38.
//!
//! The build script of the node, `cargo xtask` and `minicloud build` include this file with
//! `#[path]`, so it uses only the standard library.
use std::fs;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// The name and the text of each file of an installation. The lock file pins the package by its hash.
const FILES: [(&str, &str); 3] = [
    ("package.json", include_str!("package.json")),
    ("package-lock.json", include_str!("package-lock.json")),
    ("llvm.mjs", include_str!("llvm.mjs")),
];
const HEADERS: &str = "node_modules/@yowasp/clang/gen/llvm-resources.tar";

/// Fast API calls crash WASI in some versions of Node.js. The last two options make V8 spend less time
/// on the parts of LLVM that hardly run.
const NODE: &str = "node --no-warnings --no-turbo-fast-api-calls --wasm-lazy-validation \
    --wasm-tiering-budget=30000000";

/// Each program, and the variable by which the crate `cc` finds it.
const TOOLS: [(&str, &str); 2] = [("clang", "CC_wasm32_wasip2"), ("ar", "AR_wasm32_wasip2")];

/// Installs the compiler in a new folder below `cache`, unless it is there. Returns the environment
/// variables that Cargo needs.
///
/// Several processes may call this at once.
pub(crate) fn install(cache: &Path) -> Result<Vec<(&'static str, PathBuf)>, String> {
    let mut version = DefaultHasher::new();
    (FILES, NODE).hash(&mut version);
    let folder = cache.join(format!("clang-{:016x}", version.finish()));
    let folder = std::path::absolute(folder).map_err(|error| error.to_string())?;

    if !folder.is_dir() {
        // The folder gets its name only when it is complete.
        let staging = folder.with_extension(std::process::id().to_string());
        let result = fill(&staging)
            .and_then(|()| fs::rename(&staging, &folder).map_err(|error| error.to_string()));
        fs::remove_dir_all(&staging).ok();

        if let Err(error) = result
            && !folder.is_dir()
        {
            let cache = cache.display();
            return Err(format!("cannot install the C compiler in {cache}: {error}"));
        }
    }

    Ok(Vec::from(
        TOOLS.map(|(tool, variable)| (variable, folder.join(tool))),
    ))
}

fn fill(folder: &Path) -> Result<(), String> {
    write_files(folder).map_err(|error| error.to_string())?;

    let npm = [
        "ci",
        "--ignore-scripts",
        "--no-audit",
        "--no-fund",
        "--loglevel=warn",
    ];
    run(folder, "npm", &npm, "install Node.js 20 or later")?;

    let tar = ["-xf", HEADERS, "-C", "sysroot", "include"];
    run(folder, "tar", &tar, "install tar")
}

fn write_files(folder: &Path) -> std::io::Result<()> {
    fs::create_dir_all(folder.join("sysroot"))?;
    for (name, text) in FILES {
        fs::write(folder.join(name), text)?;
    }

    for (tool, _) in TOOLS {
        let script = format!("#!/bin/sh\nexec {NODE} \"${{0%/*}}/llvm.mjs\" {tool} \"$@\"\n");
        fs::write(folder.join(tool), script)?;
        fs::set_permissions(folder.join(tool), fs::Permissions::from_mode(0o755))?;
    }
    Ok(())
}

/// `hint` says what to do if the program is missing.
fn run(folder: &Path, program: &str, args: &[&str], hint: &str) -> Result<(), String> {
    let output = Command::new(program)
        .args(args)
        .current_dir(folder)
        .stdin(Stdio::null())
        .output()
        .map_err(|error| format!("cannot start {program} ({error}); {hint}"))?;

    // npm only warns of a file that it cannot write.
    let errors = String::from_utf8_lossy(&output.stderr);
    if output.status.success() && !errors.contains("TAR_ENTRY_ERROR") {
        return Ok(());
    }

    let reason = errors.lines().take(3).collect::<Vec<_>>().join("; ");
    Err(format!("{program} failed: {reason}"))
}

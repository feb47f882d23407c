//! Embeds the folders `adapters` and `templates` in the binary.
use std::fmt::Write as _;
use std::io;
use std::path::{Path, PathBuf};

/// What tools leave in these folders when somebody works there.
const GENERATED: &[&str] = &["node_modules", "target", "__pycache__", "venv"];

fn main() -> io::Result<()> {
    // `env!` could name another clone: see the script of the package `minicloud-bundled`.
    let variable = |name| {
        std::env::var(name)
            .map(PathBuf::from)
            .map_err(io::Error::other)
    };
    let root = variable("CARGO_MANIFEST_DIR")?.join("../..");

    let mut code = String::from("&[\n");
    for folder in ["adapters", "templates"] {
        println!("cargo::rerun-if-changed={}", root.join(folder).display());
        list(&root, folder, &mut code)?;
    }
    code.push(']');
    std::fs::write(variable("OUT_DIR")?.join("embedded.rs"), code)
}

fn list(root: &Path, folder: &str, code: &mut String) -> io::Result<()> {
    let mut names = Vec::new();
    for entry in std::fs::read_dir(root.join(folder))? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }
    names.sort();

    for name in names {
        let (path, is_adapter) = (format!("{folder}/{name}"), folder.starts_with("adapters"));
        let source = root.join(&path);
        if !source.is_dir() {
            let _ = writeln!(code, "    ({path:?}, include_bytes!({source:?})),");
        } else if !(name.starts_with('.')
            || GENERATED.contains(&name.as_str())
            || is_adapter && name == "tests")
        {
            list(root, &path, code)?;
        }
    }
    Ok(())
}

//! The definitions of interfaces that `minicloud build` gives to build commands.
//!
//! `build.rs` takes those of WASI from the crates `wasip2` and `wasip3`, and the others from the
//! folder `wit`.
use std::path::Path;

/// The path of each file inside `deps`, and its text.
const FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/wit.rs"));

/// Writes the definitions to `deps` in `folder`, where WIT tools look for the packages that a world
/// uses.
pub fn write_wit_deps(folder: &Path) -> std::io::Result<()> {
    for (name, text) in FILES {
        let path = folder.join("deps").join(name);
        if let Some(parent) = path.parent() {
            std::fs::create_dir_all(parent)?;
        }
        std::fs::write(path, text)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The worlds of users name exact versions. An update of `wasip2` or `wasip3` must not remove one.
    #[test]
    fn the_documented_versions_are_defined() {
        for package in [
            "wasi:cli@0.2.12",
            "wasi:http@0.2.12",
            "wasi:cli@0.3.2",
            "wasi:http@0.3.2",
            "wasi:config@0.2.0-rc.1",
            "wasi:keyvalue@0.2.0-draft",
            "wasi:keyvalue@0.2.0-draft2",
            "wasi:logging@0.1.0-draft",
            "minicloud:task@0.1.0",
        ] {
            let header = format!("package {package};");
            assert!(
                FILES.iter().any(|(_, text)| text.contains(&header)),
                "{package} is missing"
            );
        }
    }
}

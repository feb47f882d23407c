//! Turns WebAssembly text and core modules for WASI preview 1 into components, and lists the
//! imports and exports of a component.
//!
//! A guest does this in a sandbox, on an engine in this process, because the input is not trusted.
use std::borrow::Cow;
use std::path::Path;

use anyhow::Context;
use minicloud_bundled::{run_componentize, write_wit_deps};
use minicloud_core::text;

/// The first bytes of the binary format.
const MAGIC: &[u8] = b"\0asm";
const WORLD: &str = "wit/world.wit";

/// The names of the interfaces that a component imports and exports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct World {
    pub imports: Vec<String>,
    pub exports: Vec<String>,
}

/// Converts `input` to a component. Returns the component and its world. The compiled guest may be
/// kept in `data_dir`.
pub async fn run(input: &[u8], data_dir: &Path) -> anyhow::Result<(Vec<u8>, World)> {
    convert(&[("input", &clean(input)?)], data_dir).await
}

/// Like [`run`], for a core module that imports the only world of `wit`. That can use the definitions of WASI.
pub(crate) async fn for_world(
    module: &[u8],
    wit: &[u8],
    data_dir: &Path,
) -> anyhow::Result<Vec<u8>> {
    Ok(convert(&[("input", module), (WORLD, wit)], data_dir)
        .await?
        .0)
}

/// Makes a component of an interpreter for another host, with `glue` in the text format for that host, and plugs it into
/// `user`. The glue exports the world of `wit`.
pub(crate) async fn composed(
    module: &[u8],
    wit: &[u8],
    glue: &[u8],
    user: &[u8],
    data_dir: &Path,
) -> anyhow::Result<Vec<u8>> {
    let files = [
        ("input", module),
        (WORLD, wit),
        ("glue.wat", glue),
        ("user.wasm", user),
    ];
    Ok(convert(&files, data_dir).await?.0)
}

/// The guest decides by the names of the files what to do.
async fn convert(files: &[(&str, &[u8])], data_dir: &Path) -> anyhow::Result<(Vec<u8>, World)> {
    let work = tempfile::tempdir().context("cannot create a temporary directory")?;
    let write = || {
        for (name, content) in files {
            if *name == WORLD {
                write_wit_deps(&work.path().join("wit"))?;
            }
            std::fs::write(work.path().join(name), content)?;
        }
        std::io::Result::Ok(())
    };
    write().context("cannot write to the temporary directory")?;

    let lines = run_componentize(work.path(), data_dir).await?;
    let component = std::fs::read(work.path().join("output"))
        .context("the guest has not written the component")?;
    Ok((component, World::parse(&lines)))
}

/// Returns the binary format as it is, and the text format as clean text.
fn clean(input: &[u8]) -> anyhow::Result<Cow<'_, [u8]>> {
    if input.starts_with(MAGIC) {
        return Ok(input.into());
    }
    let text =
        text::decode(input).context("the file is neither WebAssembly nor its text format")?;
    Ok(text.into_bytes().into())
}

impl World {
    /// Parses the output of the guest: a line `import NAME` or `export NAME` for each interface.
    fn parse(lines: &[String]) -> World {
        let names = |kind: &str| {
            lines
                .iter()
                .filter_map(|line| line.strip_prefix(kind))
                .map(str::to_owned)
                .collect()
        };

        World {
            imports: names("import "),
            exports: names("export "),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROGRAM: &str = r#"(module
        (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32)))
        (memory (export "memory") 1)
        (func (export "_start") (call $exit (i32.const 0))))"#;

    #[tokio::test(flavor = "multi_thread")]
    async fn text_is_converted_to_a_component() {
        let data_dir = tempfile::tempdir().unwrap();
        let (component, world) = run(PROGRAM.as_bytes(), data_dir.path()).await.unwrap();
        assert_eq!(&component[..8], b"\0asm\x0d\0\x01\0");
        assert!(
            world
                .exports
                .iter()
                .any(|name| name.starts_with("wasi:cli/run@0.2.")),
            "{world:?}"
        );
        assert!(
            world
                .imports
                .iter()
                .any(|name| name.starts_with("wasi:cli/exit@0.2.")),
            "{world:?}"
        );
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn invalid_input_returns_the_error_of_the_guest() {
        let data_dir = tempfile::tempdir().unwrap();
        let error = run(b"#!/bin/sh", data_dir.path())
            .await
            .unwrap_err()
            .to_string();
        assert!(
            error.contains("neither WebAssembly nor its text format"),
            "{error}"
        );
    }

    #[test]
    fn text_can_come_from_any_editor() {
        let text = ";; a comment\n(module)\n";
        for file in minicloud_node_base::text_file::as_editors_save(text) {
            assert_eq!(clean(&file).unwrap(), text.as_bytes());
        }

        let binary = b"\0asm\x01\0\0\0\r\n\xff";
        assert_eq!(clean(binary).unwrap(), &binary[..]);
    }
}

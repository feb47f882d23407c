//! Collects the licences of the libraries in the binary: those of the host, of the guests and of the web pages.
use std::fs;
use std::path::Path;

use anyhow::Context;

use super::text;
use crate::{run, setup};

const INTRODUCTION: &str = "\
minicloud contains the following software of others. The source code of each Rust library is in the crate of that name and
version, and that of each JavaScript library in its npm package.

rust-library.html has the notices of the standard library of Rust. The WebAssembly components also contain wasi-libc
(Apache-2.0 WITH LLVM-exception), with parts of musl (MIT) and cloudlibc (BSD-2-Clause). SQLite is in the public domain. QuickJS (MIT)
is a part of the crate rquickjs-sys.
";
const TEMPLATE: &str = "{{#each licenses}}
----------------------------------------
{{#each used_by}}
{{{crate.name}}} {{{crate.version}}}
{{/each}}

{{{text}}}
{{/each}}
";
/// The title of each part, and the options that select its packages. The first one names the manifest.
const RUST: [(&str, &[&str]); 4] = [
    (
        "The program",
        &[
            "--manifest-path=host/main/Cargo.toml",
            "--target=x86_64-unknown-linux-gnu",
            "--target=aarch64-unknown-linux-gnu",
        ],
    ),
    (
        "The bundled components",
        &[
            "--manifest-path=guests/Cargo.toml",
            "--workspace",
            "--target=wasm32-wasip2",
        ],
    ),
    (
        "The components with SQLite",
        &[
            "--manifest-path=guests/sqlite/Cargo.toml",
            "--workspace",
            "--target=wasm32-wasip2",
        ],
    ),
    (
        "The interpreter for Node.js",
        &[
            "--manifest-path=guests/node/Cargo.toml",
            "--target=wasm32-wasip2",
        ],
    ),
];
/// The title of each page, and its folder in `web`.
const PAGES: [(&str, &str); 2] = [
    ("The dashboard", "dashboard"),
    ("The page of DockerCoins", "."),
];

/// Writes the notices to a folder.
pub(super) fn write(folder: &Path) -> anyhow::Result<()> {
    let work = run::target_dir().join("notices");
    fs::create_dir_all(&work)?;
    let mut notices = INTRODUCTION.to_owned();
    for (title, selection) in RUST {
        notices += &format!(
            "\n======== {title} ========\n{}",
            of_crates(selection, &work)?
        );
    }
    for (title, page) in PAGES {
        notices += &format!("\n======== {title} ========\n{}", of_page(page, &work)?);
    }
    super::write(&folder.join("notices"), notices.as_bytes(), 0o644)?;

    let sysroot = run::output("rustc", &["--print", "sysroot"]).context("cannot run rustc")?;
    let library = Path::new(&sysroot).join("share/doc/rust/COPYRIGHT-library.html");
    let content =
        fs::read(&library).with_context(|| format!("cannot read {}", library.display()))?;
    super::write(&folder.join("rust-library.html"), &content, 0o644)
}

fn of_crates(selection: &[&str], work: &Path) -> anyhow::Result<String> {
    let [settings, template, output] =
        ["about.toml", "about.hbs", "crates"].map(|name| work.join(name));
    let ignored =
        "ignore-build-dependencies = true\nignore-dev-dependencies = true\nprivate.ignore = true";
    fs::write(
        &settings,
        format!("accepted = [{}]\n{ignored}\n", allowed_licences()?),
    )?;
    fs::write(&template, TEMPLATE)?;

    // With a network, cargo-about would also ask the repositories of the crates.
    run::cargo(&["fetch", "--quiet", "--locked", selection[0]])?;
    let generate = [
        "generate",
        "--frozen",
        "--fail",
        "--config",
        text(&settings)?,
        "--output-file",
        text(&output)?,
    ];
    run::program(
        ".",
        &setup::cargo_about()?,
        &[&generate, selection, &[text(&template)?]].concat(),
    )?;
    Ok(fs::read_to_string(output)?)
}

/// Returns the items of the list in `deny.toml`.
fn allowed_licences() -> anyhow::Result<String> {
    let rules = fs::read_to_string(run::root().join("deny.toml"))?;
    let list = rules
        .split_once("\nallow = [")
        .and_then(|(_, rest)| rest.split_once(']'));
    Ok(list.context("deny.toml allows no licences")?.0.to_owned())
}

fn of_page(page: &str, work: &Path) -> anyhow::Result<String> {
    let out = work.join("page");
    let build = [
        "exec",
        "--no",
        "--",
        "vite",
        "build",
        page,
        "--mode=notices",
        "--emptyOutDir",
        "--outDir",
        text(&out)?,
    ];
    run::quietly_in("web", "npm", &build)?;
    Ok(fs::read_to_string(out.join(".vite/license.md"))?)
}

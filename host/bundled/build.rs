//! Builds the web pages and the guests, and embeds the dashboard, the bundled images and the definitions of
//! interfaces in the binary.
//!
//! The guests are a separate workspace with a target directory of their own, because Cargo cannot
//! run two builds in the same target directory at once.
#[path = "../../guests/sqlite/compiler/install.rs"]
mod c_compiler;
#[path = "../../wit/crates.rs"]
mod crates;
#[path = "../../web/node_js.rs"]
mod node_js;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use sha2::{Digest as _, Sha256};

const WASM_TARGET: &str = "wasm32-wasip2";
/// The guests that are embedded as images. Each image has the name of its guest.
const BUNDLED: &[&str] = &[
    "rng", "hasher", "worker", "webui", "redis", "registry", "static", "external", SQLITE,
];
/// The guests that the feature `dockercoins-only` keeps.
const DOCKERCOINS: &[&str] = &["rng", "hasher", "worker", "webui", "redis"];
const IS_COMPLETE: bool = !cfg!(feature = "dockercoins-only");
/// The images whose data a second instance would damage, and the section that says so. `minicloud_core::image_sections`
/// reads it.
const SINGLE: &[&str] = &["registry", SQLITE];
const SINGLE_SECTION: &[u8] = b"\x00\x11\x10minicloud:single";
/// The guest that needs a C compiler. Its folder is a workspace of its own.
const SQLITE: &str = "sqlite";
/// The job that `minicloud build` combines with SQL files. It belongs to the workspace of [`SQLITE`].
const MIGRATE: &str = "migrate";
/// The guest that `minicloud build` runs. It is embedded too, but not as an image.
const COMPONENTIZE: &str = "componentize";
/// The guest that `minicloud build` adds to an image with programs.
const SHELL: &str = "shell";
/// The interpreter that `minicloud build` adds to a Node.js application. It needs the C compiler too.
const NODE: &str = "node";
/// The event loop that `minicloud build` composes with the interpreter of a Ruby image.
const RUBY: &str = "ruby";
/// The shared library that `minicloud build` adds to a Python image.
const KDF: &str = "kdf";
/// The highest compression level. It is slow, but only the build pays for it.
const DEFLATE_LEVEL: u8 = 10;

fn main() {
    if let Err(message) = build() {
        // Cargo shows this line last, so it says what to do.
        println!("cargo::error={message}");
    }
}

fn build() -> Result<(), String> {
    // `env!` could name another clone: clones that share a target directory also share this script
    // in compiled form.
    let package = std::env::var("CARGO_MANIFEST_DIR").map_err(|error| error.to_string())?;
    let root = Path::new(&package)
        .ancestors()
        .nth(2)
        .ok_or("the package is not inside the repository")?
        .to_owned();

    for input in [
        "web/src",
        "web/dashboard",
        "web/index.html",
        "web/package.json",
        "web/package-lock.json",
        "web/vite.config.ts",
        "guests/Cargo.toml",
        "guests/Cargo.lock",
        "guests/.cargo/config.toml",
        "host/keys",
        "host/shell",
        "adapters/javascript/node/node.keys",
        "adapters/javascript/node/pm2.keys",
        "adapters/python/wit/trust.wit",
        "adapters/ruby/interpreter.wit",
        "wit",
    ] {
        println!("cargo::rerun-if-changed={}", root.join(input).display());
    }

    for guest in BUNDLED.iter().chain(&[
        COMPONENTIZE,
        KDF,
        NODE,
        RUBY,
        SHELL,
        "common",
        "io",
        "modes",
    ]) {
        println!(
            "cargo::rerun-if-changed={}",
            root.join("guests").join(guest).display()
        );
    }

    node_js::check()?;
    add_target()?;
    build_web(&root.join("web"))?;
    build_guests(&root.join("guests"))?;
    if IS_COMPLETE {
        for workspace in [SQLITE, NODE] {
            build_with_c(&root.join("guests"), workspace)?;
        }
    }

    let out = PathBuf::from(std::env::var_os("OUT_DIR").ok_or("OUT_DIR is not set")?);
    embed(&root.join("guests"), &out)?;
    embed_dashboard(&root.join("web/dist-dashboard"), &out)?;
    embed_wit(&root, &out)
}

fn build_web(web: &Path) -> Result<(), String> {
    if is_newer(
        &web.join("package-lock.json"),
        &web.join("node_modules/.package-lock.json"),
    ) {
        run(
            Command::new("npm")
                .args(["ci", "--ignore-scripts", "--no-audit", "--no-fund"])
                .current_dir(web),
            "the web page needs npm and its registry",
        )?;
    }

    run(
        Command::new("npm").args(["run", "build"]).current_dir(web),
        "the web page needs npm and its registry",
    )
}

/// Whether `source` is newer than `output`, or `output` is missing.
fn is_newer(source: &Path, output: &Path) -> bool {
    let modified = |path: &Path| {
        path.metadata()
            .and_then(|metadata| metadata.modified())
            .ok()
    };

    match (modified(source), modified(output)) {
        (Some(source), Some(output)) => source > output,
        _ => true,
    }
}

fn build_guests(guests: &Path) -> Result<(), String> {
    let mut cargo = cargo_build(guests);
    cargo.args(["--target-dir", "target"]);
    if !IS_COMPLETE {
        cargo.args(DOCKERCOINS.iter().map(|guest| format!("--package={guest}")));
    }
    run(&mut cargo, "the bundled images need the registry of Cargo")
}

/// `cargo install` has no step in which a user would add the target.
fn add_target() -> Result<(), String> {
    let rustc = std::env::var_os("RUSTC").unwrap_or_else(|| "rustc".into());
    let library = Command::new(rustc)
        .args(["--print", "target-libdir", "--target", WASM_TARGET])
        .output();
    let is_missing = library
        .is_ok_and(|output| !Path::new(String::from_utf8_lossy(&output.stdout).trim()).is_dir());
    if !is_missing {
        return Ok(());
    }
    run(
        Command::new("rustup").args(["target", "add", WASM_TARGET]),
        &format!("install the Rust target {WASM_TARGET}"),
    )
}

/// `cargo xtask sqlite` sets the same variables, so that the C code is compiled only once.
fn build_with_c(guests: &Path, workspace: &str) -> Result<(), String> {
    let compiler = c_compiler::install(&guests.join("target"))?;
    run(
        cargo_build(&guests.join(workspace))
            .args(["--locked", "--target-dir", "../target"])
            .env_remove("CFLAGS")
            .envs(compiler),
        "its C compiler needs Node.js 20 or later",
    )
}

fn cargo_build(workspace: &Path) -> Command {
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo
        .args(["build", "--release", "--target", WASM_TARGET])
        .current_dir(workspace);

    // These variables from the outer Cargo apply only to the host.
    for name in [
        "RUSTFLAGS",
        "CARGO_ENCODED_RUSTFLAGS",
        "RUSTC_WORKSPACE_WRAPPER",
        "CARGO_TARGET_DIR",
        "CARGO_BUILD_TARGET",
    ] {
        cargo.env_remove(name);
    }
    cargo
}

/// Runs a program. If it fails, prints its output, and adds `hint` to the error.
fn run(command: &mut Command, hint: &str) -> Result<(), String> {
    let name = format!("{command:?}");
    let output = command
        .output()
        .map_err(|error| format!("cannot start {name} ({error}); {hint}"))?;
    if output.status.success() {
        return Ok(());
    }

    eprintln!(
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    Err(format!("{name} failed; {hint}"))
}

/// Writes `bundled.rs`, with the compressed component and the default settings of each image,
/// `left_out.rs` with the names of the other images, and a file for each of the
/// guests [`COMPONENTIZE`], [`KDF`], [`MIGRATE`], [`NODE`], [`RUBY`] and [`SHELL`].
fn embed(guests: &Path, out: &Path) -> Result<(), String> {
    let write = |name: &str, code: String| {
        std::fs::write(out.join(format!("{name}.rs")), code)
            .map_err(|error| format!("{name}.rs: {error}"))
    };
    let is_built = |guest: &&str| IS_COMPLETE || DOCKERCOINS.contains(guest);
    let (built, left_out): (Vec<&str>, Vec<&str>) = BUNDLED.iter().copied().partition(is_built);
    write("left_out", format!("&{left_out:?}"))?;

    let mut code = String::from("&[\n");
    for guest in built {
        let packed = pack(guests, guest, out)?;
        let defaults = defaults(guests, guest)?;
        let _ = writeln!(
            code,
            "    Bundled {{ name: {guest:?}, defaults: {defaults:?}, packed: {packed} }},"
        );
    }
    write("bundled", code + "]")?;

    for tool in [COMPONENTIZE, KDF, MIGRATE, NODE, RUBY, SHELL] {
        let packed = match IS_COMPLETE {
            true => format!("Some({})", pack(guests, tool, out)?),
            false => "None".to_owned(),
        };
        write(tool, packed)?;
    }
    Ok(())
}

/// Compresses the component of a guest. Returns the Rust expression that creates its `Packed`.
fn pack(guests: &Path, guest: &str, out: &Path) -> Result<String, String> {
    let path = guests
        .join("target")
        .join(WASM_TARGET)
        .join("release")
        .join(format!("{guest}.wasm"));
    let mut component =
        std::fs::read(&path).map_err(|error| format!("{}: {error}", path.display()))?;
    if SINGLE.contains(&guest) {
        component.extend_from_slice(SINGLE_SECTION);
    }

    let packed = miniz_oxide::deflate::compress_to_vec(&component, DEFLATE_LEVEL);
    std::fs::write(out.join(format!("{guest}.deflate")), packed)
        .map_err(|error| format!("{guest}.deflate: {error}"))?;

    let digest: [u8; 32] = Sha256::digest(&component).into();
    let size = component.len();
    Ok(format!(
        "Packed {{ digest: {digest:?}, size: {size}, deflated: include_bytes!(concat!(env!(\"OUT_DIR\"), \"/{guest}.deflate\")) }}"
    ))
}

/// The settings for services in `[package.metadata.minicloud]` of a guest, as TOML.
fn defaults(guests: &Path, guest: &str) -> Result<String, String> {
    const KEYS: &[&str] = &[
        "args",
        "env",
        "concurrency",
        "http-port",
        "ports",
        "volumes",
    ];
    let manifest = guests.join(guest).join("Cargo.toml");
    let manifest = std::fs::read_to_string(&manifest)
        .map_err(|error| format!("{}: {error}", manifest.display()))?;
    let manifest: toml::Table = manifest
        .parse()
        .map_err(|error| format!("guests/{guest}/Cargo.toml: {error}"))?;

    let metadata = manifest
        .get("package")
        .and_then(|package| package.get("metadata"))
        .and_then(|metadata| metadata.get("minicloud"));
    let mut defaults = metadata
        .and_then(toml::Value::as_table)
        .cloned()
        .unwrap_or_default();
    defaults.retain(|key, _| KEYS.contains(&key));
    Ok(defaults.to_string())
}

/// Writes `dashboard.rs`, with the path and the content of each file. It refers to copies, because another build
/// of the page removes the originals.
fn embed_dashboard(built: &Path, out: &Path) -> Result<(), String> {
    let write = || -> std::io::Result<()> {
        let mut names = vec!["index.html".to_owned()];
        for entry in std::fs::read_dir(built.join("assets"))? {
            names.push(format!("assets/{}", entry?.file_name().to_string_lossy()));
        }
        names.sort();

        let mut code = String::from("&[\n");
        for (number, name) in names.iter().enumerate() {
            let copy = out.join(format!("dashboard-{number}"));
            std::fs::copy(built.join(name), &copy)?;
            let _ = writeln!(code, "    ({name:?}, include_bytes!({copy:?})),");
        }
        std::fs::write(out.join("dashboard.rs"), code + "]")
    };
    write().map_err(|error| format!("{}: {error}", built.display()))
}

/// Writes `wit.rs`, with the path and the text of each file in the folder `deps` that build commands
/// get.
fn embed_wit(root: &Path, out: &Path) -> Result<(), String> {
    let [wasip2, wasip3] =
        crates::folders(&root.join("guests"), WASM_TARGET, ["wasip2", "wasip3"])?;

    let mut code = String::from("&[\n");
    for (folder, prefix) in [
        (wasip2.join("wit/deps"), "wasip2-"),
        (wasip3.join("wit/deps"), "wasip3-"),
        (root.join("wit/deps"), ""),
        (root.join("wit"), "minicloud/"),
        (root.join("wit/worlds"), "minicloud/"),
    ] {
        let names = wit_files(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
        for name in names {
            let source = folder.join(&name);
            let _ = writeln!(code, "    (\"{prefix}{name}\", include_str!({source:?})),");
        }
    }
    code.push(']');
    std::fs::write(out.join("wit.rs"), code).map_err(|error| format!("wit.rs: {error}"))
}

/// The sorted names of the `.wit` files in a folder.
fn wit_files(folder: &Path) -> std::io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if name.ends_with(".wit") {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}

//! Writes the macro call for the bindings of `wasi:tls`, because the macro needs a literal path.
//!
//! The definitions come from the crate that implements the interface in the engine.
#[path = "../../../wit/crates.rs"]
mod crates;

use std::path::Path;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let root = Path::new(&std::env::var("CARGO_MANIFEST_DIR")?).join("../../..");
    let [tls] = crates::folders(&root, &std::env::var("HOST")?, ["wasmtime-wasi-tls"])?;
    let wit = tls.join("wit");

    let code = format!(
        r#"wit_bindgen_rust_macro::generate!({{
            path: {wit:?},
            world: "wasi:tls/imports@0.2.0-draft",
            features: ["tls"],
            runtime_path: "wasip3::wit_bindgen::rt",
            with: {{
                "wasi:io/error@0.2.12": wasip2::io::error,
                "wasi:io/poll@0.2.12": wasip2::io::poll,
                "wasi:io/streams@0.2.12": wasip2::io::streams,
            }},
            generate_all,
        }});"#
    );
    std::fs::write(Path::new(&std::env::var("OUT_DIR")?).join("tls.rs"), code)?;
    Ok(())
}

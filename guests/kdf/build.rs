//! Links a shared library instead of a component. componentize-py supplies Python and the C library.
fn main() {
    if std::env::var("CARGO_CFG_TARGET_ARCH").is_ok_and(|name| name == "wasm32") {
        for argument in [
            "-shared",
            "--experimental-pic",
            "--unresolved-symbols=import-dynamic",
        ] {
            println!("cargo::rustc-link-arg={argument}");
        }
    }
}

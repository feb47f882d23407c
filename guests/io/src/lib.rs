//! What the engines for Node.js and Ruby share: operations on sockets and TLS, and the wait for their results.
//!
//! It knows no language. Each engine offers these functions to its scripts.
#![cfg(target_family = "wasm")]

pub mod events;
pub mod operations;
pub mod pipes;
pub mod sockets;
pub mod tls;

mod bindings {
    wit_bindgen_rust_macro::generate!({
        path: ["../../adapters/python/wit/trust.wit", "wit/tls.wit"],
        inline: "
            package minicloud:io;
            world io {
                import minicloud:tls/trust@0.1.0;
                import wasi:tls/client@0.3.0-draft;
            }",
        world: "minicloud:io/io",
        runtime_path: "wasip3::wit_bindgen::rt",
        generate_all,
    });
}

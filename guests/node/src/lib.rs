//! The interpreter of an image with a Node.js application: QuickJS, an event loop, and the functions that need the
//! host or compiled code.
//!
//! It knows nothing of Node.js. The image has that as scripts, from `adapters/javascript/node`, whose file
//! `engine.d.ts` describes each function of this package.
#![cfg(target_family = "wasm")]

mod bytecode;
mod ciphers;
mod compression;
mod deadlines;
mod digests;
mod event_loop;
mod file_requests;
mod files;
mod http;
mod keys;
mod local_time;
mod modules;
mod process;
mod realms;
mod sqlite;
mod streams;
mod text;
mod values;
mod wasm;

use wasip3::http::types::{ErrorCode, Request, Response};

#[expect(unsafe_code, reason = "the generated bindings use raw pointers")]
mod bindings {
    wit_bindgen_rust_macro::generate!({
        path: "../../wit",
        inline: "
            package minicloud:node;
            world engine {
                import minicloud:task/lifecycle@0.1.0;
                export start: async func() -> u16;
            }",
        world: "minicloud:node/engine",
        runtime_path: "wasip3::wit_bindgen::rt",
        generate_all,
    });

    use super::Engine;
    export!(Engine);
}

struct Engine;
wasip3::http::service::export!(Engine);

impl bindings::Guest for Engine {
    /// Never returns: a server listens on its own sockets, and each program ends through `exit`.
    async fn start() -> u16 {
        event_loop::run().await
    }
}

/// A node runs programs only in an image that has this export.
impl wasip3::exports::http::handler::Guest for Engine {
    async fn handle(_: Request) -> Result<Response, ErrorCode> {
        Err(ErrorCode::ConfigurationError)
    }
}

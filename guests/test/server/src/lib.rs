//! A server on sockets for the tests of routes: HTTP/1.1 with upgrades on port 8000, and gRPC without TLS on
//! port 9000.
//!
//! It implements only what the tests need, because complete libraries take long to compile.
#![cfg(target_family = "wasm")]

mod connection;
mod grpc;
mod http;
mod websocket;

use connection::listen;

const HTTP_PORT: u16 = 8000;
const GRPC_PORT: u16 = 9000;

struct Command;
wasip3::cli::command::export!(Command);

impl wasip3::exports::cli::run::Guest for Command {
    async fn run() -> Result<(), ()> {
        wasip3::spawn_local(listen(GRPC_PORT, grpc::serve));
        listen(HTTP_PORT, http::serve).await;
        Err(())
    }
}

//! The command that uses `wasi:tls`.

use crate::data::{Outcome, code, describe_last_body, store_and_fetch};
use crate::sockets::{connect, read_to_end, write};
use wasi::tls::types::ClientHandshake;

wit_bindgen_rust_macro::generate!({
    runtime_path: "wasip3::wit_bindgen::rt",
    with: {
        "wasi:io/error@0.2.12": wasip2::io::error,
        "wasi:io/poll@0.2.12": wasip2::io::poll,
        "wasi:io/streams@0.2.12": wasip2::io::streams,
    },
});

pub fn exchange(host: &str, port: u16, bytes: usize) -> Outcome {
    let (_socket, input, output) = connect(host, port)?;
    let handshake = ClientHandshake::finish(ClientHandshake::new(host, input, output));
    handshake.subscribe().block();
    let streams = handshake.get().ok_or("no result")?.map_err(code)?;
    let (_connection, input, output) = streams.map_err(|error| error.to_debug_string())?;

    write(&output, &store_and_fetch(host, bytes))?;
    Ok(describe_last_body(&read_to_end(&input)?))
}

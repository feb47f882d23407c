//! The command that uses `wasi:tls`.

use crate::data::{Outcome, code, describe_last_body, store_and_fetch};
use crate::sockets::{connect, read_to_end, write};
use wasi::tls::types::ClientHandshake;

include!(concat!(env!("OUT_DIR"), "/tls.rs"));

pub fn exchange(host: &str, port: u16, bytes: usize) -> Outcome {
    let (_socket, input, output) = connect(host, port)?;
    let handshake = ClientHandshake::finish(ClientHandshake::new(host, input, output));
    handshake.subscribe().block();
    let streams = handshake.get().ok_or("no result")?.map_err(code)?;
    let (_connection, input, output) = streams.map_err(|error| error.to_debug_string())?;

    write(&output, &store_and_fetch(host, bytes))?;
    Ok(describe_last_body(&read_to_end(&input)?))
}

//! The command that uses `wasi:tls`.

use crate::data::{Outcome, describe_last_body, store_and_fetch};
use crate::sockets::connect;
use wasi::tls::client::Connector;

include!(concat!(env!("OUT_DIR"), "/tls.rs"));

pub async fn exchange(host: &str, port: u16, bytes: usize) -> Outcome {
    let socket = connect(host, port).await?;
    let connector = Connector::new();

    let (mut writer, cleartext) = wasip3::wit_stream::new();
    let (outgoing, _encrypted) = connector.send(cleartext);
    let _sent = socket.send(outgoing);
    let (incoming, _received) = socket.receive();
    let (reader, _decrypted) = connector.receive(incoming);

    let handshake = Connector::connect(connector, host.to_owned()).await;
    handshake.map_err(|error| error.to_debug_string())?;

    writer.write_all(store_and_fetch(host, bytes)).await;
    Ok(describe_last_body(&reader.collect().await))
}

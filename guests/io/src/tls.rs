//! The TLS client of the node, as two pipes. A script connects the encrypted one with any stream.
use std::cell::Cell;
use std::pin::pin;
use std::task::Poll;

use futures::future::{poll_fn, ready};
use futures::{FutureExt, TryFutureExt};
use wasip3::wit_stream;

use crate::bindings::minicloud::tls::trust;
use crate::bindings::wasi::tls::client::Connector;
use crate::operations::{self, Outcome, Output};
use crate::pipes::{self, Pipe};

/// What a script accepts in place of the certificates that the node trusts.
pub struct Trust {
    /// `None` accepts any certificate.
    pub authorities: Option<String>,
    pub checks_name: bool,
}

/// Returns the handles of the clear and the encrypted pipe. The operation is the handshake.
pub fn secure(id: u32, name: String, trust: Option<Trust>) -> [u32; 2] {
    let connector = Connector::new();
    let (clear_writer, to_encrypt) = wit_stream::new();
    let (encrypted_writer, to_decrypt) = wit_stream::new();
    let (encrypted_reader, sent) = connector.send(to_encrypt);
    let (clear_reader, received) = connector.receive(to_decrypt);
    operations::start(id, handshake(connector, name, trust));

    let [sent, received] = [sent, received].map(|it| {
        it.into_future()
            .map_err(|error| error.to_debug_string())
            .boxed_local()
    });
    let clear = Pipe {
        reader: Cell::new(Some((clear_reader, received))),
        writer: Cell::new(Some((clear_writer, sent))),
        ..Pipe::default()
    };
    let encrypted = Pipe {
        reader: Cell::new(Some((encrypted_reader, ready(Ok(())).boxed_local()))),
        writer: Cell::new(Some((encrypted_writer, ready(Ok(())).boxed_local()))),
        ..Pipe::default()
    };
    [pipes::insert(clear), pipes::insert(encrypted)]
}

async fn handshake(connector: Connector, name: String, trust: Option<Trust>) -> Outcome {
    let mut connecting = pin!(Connector::connect(connector, name));
    if let Some(Trust {
        authorities,
        checks_name,
    }) = &trust
    {
        trust::replace(authorities.as_deref(), *checks_name)?;
    }

    // The node reads the setting when a handshake begins. No other one can begin before it is reset.
    let first = poll_fn(|waker| Poll::Ready(connecting.poll_unpin(waker))).await;
    trust::reset();

    let outcome = match first {
        Poll::Ready(outcome) => outcome,
        Poll::Pending => connecting.await,
    };
    outcome
        .map(|()| Output::Nothing)
        .map_err(|error| error.to_debug_string())
}

//! Runs what Ruby asks for. A command has a name, the number of its operation, and arguments.
use std::net::SocketAddr;
use std::str::FromStr;

use futures::FutureExt;
use futures::future::{join, ready};
use guest_io::operations::{self, Outcome, Output};
use guest_io::tls::{self, Trust};
use guest_io::{pipes, sockets};

use crate::engine::bindings::minicloud::task::lifecycle;
use crate::{engine, requests};

/// The last command of each step.
pub enum Next {
    /// Until a result exists, or until this time in milliseconds.
    Wait(Option<f64>),
    Serve(u16),
}

/// Returns `None` for an invalid command.
pub fn run(fields: &[&[u8]]) -> Option<Option<Next>> {
    let [name, id, args @ ..] = fields else {
        return None;
    };
    let id = parse(id)?;

    match (*name, args) {
        (b"wait", [due_ms]) => return Some(Some(Next::Wait(parse(due_ms)))),
        (b"serve", [port]) => return Some(Some(Next::Serve(parse(port)?))),
        (b"exit", [code]) => engine::exit(parse(code)?),
        (b"cancel", []) => operations::cancel(id),
        (b"ready", []) => lifecycle::ready(),
        (b"stopping", []) => operations::start(id, lifecycle::stopping().map(done)),
        (b"request", []) => operations::start(id, requests::next()),
        (b"look_up", [name]) => operations::start(id, sockets::look_up(parse(name)?)),
        (b"connect", [ip, port]) => {
            let connecting = sockets::connect(parse(ip)?, parse(port)?);
            operations::start(id, connecting.map(with_addresses));
        }
        (b"listen", [ip, port]) => {
            let listener = sockets::listen(&parse::<String>(ip)?, parse(port)?);
            operations::start(id, ready(with_addresses(listener.map(Output::Handle))));
        }
        (name, [handle, args @ ..]) => on_pipe(name, id, parse(handle)?, args)?,
        _ => return None,
    }
    Some(None)
}

fn on_pipe(name: &[u8], id: u32, handle: u32, args: &[&[u8]]) -> Option<()> {
    let pipe = pipes::get(handle);
    match (name, args) {
        (b"accept", []) => operations::start(id, sockets::accept(handle).map(with_addresses)),
        (b"read", []) => operations::start(id, pipes::read(pipe)),
        (b"write", [bytes]) => operations::start(id, pipes::write(pipe, bytes.to_vec())),
        (b"shutdown", []) => operations::start(id, pipes::shutdown(pipe)),
        (b"finish", [bytes]) => {
            let writing = pipes::write(pipe.clone(), bytes.to_vec());
            pipes::close(handle);
            operations::start(id, async {
                writing.await?;
                pipes::shutdown(pipe).await
            });
        }
        (b"close", []) => pipes::close(handle),
        (b"respond", [status, headers @ ..]) => {
            let outcome = requests::respond(handle, parse(status)?, headers);
            operations::start(id, ready(outcome.and_then(done)));
        }
        (b"secure", [name, mode, authorities, result, traffic]) => {
            let trust = (*mode != b"node").then(|| Trust {
                authorities: parse(authorities).filter(|_| *mode != b"none"),
                checks_name: *mode == b"full",
            });
            let [clear, encrypted] = tls::secure(id, parse(name)?, trust);
            operations::start(parse(result)?, ready(Ok(Output::Handle(clear))));
            operations::start(parse(traffic)?, exchange(handle, encrypted));
        }
        _ => return None,
    }
    Some(())
}

/// Passes the bytes between two pipes, which Ruby must not use any more.
async fn exchange(socket: u32, encrypted: u32) -> Outcome {
    let forward = |from: u32, to: u32| {
        let (from, to) = (pipes::get(from), pipes::get(to));
        async move {
            while let Ok(Output::Bytes(bytes)) = pipes::read(from.clone()).await {
                pipes::write(to.clone(), bytes).await?;
            }
            pipes::shutdown(to).await
        }
    };

    let both = join(forward(socket, encrypted), forward(encrypted, socket));
    pipes::close(encrypted);
    both.await.0
}

/// Returns the handle of a socket, its own address and port, and those of its peer.
fn with_addresses(outcome: Outcome) -> Outcome {
    let Output::Handle(handle) = outcome? else {
        return Ok(Output::Nothing);
    };
    let parts = |address: SocketAddr| [address.ip().to_string(), address.port().to_string()];
    let addresses = [sockets::local_address, sockets::remote_address].map(|it| it(handle));

    let mut texts = vec![handle.to_string()];
    texts.extend(addresses.into_iter().flatten().flat_map(parts));
    Ok(Output::Texts(texts))
}

fn done((): ()) -> Outcome {
    Ok(Output::Nothing)
}

fn parse<T: FromStr>(field: &[u8]) -> Option<T> {
    String::from_utf8_lossy(field).parse().ok()
}

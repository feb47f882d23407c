//! Offers the sockets, the TLS and the operations of `guest_io` to the scripts.
use std::net::SocketAddr;

use guest_io::operations::{self, Output};
use guest_io::tls::{self, Trust};
use guest_io::{pipes, sockets};
use rquickjs::convert::List;
use rquickjs::{Ctx, FromJs, IntoJs, Result, Value};

use crate::text;
use crate::values::{Bytes, Functions, Owned, throw};

/// The result of an operation, as a script gets it.
pub struct Completed(pub Output);

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("cancel", operations::cancel)?;
    add_pipes(functions)?;
    add_sockets(functions)?;

    functions.add("secure", |id: u32, name: String| {
        tls::secure(id, name, None).to_vec()
    })?;
    functions.add(
        "secureWith",
        |id: u32, name: String, authorities: Option<String>, checks_name: bool| {
            let trust = Trust {
                authorities,
                checks_name,
            };
            tls::secure(id, name, Some(trust)).to_vec()
        },
    )
}

fn add_pipes(functions: &Functions<'_>) -> Result<()> {
    functions.add("read", |id: u32, handle: u32| {
        operations::start(id, pipes::read(pipes::get(handle)))
    })?;
    functions.add("write", start_write)?;
    functions.add("finishWrite", |id: u32, handle: u32| {
        operations::start(id, pipes::finish_write(handle))
    })?;
    functions.add("shutdown", |id: u32, handle: u32| {
        operations::start(id, pipes::shutdown(pipes::get(handle)))
    })?;
    functions.add("close", pipes::close)
}

fn add_sockets(functions: &Functions<'_>) -> Result<()> {
    functions.add("lookUp", |id: u32, name: String| {
        operations::start(id, sockets::look_up(name))
    })?;
    functions.add("connect", |id: u32, ip: String, port: u16| {
        operations::start(id, sockets::connect(ip, port))
    })?;
    functions.add("listen", |ctx: Ctx<'_>, ip: String, port: u16| {
        sockets::listen(&ip, port).map_err(|code| throw(&ctx, &code, &code))
    })?;
    functions.add("accept", |id: u32, handle: u32| {
        operations::start(id, sockets::accept(handle))
    })?;
    functions.add("localAddress", |handle: u32| {
        sockets::local_address(handle).map(shown)
    })?;
    functions.add("remoteAddress", |handle: u32| {
        sockets::remote_address(handle).map(shown)
    })
}

/// Each chunk is followed by whether it is a string in Latin-1. Other strings become UTF-8.
fn start_write<'js>(ctx: Ctx<'js>, handle: u32, chunks: Vec<Value<'js>>) -> Result<bool> {
    let mut bytes = Vec::new();
    for [chunk, is_latin1] in chunks.as_chunks().0 {
        match chunk.as_string() {
            Some(string) if is_latin1.as_bool() == Some(true) => {
                text::append_latin1(string, &mut bytes)?
            }
            Some(string) => text::append_utf8(string, &mut bytes)?,
            None => bytes.extend_from_slice(Bytes::from_js(&ctx, chunk.clone())?.get()),
        }
    }
    Ok(pipes::start_write(handle, bytes))
}

fn shown(address: SocketAddr) -> List<(String, u16)> {
    List((address.ip().to_string(), address.port()))
}

impl<'js> IntoJs<'js> for Completed {
    fn into_js(self, ctx: &Ctx<'js>) -> Result<Value<'js>> {
        match self.0 {
            Output::Nothing => ().into_js(ctx),
            Output::Bytes(bytes) => Owned(bytes).into_js(ctx),
            Output::Handle(handle) => handle.into_js(ctx),
            Output::Texts(texts) => texts.into_js(ctx),
        }
    }
}

//! Streams of bytes in two directions, by their handles: sockets, the two sides of TLS, and standard input.
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::rc::Rc;

use futures::FutureExt;
use futures::future::{LocalBoxFuture, ready};
use rquickjs::{Ctx, FromJs, Result, Value};
use wasip3::sockets::types::TcpSocket;
use wasip3::wit_bindgen::{StreamReader, StreamResult, StreamWriter};

use crate::operations::{self, Outcome, Output};
use crate::text;
use crate::values::{Bytes, Functions};

/// Each connection that waits has a buffer of this size.
const READ_BYTES: usize = 16 << 10;

/// Says why a direction has ended.
pub type Ending = LocalBoxFuture<'static, std::result::Result<(), String>>;

/// An operation takes its part out while it runs.
#[derive(Default)]
pub struct Pipe {
    pub reader: Cell<Option<(StreamReader<u8>, Ending)>>,
    pub writer: Cell<Option<(StreamWriter<u8>, Ending)>>,
    /// A write that could not end at once.
    pub unfinished: Cell<Option<LocalBoxFuture<'static, Outcome>>>,
    pub clients: Cell<Option<StreamReader<TcpSocket>>>,
    pub socket: Option<TcpSocket>,
}

thread_local! {
    static PIPES: RefCell<HashMap<u32, Rc<Pipe>>> = RefCell::default();
    static LAST_HANDLE: Cell<u32> = const { Cell::new(0) };
}

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("read", |id: u32, handle: u32| {
        operations::start(id, read(get(handle)))
    })?;
    functions.add("write", start_write)?;
    functions.add("finishWrite", |id: u32, handle: u32| {
        let closed = || ready(Err("EPIPE".to_owned())).boxed_local();
        operations::start(id, get(handle).unfinished.take().unwrap_or_else(closed));
    })?;
    functions.add("shutdown", |id: u32, handle: u32| {
        operations::start(id, shutdown(get(handle)))
    })?;
    functions.add("close", |handle: u32| {
        PIPES.with_borrow_mut(|pipes| pipes.remove(&handle));
    })
}

pub fn insert(pipe: Pipe) -> u32 {
    PIPES.with_borrow_mut(|pipes| {
        loop {
            let handle = LAST_HANDLE.replace(LAST_HANDLE.get().wrapping_add(1));
            if let Entry::Vacant(free) = pipes.entry(handle) {
                free.insert(Rc::new(pipe));
                return handle;
            }
        }
    })
}

/// A closed handle has an empty pipe, on which each operation fails.
pub fn get(handle: u32) -> Rc<Pipe> {
    PIPES.with_borrow(|pipes| pipes.get(&handle).cloned().unwrap_or_default())
}

async fn read(pipe: Rc<Pipe>) -> Outcome {
    let (mut reader, ending) = pipe.reader.take().ok_or("EBADF")?;
    loop {
        let (status, chunk) = reader.read(Vec::with_capacity(READ_BYTES)).await;
        if !chunk.is_empty() {
            pipe.reader.set(Some((reader, ending)));
            return Ok(Output::Bytes(chunk));
        }
        if !matches!(status, StreamResult::Complete(_)) {
            drop(reader);
            return ending.await.map(|()| Output::Nothing);
        }
    }
}

/// Each chunk is followed by whether it is a string in Latin-1. Other strings become UTF-8.
///
/// Returns whether the host has taken all bytes. As with a socket of the system, they then arrive even if the program ends.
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

    let mut writing = write(get(handle), bytes).boxed_local();
    let unfinished = match (&mut writing).now_or_never() {
        Some(Ok(_)) => return Ok(true),
        Some(failure) => ready(failure).boxed_local(),
        None => writing,
    };
    get(handle).unfinished.set(Some(unfinished));
    Ok(false)
}

async fn write(pipe: Rc<Pipe>, bytes: Vec<u8>) -> Outcome {
    let (mut writer, ending) = pipe.writer.take().ok_or("EPIPE")?;
    if bytes.is_empty() || writer.write_all(bytes).await.is_empty() {
        pipe.writer.set(Some((writer, ending)));
        return Ok(Output::Nothing);
    }

    drop(writer);
    Err(ending.await.err().unwrap_or("EPIPE".to_owned()))
}

async fn shutdown(pipe: Rc<Pipe>) -> Outcome {
    let (writer, ending) = pipe.writer.take().ok_or("EPIPE")?;
    drop(writer);
    ending.await.map(|()| Output::Nothing)
}

//! Streams of bytes in two directions, by their handles: sockets, the two sides of TLS, bodies, and standard input.
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::rc::Rc;

use futures::FutureExt;
use futures::future::{LocalBoxFuture, ready};
use wasip3::sockets::types::TcpSocket;
use wasip3::wit_bindgen::{StreamReader, StreamResult, StreamWriter};

use crate::operations::{Outcome, Output};

/// Each connection that waits has a buffer of this size.
const READ_BYTES: usize = 16 << 10;

/// Says why a direction has ended.
pub type Ending = LocalBoxFuture<'static, Result<(), String>>;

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

pub fn close(handle: u32) {
    PIPES.with_borrow_mut(|pipes| pipes.remove(&handle));
}

pub async fn read(pipe: Rc<Pipe>) -> Outcome {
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

/// Returns whether the host has taken all bytes. As with a socket of the system, they then arrive even if the program ends.
pub fn start_write(handle: u32, bytes: Vec<u8>) -> bool {
    let mut writing = write(get(handle), bytes).boxed_local();
    let unfinished = match (&mut writing).now_or_never() {
        Some(Ok(_)) => return true,
        Some(failure) => ready(failure).boxed_local(),
        None => writing,
    };
    get(handle).unfinished.set(Some(unfinished));
    false
}

/// The rest of a write that [`start_write`] could not end.
pub fn finish_write(handle: u32) -> LocalBoxFuture<'static, Outcome> {
    let closed = || ready(Err("EPIPE".to_owned())).boxed_local();
    get(handle).unfinished.take().unwrap_or_else(closed)
}

pub async fn write(pipe: Rc<Pipe>, bytes: Vec<u8>) -> Outcome {
    let (mut writer, ending) = pipe.writer.take().ok_or("EPIPE")?;
    if bytes.is_empty() || writer.write_all(bytes).await.is_empty() {
        pipe.writer.set(Some((writer, ending)));
        return Ok(Output::Nothing);
    }

    drop(writer);
    Err(ending.await.err().unwrap_or("EPIPE".to_owned()))
}

pub async fn shutdown(pipe: Rc<Pipe>) -> Outcome {
    let (writer, ending) = pipe.writer.take().ok_or("EPIPE")?;
    drop(writer);
    ending.await.map(|()| Output::Nothing)
}

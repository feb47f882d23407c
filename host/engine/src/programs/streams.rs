//! The input and the captured outputs of a program.
//!
//! The interface of the shell never changes, so a shell of 0.6 asks for more with a variable, which an older node ignores.
//! Its value is `one` if both outputs go to one file or pipe, and otherwise `two`. Then `wait` has three kinds of answers:
//!
//! 1. While the program runs, the outputs so far. The errors end with [`RUNNING_MARK`].
//! 2. At its end, the rest. The errors end with the number of bytes of input that it has not read, and [`UNREAD_MARK`].
//! 3. Nothing. With this last call, the shell says that it has written all, so that a task that stops can end.
use std::future::poll_fn;
use std::task::Poll;

use tokio::time::timeout;
use wasmtime_wasi::p2::InputStream;
use wasmtime_wasi::p2::pipe::MemoryInputPipe;

use crate::guest::capability::capture::{Capture, Collection};
use crate::guest::capability::programs::{Outcome, Program};
use crate::limits::{PROGRAM_OUTPUT_DELAY, PROGRAM_OUTPUT_PIECE_BYTES};

const VARIABLE: &str = "MINICLOUD_STREAMS";
const RUNNING_MARK: &[u8] = b"\0running\0";
const UNREAD_MARK: &[u8] = b"\0unread\0";

/// Clones share their content.
#[derive(Clone)]
pub(super) struct Streams {
    pub input: Option<MemoryInputPipe>,
    /// Standard output and standard error.
    pub captured: [Capture; 2],
    pub collection: Collection,
}

impl Streams {
    /// Takes the input and the variable from the program.
    pub(super) fn take_from(program: &mut Program) -> Streams {
        let index = program.env.iter().position(|(name, _)| name == VARIABLE);
        let request = index.map(|index| program.env.remove(index).1);
        let collection = match request {
            Some(_) => Collection::Meanwhile,
            None => Collection::AtEnd,
        };

        let output = Capture::new(collection);
        let errors = match request.as_deref() {
            Some("one") => output.clone(),
            _ => Capture::new(collection),
        };
        Streams {
            input: program.input.take().map(MemoryInputPipe::new),
            captured: [output, errors],
            collection,
        }
    }

    /// Returns when there is output, and more has had some time to arrive.
    pub(super) async fn has_output(&self) {
        self.has(1).await;
        let _ = timeout(PROGRAM_OUTPUT_DELAY, self.has(PROGRAM_OUTPUT_PIECE_BYTES)).await;
    }

    pub(super) fn so_far(&self) -> Outcome {
        let mut outcome = self.take(0);
        outcome.errors.extend(RUNNING_MARK);
        outcome
    }

    pub(super) fn at_end(&self, code: u8) -> Outcome {
        let mut outcome = self.take(code);
        if self.collection == Collection::Meanwhile {
            let unread = self
                .input
                .clone()
                .and_then(|mut input| input.read(usize::MAX).ok());
            let count = unread.map_or(0, |bytes| bytes.len() as u32);
            outcome
                .errors
                .extend(count.to_le_bytes().iter().chain(UNREAD_MARK));
        }
        outcome
    }

    fn take(&self, code: u8) -> Outcome {
        let [output, errors] = self.captured.each_ref().map(Capture::take);
        Outcome {
            code,
            output,
            errors,
        }
    }

    async fn has(&self, bytes: usize) {
        poll_fn(|cx| {
            match self
                .captured
                .iter()
                .any(|it| it.poll_content(cx, bytes).is_ready())
            {
                true => Poll::Ready(()),
                false => Poll::Pending,
            }
        })
        .await;
    }
}

//! The input and the captured outputs of a program.
//!
//! The interface of the shell never changes, so a shell of 0.6 asks for more with a variable, which an older node ignores.
//! Its value is `one` if both outputs go to one file or pipe, and otherwise `two`. The captured errors then end with the
//! number of bytes of input that the program has not read, and a mark.
use wasmtime_wasi::p2::InputStream;
use wasmtime_wasi::p2::pipe::{MemoryInputPipe, MemoryOutputPipe};

use crate::guest::capability::programs::{Outcome, Program};
use crate::limits::PROGRAM_OUTPUT_BYTES_MAX;

const VARIABLE: &str = "MINICLOUD_STREAMS";
const UNREAD_MARK: &[u8] = b"\0unread\0";

pub struct Streams {
    pub input: Option<MemoryInputPipe>,
    /// Standard output and standard error.
    pub captured: [MemoryOutputPipe; 2],
    request: Option<String>,
}

impl Streams {
    /// Takes the input and the variable from the program.
    pub fn take_from(program: &mut Program) -> Streams {
        let index = program.env.iter().position(|(name, _)| name == VARIABLE);
        let request = index.map(|index| program.env.remove(index).1);

        let output = MemoryOutputPipe::new(PROGRAM_OUTPUT_BYTES_MAX);
        let errors = match request.as_deref() {
            Some("one") => output.clone(),
            _ => MemoryOutputPipe::new(PROGRAM_OUTPUT_BYTES_MAX),
        };
        Streams {
            input: program.input.take().map(MemoryInputPipe::new),
            captured: [output, errors],
            request,
        }
    }

    pub fn into_outcome(self, code: u8) -> Outcome {
        let [output, mut errors] = self.captured.map(|pipe| pipe.contents().to_vec());
        if self.request.as_deref() == Some("one") {
            errors.clear();
        }
        if self.request.is_some() {
            let unread = self.input.and_then(|mut input| input.read(usize::MAX).ok());
            let count = unread.map_or(0, |bytes| bytes.len() as u32);
            errors.extend(count.to_le_bytes().iter().chain(UNREAD_MARK));
        }

        Outcome {
            code,
            output,
            errors,
        }
    }
}

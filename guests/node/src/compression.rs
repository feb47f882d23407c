//! Deflate and Brotli. Each call makes a limited amount of output, so that a script can stop a bomb.
use std::cell::RefCell;

use brotli::enc::StandardAlloc;
use brotli::enc::encode::{BrotliEncoderOperation, BrotliEncoderStateStruct};
use brotli::{BrotliDecompressStream, BrotliResult, BrotliState};
use flate2::{Compress, Compression, Decompress, FlushCompress, FlushDecompress, Status};
use rquickjs::convert::List;
use rquickjs::{Ctx, Function, Result};

use crate::values::{Bytes, Functions, Owned, throw};

const OUTPUT_BYTES_MAX: usize = 16 << 10;

// The kinds of flushing, with the numbers of zlib.
const NO_FLUSH: u8 = 0;
const FULL_FLUSH: u8 = 3;
const FINISH: u8 = 4;

#[derive(Default)]
struct Progress {
    read: usize,
    written: usize,
    has_ended: bool,
}

type Step = std::result::Result<Progress, String>;
type Codec = Box<dyn FnMut(&[u8], &mut [u8], u8) -> Step>;

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("codec", codec)?;
    functions.add("crc32", |bytes: Bytes<'_>, before: u32| {
        zlib_rs::crc32::crc32(before, bytes.get())
    })
}

/// The function returns the count of the bytes that it has read, its output, and whether the stream has ended.
fn codec(ctx: Ctx<'_>, name: String, level: u32, window_bits: u8) -> Result<Function<'_>> {
    let (effort, bits) = (Compression::new(level.min(9)), window_bits.clamp(9, 15));
    let codec = RefCell::new(match name.as_str() {
        "Gzip" => deflater(Compress::new_gzip(effort, bits)),
        "Deflate" => deflater(Compress::new_with_window_bits(effort, true, bits)),
        "DeflateRaw" => deflater(Compress::new_with_window_bits(effort, false, bits)),
        "Gunzip" => inflater(Decompress::new_gzip(15)),
        "Inflate" => inflater(Decompress::new(true)),
        "InflateRaw" => inflater(Decompress::new(false)),
        "BrotliCompress" => brotli_encoder(level),
        _ => brotli_decoder(),
    });

    Function::new(ctx, move |ctx: Ctx<'_>, input: Bytes<'_>, flush: u8| {
        let mut output = vec![0; OUTPUT_BYTES_MAX];
        let step = codec.borrow_mut()(input.get(), &mut output, flush);
        let progress = step.map_err(|message| throw(&ctx, "Z_DATA_ERROR", &message))?;
        output.truncate(progress.written);
        Result::Ok(List((progress.read, Owned(output), progress.has_ended)))
    })
}

fn deflater(mut state: Compress) -> Codec {
    Box::new(move |input, output, flush| {
        let flush = match flush {
            NO_FLUSH => FlushCompress::None,
            FULL_FLUSH => FlushCompress::Full,
            FINISH => FlushCompress::Finish,
            _ => FlushCompress::Sync,
        };
        let before = [state.total_in(), state.total_out()];
        let status = state
            .compress(input, output, flush)
            .map_err(|error| error.to_string())?;
        Ok(progress(
            before,
            [state.total_in(), state.total_out()],
            status,
        ))
    })
}

fn inflater(mut state: Decompress) -> Codec {
    Box::new(move |input, output, _| {
        let before = [state.total_in(), state.total_out()];
        let status = state.decompress(input, output, FlushDecompress::Sync);
        let status =
            status.map_err(|error| error.message().unwrap_or("invalid data").to_owned())?;
        Ok(progress(
            before,
            [state.total_in(), state.total_out()],
            status,
        ))
    })
}

fn progress(before: [u64; 2], after: [u64; 2], status: Status) -> Progress {
    Progress {
        read: (after[0] - before[0]) as usize,
        written: (after[1] - before[1]) as usize,
        has_ended: status == Status::StreamEnd,
    }
}

fn brotli_encoder(quality: u32) -> Codec {
    let mut state = Box::new(BrotliEncoderStateStruct::new(StandardAlloc::default()));
    state.params.quality = quality.min(11) as i32;

    Box::new(move |input, output, flush| {
        let operation = match flush {
            NO_FLUSH => BrotliEncoderOperation::BROTLI_OPERATION_PROCESS,
            FINISH => BrotliEncoderOperation::BROTLI_OPERATION_FINISH,
            _ => BrotliEncoderOperation::BROTLI_OPERATION_FLUSH,
        };
        let (mut done, mut unread, mut room) = (Progress::default(), input.len(), output.len());
        let has_worked = state.compress_stream(
            operation,
            &mut unread,
            input,
            &mut done.read,
            &mut room,
            output,
            &mut done.written,
            &mut None,
            &mut |_, _, _, _| (),
        );
        done.has_ended = state.is_finished();
        has_worked
            .then_some(done)
            .ok_or("Compression failed".to_owned())
    })
}

fn brotli_decoder() -> Codec {
    let memory = StandardAlloc::default();
    let mut state = Box::new(BrotliState::new_strict(memory, memory, memory));

    Box::new(move |input, output, _| {
        let (mut done, mut unread, mut room) = (Progress::default(), input.len(), output.len());
        let result = BrotliDecompressStream(
            &mut unread,
            &mut done.read,
            input,
            &mut room,
            &mut done.written,
            output,
            &mut 0,
            &mut state,
        );
        done.has_ended = matches!(result, BrotliResult::ResultSuccess);
        match result {
            BrotliResult::ResultFailure => Err("Decompression failed".to_owned()),
            _ => Ok(done),
        }
    })
}

//! Parses the head of an HTTP/1 message, with the parser of hyper.
use httparse::{EMPTY_HEADER, Error, Header, Request, Response, Status};
use rquickjs::convert::List;
use rquickjs::{Array, Ctx, Result};

use crate::text::latin1;
use crate::values::{Bytes, Functions, throw};

/// The default of Node.js.
const HEADERS_MAX: usize = 2000;

/// Its length, the minor version, the method or status, the target or reason, and the names and values of its headers.
type Head<'js, T> = Option<List<(usize, Option<u8>, Option<T>, Option<String>, Array<'js>)>>;

pub fn add(functions: &Functions<'_>) -> Result<()> {
    functions.add("parseRequest", request)?;
    functions.add("parseResponse", response)
}

fn request<'js>(ctx: Ctx<'js>, bytes: Bytes<'js>) -> Result<Head<'js, String>> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut head = Request::new(&mut headers);
    let Status::Complete(length) = head
        .parse(bytes.get())
        .map_err(|error| refuse(&ctx, error))?
    else {
        return Ok(None);
    };

    let (method, target) = (head.method.map(str::to_owned), head.path.map(str::to_owned));
    Ok(Some(List((
        length,
        head.version,
        method,
        target,
        list(&ctx, head.headers)?,
    ))))
}

fn response<'js>(ctx: Ctx<'js>, bytes: Bytes<'js>) -> Result<Head<'js, u16>> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut head = Response::new(&mut headers);
    let Status::Complete(length) = head
        .parse(bytes.get())
        .map_err(|error| refuse(&ctx, error))?
    else {
        return Ok(None);
    };

    let reason = head.reason.map(str::to_owned);
    Ok(Some(List((
        length,
        head.version,
        head.code,
        reason,
        list(&ctx, head.headers)?,
    ))))
}

fn list<'js>(ctx: &Ctx<'js>, headers: &[Header<'_>]) -> Result<Array<'js>> {
    let list = Array::new(ctx.clone())?;
    for (index, header) in headers.iter().enumerate() {
        list.set(2 * index, header.name)?;
        list.set(2 * index + 1, latin1(ctx, header.value)?)?;
    }
    Ok(list)
}

fn refuse(ctx: &Ctx<'_>, error: Error) -> rquickjs::Error {
    let code = match error {
        Error::TooManyHeaders => "HPE_HEADER_OVERFLOW",
        Error::HeaderName | Error::HeaderValue => "HPE_INVALID_HEADER_TOKEN",
        _ => "HPE_INVALID_CONSTANT",
    };
    throw(ctx, code, &format!("Parse Error: {error}"))
}

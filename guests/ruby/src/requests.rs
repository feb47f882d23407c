//! Passes the requests of the node to Ruby. Each one is a pipe, which reads its body and writes that of the response.
use std::cell::{Cell, RefCell};
use std::collections::{HashMap, VecDeque};
use std::future::poll_fn;
use std::task::{Poll, Waker};

use futures::FutureExt;
use futures::channel::oneshot;
use guest_io::operations::{Outcome, Output};
use guest_io::pipes::{self, Pipe};
use wasip3::http::types::{ErrorCode, Fields, Method, Request, Response, Scheme};
use wasip3::{wit_future, wit_stream};

use crate::message;

type Answer = oneshot::Sender<Response>;

thread_local! {
    /// The node limits how many requests it admits.
    static WAITING: RefCell<VecDeque<(Request, Answer)>> = RefCell::default();
    static WAKER: Cell<Option<Waker>> = const { Cell::new(None) };
    static ANSWERS: RefCell<HashMap<u32, Answer>> = RefCell::default();
}

pub async fn answer(request: Request) -> Result<Response, ErrorCode> {
    let (answer, answered) = oneshot::channel();
    WAITING.with_borrow_mut(|waiting| waiting.push_back((request, answer)));
    if let Some(waker) = WAKER.take() {
        waker.wake();
    }
    answered.await.map_err(|_| ErrorCode::InternalError(None))
}

/// Waits for a request. Its message has the handle, the method, scheme, authority and target, and then the headers.
pub async fn next() -> Outcome {
    let (request, answer) = poll_fn(|task| {
        loop {
            match WAITING.with_borrow_mut(VecDeque::pop_front) {
                Some((_, answer)) if answer.is_canceled() => {}
                Some(found) => return Poll::Ready(found),
                None => break WAKER.set(Some(task.waker().clone())),
            }
        }
        Poll::Pending
    })
    .await;

    let (method, headers) = (request.get_method(), request.get_headers().copy_all());
    let is_secure = matches!(request.get_scheme(), Some(Scheme::Https));
    let authority = request.get_authority().unwrap_or_default();
    let target = request.get_path_with_query().unwrap_or_default();

    let (body, trailers) = Request::consume_body(request, wit_future::new(|| Ok(())).1);
    let ending = async {
        trailers
            .await
            .map(drop)
            .map_err(|_| "ECONNRESET".to_owned())
    };
    let handle = pipes::insert(Pipe {
        reader: Cell::new(Some((body, ending.boxed_local()))),
        ..Pipe::default()
    });
    ANSWERS.with_borrow_mut(|answers| answers.insert(handle, answer));

    let (handle, scheme) = (handle.to_string(), if is_secure { "https" } else { "http" });
    let mut fields = [&handle, name_of(&method), scheme, &authority, &target]
        .map(str::as_bytes)
        .to_vec();
    fields.extend(headers.iter().flat_map(|it| [it.0.as_bytes(), &it.1]));
    let mut bytes = Vec::new();
    message::encode(&fields, &mut bytes);
    Ok(Output::Bytes(bytes))
}

/// Begins the response. If its pipe is closed before it is shut down, the client learns that the body is incomplete.
pub fn respond(handle: u32, status: u16, headers: &[&[u8]]) -> Result<(), String> {
    let answer = ANSWERS.with_borrow_mut(|answers| answers.remove(&handle));
    let answer = answer.ok_or("the request has a response")?;
    let entry = |[name, value]: &[&[u8]; 2]| (String::from_utf8_lossy(name).into(), value.to_vec());
    let headers = Vec::from_iter(headers.as_chunks().0.iter().map(entry));
    let headers = Fields::from_list(&headers).map_err(|it| format!("invalid header: {it:?}"))?;

    let (writer, body) = wit_stream::new();
    let (end, trailers) = wit_future::new(|| Err(ErrorCode::HttpResponseIncomplete));
    let (response, _sent) = Response::new(headers, Some(body), trailers);
    (response.set_status_code(status)).map_err(|()| format!("invalid status: {status}"))?;

    let ending = async { end.write(Ok(None)).await.map_err(|_| "EPIPE".to_owned()) };
    (pipes::get(handle).writer).set(Some((writer, ending.boxed_local())));
    // The client may have left.
    answer.send(response).ok();
    Ok(())
}

fn name_of(method: &Method) -> &str {
    match method {
        Method::Get => "GET",
        Method::Head => "HEAD",
        Method::Post => "POST",
        Method::Put => "PUT",
        Method::Delete => "DELETE",
        Method::Connect => "CONNECT",
        Method::Options => "OPTIONS",
        Method::Trace => "TRACE",
        Method::Patch => "PATCH",
        Method::Other(name) => name,
    }
}

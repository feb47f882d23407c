//! The `wasi:http/incoming-handler` export.

use crate::data::{Outcome, number};
use crate::{http, sockets, tls};
use wasip2::exports::http::incoming_handler::Guest;
use wasip2::http::types::{
    Fields, IncomingRequest, OutgoingBody, OutgoingResponse, ResponseOutparam,
};

struct Service;
wasip2::http::proxy::export!(Service);

impl Guest for Service {
    fn handle(request: IncomingRequest, out: ResponseOutparam) {
        let path = request.path_with_query().unwrap_or_default();
        let words: Vec<&str> = path.trim_start_matches('/').split(',').collect();
        let (Ok(text) | Err(text)) = perform(&words);

        let response = OutgoingResponse::new(Fields::new());
        let body = response.body().expect("the response is new");
        ResponseOutparam::set(out, Ok(response));
        let _ = sockets::write(&body.write().expect("the body is new"), text.as_bytes());
        let _ = OutgoingBody::finish(body, None);
    }
}

fn perform(words: &[&str]) -> Outcome {
    match *words {
        [verb @ ("get" | "get-late"), url] => http::send(verb, url, 0),
        [verb @ ("post" | "put" | "trap"), url, bytes] => http::send(verb, url, number(bytes)?),
        ["tcp", host, port, bytes] => sockets::tcp(host, number(port)?, number(bytes)?),
        [verb @ ("udp" | "udp-to"), host, port] => sockets::udp(verb, host, number(port)?),
        ["tls", host, port, bytes] => tls::exchange(host, number(port)?, number(bytes)?),
        _ => Err("unknown command".to_owned()),
    }
}

//! The `wasi:http/handler` export. One long-lived instance serves many requests at the same time.

use crate::answer::{self, Answer, Body};
use crate::rules::Locations;
use crate::settings::Settings;
use crate::site::Site;
use guest_common::log;
use guest_common::serve::RequestLine;
use std::cell::RefCell;
use std::path::Path;
use std::rc::Rc;
use std::time::SystemTime;
use wasip3::exports::http::handler::Guest;
use wasip3::http::types::{ErrorCode, Fields, Method, Request, Response};
use wasip3::wit_bindgen::{StreamWriter, yield_async};
use wasip3::{spawn_local, wit_future, wit_stream};

const ROOT: &str = "/app";

thread_local! {
    /// The server, or the reason why it cannot start.
    static SERVER: Result<Server, String> = Server::start()
        .inspect_err(|reason| log::line(format!("error: {reason}")));
}

struct Server {
    site: RefCell<Site>,
    settings: Settings,
}

struct StaticService;
wasip3::http::service::export!(StaticService);

impl Guest for StaticService {
    async fn handle(request: Request) -> Result<Response, ErrorCode> {
        let method = match request.get_method() {
            Method::Get => "GET",
            Method::Head => "HEAD",
            _ => "other",
        };

        let answer = loop {
            let step = SERVER.with(|server| match server {
                Ok(server) => server.answer(method, &request),
                Err(reason) => Some(Answer::text(500, reason)),
            });
            match step {
                Some(answer) => break answer,
                None => yield_async().await,
            }
        };

        let has_body = method != "HEAD" && answer.body.remaining() > 0;
        respond(
            answer.status,
            &fields(&answer),
            has_body.then_some(answer.body),
        )
    }
}

impl Server {
    fn start() -> Result<Self, String> {
        let variable = |name: &str| std::env::var(name).ok();
        let settings = Settings::read(variable)?;
        if !Path::new(ROOT).is_dir() {
            return Err(format!(
                "no files to serve: mount a folder at {ROOT}, or make an image of it with 'minicloud build'"
            ));
        }

        let mut site = Site::new(ROOT.into(), settings);
        site.locations = Locations::read(ROOT.as_ref(), variable)?.map(Rc::new);
        Ok(Self {
            site: RefCell::new(site),
            settings,
        })
    }

    /// Returns `None` if the answer needs another call.
    fn answer(&self, method: &str, request: &Request) -> Option<Answer> {
        let target = request.get_path_with_query().unwrap_or_default();
        let headers = request.get_headers();

        let outcome = self.site.borrow_mut().answer(&answer::Request {
            method,
            target: &target,
            headers: &|name| header(&headers, name),
            now: SystemTime::now,
        });
        let answer = outcome.unwrap_or_else(|error| {
            log::line(format!("error: cannot read {target:?}: {error}"));
            Some(Answer::text(500, "cannot read the file"))
        })?;

        if self.settings.access_log {
            let bytes = match method {
                "HEAD" => 0,
                _ => usize::try_from(answer.body.remaining()).unwrap_or(usize::MAX),
            };
            RequestLine::of(request).log(answer.status, bytes);
        }
        Some(answer)
    }
}

fn header(headers: &Fields, name: &str) -> Option<String> {
    // Most of the headers are absent, and `has` is cheaper than `get`.
    headers
        .has(name)
        .then(|| String::from_utf8_lossy(&headers.get(name).join(&b',')).into_owned())
}

fn fields(answer: &Answer) -> Vec<(String, Vec<u8>)> {
    let headers = answer.headers.iter();
    headers
        .map(|(name, value)| (name.to_string(), value.as_bytes().to_vec()))
        .collect()
}

fn respond(
    status: u16,
    headers: &[(String, Vec<u8>)],
    body: Option<Body>,
) -> Result<Response, ErrorCode> {
    let internal = |reason: String| ErrorCode::InternalError(Some(reason));
    let headers = Fields::from_list(headers).map_err(|error| internal(format!("{error:?}")))?;

    let (writer, contents) = body.as_ref().map(|_| wit_stream::new()).unzip();
    let (trailers_writer, trailers) = wit_future::new(|| Ok(None));
    let (response, _sent) = Response::new(headers, contents, trailers);
    if status != 200 {
        response
            .set_status_code(status)
            .map_err(|()| internal("status code".to_owned()))?;
    }

    spawn_local(async move {
        let mut outcome = Ok(None);
        if let Some((body, writer)) = body.zip(writer)
            && let Err(error) = send(body, writer).await
        {
            log::line(format!("error: cannot read a file to its end: {error}"));
            outcome = Err(ErrorCode::InternalError(Some(error.to_string())));
        }
        drop(trailers_writer.write(outcome).await);
    });

    Ok(response)
}

async fn send(mut body: Body, mut writer: StreamWriter<u8>) -> std::io::Result<()> {
    // Bytes come back from a write only if the client has disconnected.
    let mut chunk = Vec::new();
    while body.remaining() > 0 && chunk.is_empty() {
        body.read_chunk(&mut chunk)?;
        chunk = writer.write_all(chunk).await;
    }

    Ok(())
}

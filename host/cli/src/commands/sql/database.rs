//! Sends HTTP requests to a service with the image `sqlite`, through the node.
use std::error::Error;
use std::fmt;

use anyhow::{Context, anyhow};
use bytes::Bytes;
use http_body::Body;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::header::{AUTHORIZATION, HOST, HeaderValue};
use hyper::rt::{Read, Write};
use hyper::{Method, Request, Response, StatusCode};
use minicloud_client::Client;
use serde::Deserialize;
use serde::de::DeserializeOwned;

/// The maximum size of one row in an answer. The server has a lower limit.
const LINE_BYTES_MAX: usize = 64 << 20;

pub(super) struct Database {
    client: Client,
    pub service: String,
    authorization: Option<HeaderValue>,
}

/// The body of a response, with a JSON value on each line.
pub(super) struct Lines<'a> {
    database: &'a Database,
    body: Incoming,
    /// What has arrived after the last line.
    rest: Bytes,
}

/// An error of the server or of a statement.
#[derive(Debug, Deserialize)]
pub(super) struct Refusal {
    pub message: String,
    pub code: Option<String>,
}

impl Database {
    pub(super) fn new(
        client: Client,
        service: String,
        token: Option<&str>,
    ) -> anyhow::Result<Database> {
        let token = token.map(str::trim).filter(|token| !token.is_empty());
        let header = token.map(|token| HeaderValue::try_from(format!("Bearer {token}")));
        let authorization = header.transpose().context("the token must be one line")?;
        Ok(Database {
            client,
            service,
            authorization,
        })
    }

    /// Fails unless the status is a success.
    pub(super) async fn send<B>(
        &self,
        method: Method,
        path: &str,
        body: B,
    ) -> anyhow::Result<Response<Incoming>>
    where
        B: Body<Data = Bytes> + Send + 'static,
        B::Error: Into<Box<dyn Error + Send + Sync>>,
    {
        let mut request = Request::builder()
            .method(method)
            .uri(path)
            .header(HOST, "db");
        if let Some(authorization) = &self.authorization {
            request = request.header(AUTHORIZATION, authorization);
        }

        let service = &self.service;
        let stream = self.client.connect_to_service(service).await?;
        let response = exchange(stream.into_inner(), request.body(body)?).await;
        let response = response.with_context(|| format!("service {service} has not answered"))?;

        match response.status() {
            status if status.is_success() => Ok(response),
            StatusCode::UNAUTHORIZED => anyhow::bail!(
                "service {service} needs the right token; use --token-file, or set DATABASE_TOKEN"
            ),
            _ => match Lines::new(self, response).next::<Refusal>().await? {
                Some(refusal) => Err(refusal.into()),
                None => Err(self.is_no_database()),
            },
        }
    }

    pub(super) fn is_no_database(&self) -> anyhow::Error {
        let service = &self.service;
        anyhow!("service {service} is not a database; choose one with the image sqlite")
    }
}

impl<'a> Lines<'a> {
    pub(super) fn new(database: &'a Database, response: Response<Incoming>) -> Lines<'a> {
        Lines {
            database,
            body: response.into_body(),
            rest: Bytes::new(),
        }
    }

    /// Returns `None` at the end of the body.
    pub(super) async fn next<T: DeserializeOwned>(&mut self) -> anyhow::Result<Option<T>> {
        let (database, mut line) = (self.database, Vec::new());

        while line.len() <= LINE_BYTES_MAX {
            if let Some(end) = self.rest.iter().position(|byte| *byte == b'\n') {
                line.extend_from_slice(&self.rest.split_to(end + 1));
                break;
            }
            line.extend_from_slice(&std::mem::take(&mut self.rest));

            let Some(frame) = self.body.frame().await else {
                break;
            };
            let cut_off = || format!("the answer of {} is incomplete", database.service);
            self.rest = frame.with_context(cut_off)?.into_data().unwrap_or_default();
        }

        match serde_json::from_slice(&line) {
            _ if line.is_empty() => Ok(None),
            Ok(value) => Ok(Some(value)),
            Err(error) if error.is_eof() => {
                Err(anyhow!("the answer of {} is incomplete", database.service))
            }
            Err(_) => Err(database.is_no_database()),
        }
    }
}

async fn exchange<B>(
    stream: impl Read + Write + Unpin + Send + 'static,
    request: Request<B>,
) -> hyper::Result<Response<Incoming>>
where
    B: Body<Data = Bytes> + Send + 'static,
    B::Error: Into<Box<dyn Error + Send + Sync>>,
{
    let (mut sender, connection) = http1::handshake(stream).await?;
    tokio::spawn(connection);
    sender.send_request(request).await
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl Error for Refusal {}

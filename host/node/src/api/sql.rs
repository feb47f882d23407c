//! Runs one statement in a service with the image `sqlite`, for the console of the dashboard and for previews.
//!
//! The manager sends the statement as one step of a cursor of Hrana 3. The database accepts only one statement in a
//! step, so the text cannot end the read-only transaction around it and then write.

use axum::Json;
use axum::extract::Path;
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt};
use http::header::{AUTHORIZATION, HOST};
use http::{Request, Response, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use minicloud_client::types::{RunSql, SqlResult};
use minicloud_core::spec::ServiceSpec;
use minicloud_core::state::{ClusterState, Object, Service};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use tokio::time::timeout;
use tokio_util::codec::{FramedRead, LinesCodec};
use tokio_util::io::StreamReader;

use super::error::ApiError;
use super::extract::Body;
use super::{Context, State, connect, file};
use crate::limits::{
    SQL_LINE_BYTES_MAX, SQL_RESULT_BYTES_MAX, SQL_ROWS_MAX, SQL_TIMEOUT, SQL_VALUE_CHARS_MAX,
};

pub(super) const IMAGE: &str = "sqlite";
/// With the value 1, a database can be published without a token.
const PUBLIC_VARIABLE: &str = "SQLITE_PUBLIC";
const READ_ONLY: [&str; 2] = ["PRAGMA query_only = ON", "BEGIN TRANSACTION READONLY"];

/// A line of a cursor, or the body of an error.
#[derive(Deserialize)]
struct Entry {
    r#type: Option<String>,
    baton: Option<String>,
    step: Option<usize>,
    cols: Option<Vec<Value>>,
    row: Option<Vec<Cell>>,
    affected_row_count: Option<u64>,
    error: Option<Box<Entry>>,
    message: Option<String>,
}

#[derive(Deserialize)]
struct Cell {
    /// Unparsed, because infinity is `1e999`.
    value: Option<Box<RawValue>>,
    base64: Option<String>,
}

#[utoipa::path(
    post,
    path = "/v1/services/{service}/sql",
    security(("user" = ["deployer"])),
    operation_id = "run_sql",
    tag = "services",
    summary = "Run one statement in a service with the image sqlite; by default, it can only read",
    params(("service" = String, Path, description = "Name or id")),
    request_body = RunSql,
    responses((status = 200, body = SqlResult), ApiError)
)]
pub(super) async fn run(
    api: State,
    Path(name): Path<String>,
    Body(request): Body<RunSql>,
) -> Result<Json<SqlResult>, ApiError> {
    let state = api.read().await?;
    let service = state.find_service(&name)?;
    api.check_owns(&state, Object::service(service))?;
    if !is_database(&api, service) {
        return Err(ApiError::invalid(format!(
            "service {name} is not a database; choose one with the image {IMAGE}"
        )));
    }

    api.record(
        if request.write {
            "sql write"
        } else {
            "sql read"
        },
        &service.spec.name,
    )
    .await;
    let late = |_| {
        ApiError::unavailable(format!(
            "{name} has not answered within {SQL_TIMEOUT:?}; a change may still take effect"
        ))
    };
    timeout(SQL_TIMEOUT, execute(&api, &state, service, &request))
        .await
        .map_err(late)?
        .map(Json)
}

pub(super) fn is_database(api: &Context, service: &Service) -> bool {
    api.images.is_version_of(&service.spec.task.image, IMAGE)
}

/// Refuses a database that clients outside the cluster could reach without a token.
pub(super) fn check_token(api: &Context, spec: &ServiceSpec) -> Result<(), ApiError> {
    let env = &spec.task.env;
    let has_token = env.contains_key("SQLITE_TOKEN") || env.contains_key("SQLITE_TOKEN_FILE");
    let is_accepted = env.get(PUBLIC_VARIABLE).is_some_and(|value| value == "1");
    let is_open = spec.needs_ingress() && !has_token && !is_accepted;
    if is_open && api.images.is_version_of(&spec.task.image, IMAGE) {
        return Err(ApiError::invalid(format!(
            "the database {} has a published port or a route, but no token, so anybody could read and change it; set SQLITE_TOKEN_FILE to a secret, or accept that with {PUBLIC_VARIABLE}=1",
            spec.name
        )));
    }
    Ok(())
}

pub(super) async fn execute(
    api: &Context,
    state: &ClusterState,
    service: &Service,
    request: &RunSql,
) -> Result<SqlResult, ApiError> {
    let opening: &[&str] = if request.write { &[] } else { &READ_ONLY };
    let mut steps = Vec::new();
    for sql in opening.iter().chain([&request.sql.as_str()]) {
        let condition = steps
            .len()
            .checked_sub(1)
            .map(|step| json!({"type": "ok", "step": step}));
        steps.push(json!({"condition": condition, "stmt": {"sql": sql}}));
    }
    // This step shows that the answer is complete, and that a change is committed.
    let is_committed = request.write.then(|| json!({"type": "is_autocommit"}));
    steps.push(json!({"condition": is_committed, "stmt": {"sql": "SELECT 1"}}));

    let mut entries = post(
        api,
        state,
        service,
        "/v3/cursor",
        json!({"batch": {"steps": steps}}),
    )
    .await?;
    let mut reading = Reading {
        own: opening.len(),
        ..Reading::default()
    };
    let mut read = Ok(());
    while let Some(entry) = entries.next().await {
        read = entry.and_then(|entry| reading.add(entry));
        // A change with RETURNING is committed only after its last row.
        if read.is_err() || (reading.result.is_cut && !request.write) {
            break;
        }
    }
    drop(entries);

    if let Some(baton) = &reading.baton {
        let closing = json!({"baton": baton, "requests": [{"type": "close"}]});
        if let Ok(answer) = post(api, state, service, "/v3/pipeline", closing).await {
            answer.count().await;
        }
    }

    read?;
    match reading.step > Some(reading.own) || (reading.result.is_cut && !request.write) {
        true => Ok(reading.result),
        false if request.write => Err(ApiError::invalid(
            "the statement has left a transaction open, or its answer is incomplete; for transactions, use 'minicloud sql'",
        )),
        false => Err(ApiError::unavailable(
            "the answer of the database is incomplete; try again",
        )),
    }
}

#[derive(Default)]
struct Reading {
    /// The step with the statement of the user.
    own: usize,
    step: Option<usize>,
    baton: Option<String>,
    bytes: usize,
    result: SqlResult,
}

impl Reading {
    fn add(&mut self, entry: Entry) -> Result<(), ApiError> {
        self.baton = entry.baton.or(self.baton.take());
        if let Some(message) = entry
            .message
            .or(entry.error.and_then(|error| error.message))
        {
            return Err(ApiError::invalid(
                format!("{message:.1000}").replace('\n', " "),
            ));
        }

        self.step = entry.step.or(self.step);
        if self.step != Some(self.own) {
            return Ok(());
        }

        let result = &mut self.result;
        match entry.r#type.as_deref() {
            Some("step_begin") => {
                let names = entry
                    .cols
                    .iter()
                    .flatten()
                    .map(|column| column["name"].as_str().unwrap_or_default());
                result.columns = names.map(shortened).collect();
            }
            Some("row")
                if result.rows.len() >= SQL_ROWS_MAX || self.bytes >= SQL_RESULT_BYTES_MAX =>
            {
                result.is_cut = true
            }
            Some("row") => {
                let row = Vec::from_iter(entry.row.iter().flatten().map(Cell::text));
                self.bytes += row.len() + row.iter().flatten().map(String::len).sum::<usize>();
                result.rows.push(row);
            }
            Some("step_end") => result.changed_rows = entry.affected_row_count.unwrap_or(0),
            _ => {}
        }
        Ok(())
    }
}

impl Cell {
    fn text(&self) -> Option<String> {
        if let Some(encoded) = &self.base64 {
            let bytes = STANDARD_NO_PAD
                .decode(encoded.trim_end_matches('='))
                .unwrap_or_default();
            let digits = bytes
                .iter()
                .take(SQL_VALUE_CHARS_MAX)
                .map(|byte| format!("{byte:02x}"));
            return Some(shortened(&format!("x'{}'", String::from_iter(digits))));
        }

        let json = self.value.as_ref()?.get();
        Some(shortened(
            &serde_json::from_str(json).unwrap_or_else(|_| json.to_owned()),
        ))
    }
}

fn shortened(text: &str) -> String {
    match text.char_indices().nth(SQL_VALUE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

async fn post(
    api: &Context,
    state: &ClusterState,
    service: &Service,
    path: &str,
    body: Value,
) -> Result<futures::stream::BoxStream<'static, Result<Entry, ApiError>>, ApiError> {
    let response = send(api, state, service, Request::post(path), body.to_string()).await?;
    let body = StreamReader::new(
        response
            .into_body()
            .into_data_stream()
            .map_err(std::io::Error::other),
    );
    let lines = FramedRead::new(body, LinesCodec::new_with_max_length(SQL_LINE_BYTES_MAX));
    Ok(lines
        .map(|line| serde_json::from_str(&line.map_err(broken)?).map_err(broken))
        .boxed())
}

/// Returns the database as an ordinary file, with all that is committed.
pub(super) async fn export(
    api: &Context,
    state: &ClusterState,
    service: &Service,
) -> Result<Incoming, ApiError> {
    let response = send(
        api,
        state,
        service,
        Request::get("/database"),
        String::new(),
    )
    .await?;
    match response.status() {
        StatusCode::OK => Ok(response.into_body()),
        status => Err(broken(format!("status {status}"))),
    }
}

async fn send(
    api: &Context,
    state: &ClusterState,
    service: &Service,
    request: http::request::Builder,
    body: String,
) -> Result<Response<Incoming>, ApiError> {
    let mut request = request.header(HOST, "db");
    if let Some(token) = token(api, state, service).await? {
        request = request.header(
            AUTHORIZATION,
            format!("Bearer {}", token.trim_start_matches('\u{feff}').trim()),
        );
    }
    let request = request.body(Full::new(Bytes::from(body)));
    let request = request
        .map_err(|_| ApiError::conflict("the token of the database is invalid; correct it"))?;

    let connection = connect::open_service(api, state, service).await?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(connection))
        .await
        .map_err(broken)?;
    crate::spawn(connection);
    sender.send_request(request).await.map_err(broken)
}

async fn token(
    api: &Context,
    state: &ClusterState,
    service: &Service,
) -> Result<Option<String>, ApiError> {
    let task = &service.spec.task;
    let path = task.env.get("SQLITE_TOKEN_FILE");
    let Some((_, secret)) = task
        .mounted_files()
        .find(|(_, file)| Some(&file.target) == path)
    else {
        return Ok(task.env.get("SQLITE_TOKEN").cloned());
    };

    let content = file::content(api, state, secret.id).await?;
    Ok(content.map(|content| String::from_utf8_lossy(&content).into_owned()))
}

fn broken(error: impl std::fmt::Display) -> ApiError {
    ApiError::unavailable(format!("the database has sent no valid answer: {error}"))
}

//! The part of Hrana that migrations need: batches whose steps stop at the first error.

use std::time::Duration;

use serde_json::{Value, json};

/// What the job needs from its host. Tests run the server in the same process instead.
pub trait Host {
    /// Sends a pipeline. Returns the status and the body of the response.
    fn post(&mut self, body: &[u8]) -> Result<(u16, Vec<u8>), String>;
    fn now(&self) -> Duration;
    fn sleep(&mut self, time: Duration);
    fn log(&mut self, line: &str);
}

pub enum Failure {
    /// Another attempt can succeed.
    Temporary(String),
    Permanent(String),
}

/// The result of each step of a batch, or its first error.
pub type Steps = Result<Vec<Value>, StepError>;

pub struct StepError {
    pub index: usize,
    pub code: String,
    pub message: String,
}

impl StepError {
    pub(crate) fn at(self, place: &str) -> Failure {
        match self.code.as_str() {
            "SQLITE_BUSY" | "STREAM_EXPIRED" | "OVERLOADED" => Failure::Temporary(self.message),
            _ => Failure::Permanent(format!("{place}: {}", self.message)),
        }
    }
}

pub struct Stream<'a, H> {
    host: &'a mut H,
    baton: Value,
}

impl<'a, H: Host> Stream<'a, H> {
    pub fn new(host: &'a mut H) -> Self {
        let baton = Value::Null;
        Self { host, baton }
    }

    /// A further stream, which does not see the open transaction of this one.
    pub(crate) fn other(&mut self) -> Stream<'_, H> {
        Stream::new(self.host)
    }

    /// Runs statements until one fails, and closes the stream. `place` begins the message of an error.
    pub(crate) fn once(mut self, place: &str, all: Vec<Value>) -> Result<Vec<Value>, Failure> {
        let steps = self.batch(all);
        self.close();
        steps?.map_err(|error| error.at(place))
    }

    /// Runs statements until one fails.
    pub fn batch(&mut self, statements: Vec<Value>) -> Result<Steps, Failure> {
        let mut steps = Vec::new();
        for (index, stmt) in statements.into_iter().enumerate() {
            let previous = index.checked_sub(1);
            let condition = previous.map(|step| json!({"type": "ok", "step": step}));
            steps.push(json!({"condition": condition, "stmt": stmt}));
        }

        let count = steps.len();
        let result = self.send(json!({"type": "batch", "batch": {"steps": steps}}))?;
        let result = &result["response"]["result"];
        for index in 0..count {
            let error = &result["step_errors"][index];
            if !error.is_null() {
                return Ok(Err(StepError {
                    index,
                    code: text(&error["code"]),
                    message: text(&error["message"]),
                }));
            }
        }

        match result["step_results"].as_array() {
            Some(all) if all.len() == count && all.iter().all(Value::is_object) => {
                Ok(Ok(all.clone()))
            }
            _ => Err(not_hrana(200)),
        }
    }

    /// Rolls back an open transaction. If this fails, the server lets the stream expire.
    pub fn close(mut self) {
        if !self.baton.is_null() {
            self.send(json!({"type": "close"})).ok();
        }
    }

    fn send(&mut self, request: Value) -> Result<Value, Failure> {
        let body = json!({"baton": self.baton.take(), "requests": [request]}).to_string();
        let (status, body) = self
            .host
            .post(body.as_bytes())
            .map_err(Failure::Temporary)?;
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();

        match (status, body["message"].as_str()) {
            (200, _) => {
                self.baton = body["baton"].clone();
                Ok(body["results"][0].clone())
            }
            (401 | 403, _) => Err(Failure::Permanent(
                "the database has refused the token: set DATABASE_TOKEN or DATABASE_TOKEN_FILE"
                    .into(),
            )),
            (_, Some(message)) if status == 503 || body["code"] == "STREAM_EXPIRED" => {
                Err(Failure::Temporary(message.to_owned()))
            }
            (_, Some(message)) => Err(Failure::Permanent(message.to_owned())),
            (500.., None) => Err(Failure::Temporary(format!("status {status}"))),
            (_, None) => Err(not_hrana(status)),
        }
    }
}

pub fn statement(sql: &str, args: &[&str]) -> Value {
    let args = args.iter().map(|arg| json!({"type": "text", "value": arg}));
    json!({"sql": sql, "args": Vec::from_iter(args)})
}

/// The rows of a step, with each value as text.
pub fn rows(result: &Value) -> Vec<Vec<String>> {
    let elements = |array: &Value| array.as_array().cloned().unwrap_or_default();
    let texts = |row: &Value| {
        elements(row)
            .iter()
            .map(|one| text(&one["value"]))
            .collect()
    };
    elements(&result["rows"]).iter().map(texts).collect()
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_default().replace('\n', " ")
}

fn not_hrana(status: u16) -> Failure {
    Failure::Permanent(format!(
        "the response with status {status} is not Hrana: point DATABASE_URL at a service of the image sqlite"
    ))
}

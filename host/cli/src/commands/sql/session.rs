//! One stream of the protocol Hrana 3: statements that share a connection to the database.
//!
//! Each batch runs as a cursor, so a result has no size limit.
use anyhow::{Context, anyhow, bail};
use bytes::Bytes;
use http_body_util::Full;
use hyper::Method;
use serde::Deserialize;
use serde_json::{Value, json};

use super::database::{Database, Lines, Refusal};
use super::rows::{Cell, Column, Printer, Shape};
use super::statements::{Statement, split};

/// One request has at most so many statements, and is complete once they have this size.
const BATCH_STATEMENTS_MAX: usize = 200;
const BATCH_BYTES: usize = 1 << 20;

pub(super) struct Session<'a> {
    database: &'a Database,
    /// Names the stream in the next request.
    baton: Option<String>,
    is_in_transaction: bool,
    pub is_read_only: bool,
}

/// The first line of a cursor.
#[derive(Deserialize)]
struct Head {
    #[serde(deserialize_with = "Option::deserialize")]
    baton: Option<String>,
}

/// Any other line of a cursor.
#[derive(Deserialize)]
struct Entry {
    r#type: String,
    step: Option<usize>,
    cols: Option<Vec<Column>>,
    row: Option<Vec<Cell>>,
    error: Option<Refusal>,
}

impl<'a> Session<'a> {
    pub(super) fn new(database: &'a Database) -> Session<'a> {
        Session {
            database,
            baton: None,
            is_in_transaction: false,
            is_read_only: false,
        }
    }

    pub(super) fn is_in_transaction(&self) -> bool {
        self.is_in_transaction
    }

    /// Runs statements until one fails, and prints their rows.
    pub(super) async fn run(&mut self, text: &str, shape: Shape) -> anyhow::Result<()> {
        let statements = split(text);
        statements.iter().try_for_each(Statement::check)?;

        let mut rest = &statements[..];
        while !rest.is_empty() {
            let mut bytes = 0;
            let fitting = rest
                .iter()
                .take(BATCH_STATEMENTS_MAX)
                .take_while(|statement| {
                    bytes += statement.sql.len();
                    bytes - statement.sql.len() < BATCH_BYTES
                });
            let sent;
            (sent, rest) = rest.split_at(fitting.count());

            match self.batch(sent, shape).await? {
                Some((_, error)) if statements.len() == 1 => return Err(error.into()),
                Some((line, error)) => bail!("line {line}: {error}"),
                None => {}
            }
        }
        Ok(())
    }

    /// Rolls an open transaction back.
    pub(super) async fn close(&mut self) -> anyhow::Result<()> {
        if let Some(baton) = self.baton.take() {
            let body = body(&json!({"baton": baton, "requests": [{"type": "close"}]}));
            self.database
                .send(Method::POST, "/v3/pipeline", body)
                .await?;
        }
        Ok(())
    }

    /// Returns the line and the error of the statement that has failed.
    async fn batch(
        &mut self,
        statements: &[Statement<'_>],
        shape: Shape,
    ) -> anyhow::Result<Option<(usize, Refusal)>> {
        let mut steps = Vec::new();
        for (index, statement) in statements.iter().enumerate() {
            let condition = index
                .checked_sub(1)
                .map(|step| json!({"type": "ok", "step": step}));
            steps.push(json!({"condition": condition, "stmt": {"sql": statement.sql}}));
        }
        // Exactly one of these runs. It shows that the answer is complete, and whether a transaction is open.
        let outside = json!({"type": "is_autocommit"});
        for condition in [json!({"type": "not", "cond": outside}), outside] {
            steps.push(json!({"condition": condition, "stmt": {"sql": "SELECT 1"}}));
        }

        // Nothing has run on a stream that had expired, and without a transaction nothing is lost.
        let had_transaction = std::mem::take(&mut self.is_in_transaction);
        let is_expired = |error: &anyhow::Error| {
            let refusal = error.downcast_ref::<Refusal>();
            refusal.is_some_and(|refusal| refusal.code.as_deref() == Some("STREAM_EXPIRED"))
        };
        let lines = match self.open(&steps).await {
            Err(error) if is_expired(&error) && !had_transaction => self.open(&steps).await?,
            Err(error) if had_transaction => return Err(error.context("the transaction has ended")),
            opened => opened?,
        };

        let received = self.receive(lines, statements, shape).await;
        if received.is_err() {
            self.close().await.ok();
        }
        received
    }

    async fn open(&mut self, steps: &[Value]) -> anyhow::Result<Lines<'a>> {
        if self.is_read_only && self.baton.is_none() {
            let pragma = json!({"requests": [{"type": "execute", "stmt": {"sql": "PRAGMA query_only = ON"}}]});
            let response = self
                .database
                .send(Method::POST, "/v3/pipeline", body(&pragma))
                .await?;
            let answer: Option<Value> = Lines::new(self.database, response).next().await?;
            let answer = answer.filter(|answer| answer["results"][0]["type"] == "ok");
            let baton = answer.and_then(|answer| Some(answer["baton"].as_str()?.to_owned()));
            self.baton = Some(baton.ok_or_else(|| self.database.is_no_database())?);
        }

        let body = body(&json!({"baton": self.baton.take(), "batch": {"steps": steps}}));
        let response = self.database.send(Method::POST, "/v3/cursor", body).await?;

        let mut lines = Lines::new(self.database, response);
        let head: Option<Head> = lines.next().await?;
        self.baton = head.ok_or_else(|| self.database.is_no_database())?.baton;
        Ok(lines)
    }

    async fn receive(
        &mut self,
        mut lines: Lines<'_>,
        statements: &[Statement<'_>],
        shape: Shape,
    ) -> anyhow::Result<Option<(usize, Refusal)>> {
        let (mut printer, mut failure, mut last_step) = (None, None, None);

        while let Some(entry) = lines.next::<Entry>().await? {
            let statement = entry.step.and_then(|step| statements.get(step));
            match (entry.r#type.as_str(), statement, entry.error) {
                ("step_begin", Some(_), _) => {
                    printer = Some(Printer::new(shape, entry.cols.unwrap_or_default()));
                }
                ("step_begin", None, _) => last_step = entry.step,
                ("row", ..) => {
                    if let (Some(printer), Some(row)) = (&mut printer, entry.row) {
                        printer.row(&row)?;
                    }
                }
                ("step_end", ..) => printer.take().map_or(Ok(()), Printer::finish)?,
                ("step_error", Some(statement), Some(error)) => {
                    (printer, failure) = (None, Some((statement.line, error)));
                }
                (_, _, Some(error)) if failure.is_none() => return Err(anyhow!(error)),
                _ => {}
            }
        }

        self.is_in_transaction = last_step == Some(statements.len());
        if failure.is_none() {
            last_step.context(
                "the answer of the database is incomplete; it ends if the output is not read for a while",
            )?;
        }
        Ok(failure)
    }
}

fn body(json: &Value) -> Full<Bytes> {
    Full::new(Bytes::from(json.to_string()))
}

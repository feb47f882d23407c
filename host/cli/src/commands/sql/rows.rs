//! Prints the result of a statement while its rows arrive. Only a table waits for the last one.
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use clap::ValueEnum;
use serde::Deserialize;
use serde_json::value::RawValue;

use crate::format::render::table;
use crate::terminal::output::{self, say};

/// Lines are collected up to this size, and then written together.
const PENDING_BYTES: usize = 32 << 10;

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(super) enum Format {
    /// Columns with headings, and one line for each row
    Table,
    /// One object on a line for each row, with exact values
    Json,
    /// Comma-separated values with headings, in which NULL is an empty field
    Csv,
}

#[derive(Clone, Copy)]
pub(super) enum Shape {
    Rows(Format),
    /// Each value as it is, with a semicolon.
    Statements,
}

pub(super) struct Printer {
    shape: Shape,
    names: Vec<String>,
    table_rows: Vec<Vec<String>>,
    pending: String,
    has_rows: bool,
}

#[derive(Deserialize)]
pub(super) struct Column {
    name: Option<String>,
}

#[derive(Deserialize)]
pub(super) struct Cell {
    r#type: String,
    /// Unparsed, because infinity is `1e999`.
    value: Option<Box<RawValue>>,
    base64: Option<String>,
}

impl Printer {
    pub(super) fn new(shape: Shape, columns: Vec<Column>) -> Printer {
        let names = columns.into_iter().map(|column| column.name);
        Printer {
            shape,
            names: names.map(Option::unwrap_or_default).collect(),
            table_rows: Vec::new(),
            pending: String::new(),
            has_rows: false,
        }
    }

    pub(super) fn row(&mut self, row: &[Cell]) -> anyhow::Result<()> {
        let is_first = !std::mem::replace(&mut self.has_rows, true);
        let line = match self.shape {
            Shape::Rows(Format::Table) => {
                self.table_rows.push(row.iter().map(Cell::text).collect());
                return Ok(());
            }
            Shape::Rows(Format::Json) => {
                let field =
                    |(name, cell): (&String, &Cell)| format!("{}:{}", quoted(name), cell.json());
                let fields = Vec::from_iter(self.names.iter().zip(row).map(field));
                format!("{{{}}}", fields.join(","))
            }
            Shape::Rows(Format::Csv) => {
                if is_first {
                    let names = Vec::from_iter(self.names.iter().map(|name| csv_field(name)));
                    self.pending = names.join(",") + "\n";
                }
                Vec::from_iter(row.iter().map(Cell::csv)).join(",")
            }
            Shape::Statements => String::from_iter(row.iter().map(Cell::text)) + ";",
        };

        self.pending.push_str(&line);
        self.pending.push('\n');
        if self.pending.len() >= PENDING_BYTES {
            output::text(&std::mem::take(&mut self.pending))?;
        }
        Ok(())
    }

    pub(super) fn finish(self) -> anyhow::Result<()> {
        if matches!(self.shape, Shape::Rows(Format::Table)) && !self.names.is_empty() {
            let names = Vec::from_iter(self.names.iter().map(String::as_str));
            say!("{}", table(&names, self.table_rows));
        }
        output::text(&self.pending)
    }
}

impl Cell {
    /// A blob has the form of its literal in SQL.
    fn text(&self) -> String {
        if let Some(encoded) = &self.base64 {
            let bytes = STANDARD_NO_PAD
                .decode(encoded.trim_end_matches('='))
                .unwrap_or_default();
            let digits = String::from_iter(bytes.iter().map(|byte| format!("{byte:02x}")));
            return format!("x'{digits}'");
        }

        match &self.value {
            Some(json) => {
                serde_json::from_str(json.get()).unwrap_or_else(|_| json.get().to_owned())
            }
            None => "NULL".to_owned(),
        }
    }

    fn csv(&self) -> String {
        match self.r#type.as_str() {
            "null" => String::new(),
            _ => csv_field(&self.text()),
        }
    }

    fn json(&self) -> String {
        match self.r#type.as_str() {
            "integer" | "float" if self.value.is_some() => self.text(),
            "text" | "blob" => quoted(&self.text()),
            _ => "null".to_owned(),
        }
    }
}

/// Quotes what `sqlite3 -csv` quotes. So an empty text differs from NULL.
fn csv_field(text: &str) -> String {
    let is_plain = |byte: u8| byte.is_ascii_graphic() && !b",\"'".contains(&byte);
    match !text.is_empty() && text.bytes().all(is_plain) {
        true => text.to_owned(),
        false => format!("\"{}\"", text.replace('"', "\"\"")),
    }
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

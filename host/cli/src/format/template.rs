//! Docker's templates for `--format`, in the template language of Go.
//!
//! The library `gotmpl` parses and executes them. It knows only maps, so `rewrite` turns each access
//! to a field into a call of a function, and `scope` gives records the behaviour of Go's structs.
//! The module `fields` says which fields each object has.
//!
//! Every template ends, and uses bounded memory: it has no recursion, its loops have a limit, and
//! each value that it reads or creates counts against [`WORK_BYTES_MAX`].
mod columns;
mod functions;
mod record;
mod rewrite;
mod scope;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use anyhow::{anyhow, ensure};
use gotmpl::{TemplateError, Value};
use parking_lot::Mutex;

use super::render::shortened;
use crate::terminal::output::{self, shown};
use columns::Columns;
pub(crate) use record::record;
pub(crate) use record::{Column, Field, Object, Record, Row};
use scope::{Headings, Scope};

/// Maximum length of a template.
const TEMPLATE_BYTES_MAX: usize = 8 << 10;
/// Maximum total size of the values that a template reads and creates for one object.
const WORK_BYTES_MAX: usize = 16 << 20;
/// Maximum number of rounds of all loops for one object.
const ROUNDS_MAX: usize = 100_000;
/// Maximum size of the output for all objects of a list.
const OUTPUT_BYTES_MAX: usize = 64 << 20;
/// Maximum length of a message of the library, which can contain values.
const MESSAGE_CHARS_MAX: usize = 200;
/// The name of the template in the library.
const NAME: &str = "format";

/// The text of a template. It is parsed when the fields are known, so that errors can name them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Template {
    source: String,
    /// Whether the text started with `table`. The output then has headings and aligned columns.
    is_table: bool,
}

/// The meaning of `\t` and `\n` outside of actions. As in Docker, only lists and tables replace them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Backslashes {
    Replaced,
    Kept,
}

/// Applies a template to objects of one kind.
pub(crate) struct Printer {
    program: gotmpl::Template,
    scope: Arc<Mutex<Scope>>,
    /// `None` unless the output is a table.
    columns: Option<Columns>,
    /// The line of headings, until it is printed.
    heading: String,
    /// The names of the fields, for error messages.
    names: String,
}

impl Template {
    pub(crate) fn new(text: &str) -> Template {
        let table = text.strip_prefix("table");
        Template {
            source: table.unwrap_or(text).to_owned(),
            is_table: table.is_some(),
        }
    }

    pub(crate) fn is_table(&self) -> bool {
        self.is_table
    }

    /// Prints a line for each row of a list.
    pub(crate) fn print_rows<T: Row>(&self, rows: &[T]) -> anyhow::Result<()> {
        output::text(&self.rows(rows)?)
    }

    /// The lines for the rows of a list. A mistake in the template is an error even without rows.
    pub(crate) fn rows<T: Row>(&self, rows: &[T]) -> anyhow::Result<String> {
        let headings = T::FIELDS.iter().map(|(name, heading, _)| (*name, *heading));
        let headings: Headings = headings.collect();
        let sample = Record::of_headings(&headings);

        Printer::new(self, &sample, headings, Backslashes::Replaced)?
            .lines(rows.iter().map(Record::of_row))
    }

    /// Prints a line for each object.
    pub(crate) fn print_objects<T: Object>(&self, objects: &[T]) -> anyhow::Result<()> {
        match objects.first() {
            Some(first) => self.printer(first)?.print(objects),
            None => Ok(()),
        }
    }

    /// A printer for objects like `sample`.
    pub(crate) fn printer(&self, sample: &impl Object) -> anyhow::Result<Printer> {
        let backslashes = if self.is_table {
            Backslashes::Replaced
        } else {
            Backslashes::Kept
        };
        Printer::new(self, &sample.record(), Headings::new(), backslashes)
    }
}

impl Printer {
    fn new(
        template: &Template,
        sample: &Record,
        headings: Headings,
        backslashes: Backslashes,
    ) -> anyhow::Result<Printer> {
        let source = match backslashes {
            Backslashes::Replaced => template.source.trim_matches(' '),
            Backslashes::Kept => &template.source,
        };
        ensure!(
            source.len() <= TEMPLATE_BYTES_MAX,
            "--format: the template is too long: the maximum is {TEMPLATE_BYTES_MAX} bytes"
        );

        let names = record::listed(sample.names());
        let tree = rewrite::parse(source, backslashes).map_err(|error| explain(error, &names))?;
        let scope = Arc::new(Mutex::new(Scope::new(template)));
        // One round can execute the whole template, so long templates get fewer rounds.
        let rounds_max = ROUNDS_MAX.min(WORK_BYTES_MAX / source.len().max(1));
        let program = gotmpl::Template::new(NAME)
            .funcs(functions::all(&scope))
            .max_range_iters(rounds_max as u64)
            .add_parse_tree(NAME, tree);

        let mut printer = Printer {
            program,
            scope,
            columns: template.is_table.then(Columns::default),
            heading: String::new(),
            names,
        };
        // Other errors can depend on the values, which are not real in the sample.
        if let Err(error @ TemplateError::MissingKey { .. }) =
            printer.append(sample, &mut String::new())
        {
            return Err(explain(error, &printer.names));
        }
        if template.is_table {
            printer.heading = printer.heading_line(headings);
        }
        Ok(printer)
    }

    /// Prints a line for each object. A table has its headings only before the first objects.
    pub(crate) fn print<T: Object>(&mut self, objects: &[T]) -> anyhow::Result<()> {
        output::text(&self.lines(objects.iter().map(Object::record))?)
    }

    fn lines(&mut self, records: impl Iterator<Item = Record>) -> anyhow::Result<String> {
        let too_large = || {
            let limit_mib = OUTPUT_BYTES_MAX >> 20;
            anyhow!("--format: the output is larger than {limit_mib} MiB: use a simpler template")
        };

        let mut text = std::mem::take(&mut self.heading);
        for record in records {
            self.append(&record, &mut text)
                .map_err(|error| explain(error, &self.names))?;
            text.push('\n');
            ensure!(text.len() <= OUTPUT_BYTES_MAX, too_large());
        }

        match &mut self.columns {
            Some(columns) => columns
                .align(&shown(&text), OUTPUT_BYTES_MAX)
                .ok_or_else(too_large),
            None => Ok(text),
        }
    }

    fn append(&self, record: &Record, text: &mut String) -> gotmpl::Result<()> {
        let data = self.scope.lock().start(record);
        self.program.execute_template_fmt(text, NAME, &data)
    }

    fn heading_line(&self, headings: Headings) -> String {
        self.scope.lock().start_headings(headings);
        let mut line = String::new();
        // As in Docker, the headings end at an action that needs a real value, such as `range`.
        let _ = self
            .program
            .execute_template_fmt(&mut line, NAME, &Value::from(""));
        line + "\n"
    }
}

/// One line that says what is wrong, and which fields exist.
fn explain(error: TemplateError, names: &str) -> anyhow::Error {
    let reason = match error {
        // `Scope` puts the whole message into the key.
        TemplateError::MissingKey { key } => return anyhow!("--format: {key}"),
        TemplateError::RangeIterLimit => {
            return anyhow!(
                "--format: the template does too much work: use fewer or shorter loops"
            );
        }
        TemplateError::Parse { col, message, .. } | TemplateError::Lex { col, message, .. } => {
            format!("invalid template at column {}: {message}", col.max(1))
        }
        TemplateError::UndefinedFunction(name) => {
            let known = functions::NAMES.join(", ");
            return anyhow!(
                "--format: unknown function '{name}': use one of {known}, or a field: {names}"
            );
        }
        TemplateError::Exec(message) => message,
        other => other.to_string(),
    };

    let reason = shortened(&reason, MESSAGE_CHARS_MAX);
    anyhow!("--format: {reason}; the fields are {names}")
}

//! Reads lines that the user types, with editing and a history.
use anyhow::{Context, bail};
use rustyline::DefaultEditor;
use rustyline::error::ReadlineError;

pub(crate) struct Prompt(DefaultEditor);

pub(crate) enum Typed {
    Line(String),
    /// Ctrl-C.
    Cancelled,
    /// Ctrl-D.
    End,
}

impl Prompt {
    pub(crate) fn new() -> anyhow::Result<Prompt> {
        let editor = DefaultEditor::new().context("cannot use the terminal")?;
        Ok(Prompt(editor))
    }

    pub(crate) fn read(&mut self, prompt: &str) -> anyhow::Result<Typed> {
        match self.0.readline(prompt) {
            Ok(line) => Ok(Typed::Line(line)),
            Err(ReadlineError::Interrupted) => Ok(Typed::Cancelled),
            Err(ReadlineError::Eof) => Ok(Typed::End),
            Err(error) => Err(error).context("cannot read from the terminal"),
        }
    }

    /// Returns the answer to a question. Fails if the user gives up.
    pub(crate) fn answer(&mut self, question: &str) -> anyhow::Result<String> {
        match self.read(question)? {
            Typed::Line(line) => Ok(line.trim().to_owned()),
            Typed::Cancelled | Typed::End => bail!("cancelled"),
        }
    }

    /// Adds to the history, which ends with the process.
    pub(crate) fn remember(&mut self, entry: &str) {
        self.0.add_history_entry(entry).ok();
    }
}

//! The value of `--format`.
use std::ffi::OsStr;

use clap::builder::{PossibleValue, StringValueParser, TypedValueParser, ValueParserFactory};

use super::render::one_line;
use super::template::Template;

pub(crate) const FORMAT_HELP: &str =
    "Output format: table, json, or a Go template such as '{{json .}}'";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    Table,
    Json,
    Template(Template),
}

impl Format {
    pub(crate) fn is_template(&self) -> bool {
        matches!(self, Format::Template(_))
    }
}

/// The value of `--format` for a command that prints sentences.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum TextOrJson {
    Text,
    Json,
}

/// A text without an action is more likely a mistyped format than a template.
fn parse(text: String) -> Result<Format, String> {
    match text.as_str() {
        "table" | "pretty" => Ok(Format::Table),
        "json" => Ok(Format::Json),
        _ if text.contains("{{") => Ok(Format::Template(Template::new(&text))),
        _ => Err(format!(
            "invalid value '{}': use table, json, or a template such as '{{{{json .}}}}'",
            one_line(&text)
        )),
    }
}

/// Accepts templates, and offers the two names to the completion of shells.
#[derive(Clone)]
pub(crate) struct FormatParser;

impl ValueParserFactory for Format {
    type Parser = FormatParser;

    fn value_parser() -> FormatParser {
        FormatParser
    }
}

impl TypedValueParser for FormatParser {
    type Value = Format;

    fn parse_ref(
        &self,
        command: &clap::Command,
        arg: Option<&clap::Arg>,
        value: &OsStr,
    ) -> Result<Format, clap::Error> {
        let parser = StringValueParser::new().try_map(parse);
        parser.parse_ref(command, arg, value)
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        let names = ["table", "json"].map(PossibleValue::new);
        Some(Box::new(names.into_iter()))
    }
}

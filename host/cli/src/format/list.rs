//! The shared flags of `ls` commands: `-q`, `--format` and `--filter`.
use anyhow::bail;
use clap::Args;
use serde::Serialize;

use super::choice::{FORMAT_HELP, Format};
use super::fields::With;
use super::render::{print_json, table};
use super::template::Row;
use crate::terminal::output::say;

/// An object that an `ls` command shows in one row.
pub(crate) trait Listed: Serialize {
    const COLUMNS: &'static [&'static str];
    /// The keys that `--filter` accepts.
    const FILTERS: &'static [&'static str];

    fn cells(&self) -> Vec<String>;

    /// The ID or name that `-q` prints.
    fn handle(&self) -> String;

    /// Whether this row matches the filter. `key` is one of [`Listed::FILTERS`].
    fn fits(&self, key: &str, value: &str) -> bool;
}

impl<T: Listed, E> Listed for With<T, E> {
    const COLUMNS: &'static [&'static str] = T::COLUMNS;
    const FILTERS: &'static [&'static str] = T::FILTERS;

    fn cells(&self) -> Vec<String> {
        self.object.cells()
    }

    fn handle(&self) -> String {
        self.object.handle()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        self.object.fits(key, value)
    }
}

/// The value of a `--filter` flag: `KEY=VALUE`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Filter {
    pub key: String,
    pub value: String,
}

pub(crate) fn filter(text: &str) -> Result<Filter, String> {
    match text.split_once('=') {
        Some((key, value)) if !key.is_empty() => Ok(Filter {
            key: key.to_owned(),
            value: value.to_owned(),
        }),
        _ => Err(format!(
            "invalid filter '{text}': use KEY=VALUE, for example name=web"
        )),
    }
}

/// Whether a row passes the filters: for each key, it must match at least one of the given values.
pub(crate) fn passes(filters: &[Filter], fits: impl Fn(&str, &str) -> bool) -> bool {
    filters.iter().all(|filter| {
        filters
            .iter()
            .any(|other| other.key == filter.key && fits(&other.key, &other.value))
    })
}

/// Fails if the command does not know the key of a filter.
pub(crate) fn check(filters: &[Filter], known: &[&str]) -> anyhow::Result<()> {
    for Filter { key, value } in filters {
        if !known.contains(&key.as_str()) {
            bail!(
                "--filter {key}={value}: invalid key '{key}': use one of {}",
                known.join(", ")
            );
        }
    }
    Ok(())
}

#[derive(Args, Debug)]
pub(crate) struct ListFlags {
    /// Print only IDs
    #[arg(short, long)]
    quiet: bool,
    /// Show only matching rows, for example name=web
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = filter)]
    filter: Vec<Filter>,
    #[arg(long, default_value = "table", hide_possible_values = true, help = FORMAT_HELP)]
    format: Format,
}

impl ListFlags {
    pub(crate) fn check<T: Listed>(&self) -> anyhow::Result<()> {
        check(&self.filter, T::FILTERS)
    }

    pub(crate) fn print<T: Listed + Row>(&self, mut rows: Vec<T>) -> anyhow::Result<()> {
        self.check::<T>()?;
        rows.retain(|row| passes(&self.filter, |key, value| row.fits(key, value)));

        match &self.format {
            Format::Template(template) => template.print_rows(&rows)?,
            _ if self.quiet => {
                for row in &rows {
                    say!("{}", row.handle());
                }
            }
            Format::Json => print_json(&rows)?,
            Format::Table => say!("{}", table(T::COLUMNS, rows.iter().map(T::cells).collect())),
        }
        Ok(())
    }

    /// Whether a person reads the whole list, so that further details can follow it.
    pub(crate) fn is_overview(&self) -> bool {
        !self.quiet && self.filter.is_empty() && matches!(self.format, Format::Table)
    }

    /// Whether it prints more than the handles.
    pub(crate) fn shows_details(&self) -> bool {
        !self.quiet || self.format.is_template()
    }

    /// Prints rows whose templates need more facts. `look_up` is called only for a template.
    pub(crate) async fn print_with<T: Listed, E>(
        &self,
        objects: Vec<T>,
        look_up: impl AsyncFn(&T) -> Option<E>,
    ) -> anyhow::Result<()>
    where
        With<T, Option<E>>: Row,
    {
        let mut rows = Vec::new();
        for object in objects {
            let extra = if self.format.is_template() {
                look_up(&object).await
            } else {
                None
            };
            rows.push(With { object, extra });
        }
        self.print(rows)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_of_one_key_are_alternatives() {
        let filters: Vec<Filter> = ["name=a", "name=b", "mode=x"]
            .iter()
            .map(|text| filter(text).unwrap())
            .collect();

        let row = |name: &'static str, mode: &'static str| {
            move |key: &str, value: &str| {
                if key == "name" {
                    name == value
                } else {
                    mode == value
                }
            }
        };
        assert!(passes(&filters, row("a", "x")));
        assert!(passes(&filters, row("b", "x")));
        assert!(!passes(&filters, row("c", "x")));
        assert!(!passes(&filters, row("a", "y")));
        assert!(passes(&[], row("a", "y")));
    }

    #[test]
    fn unknown_filters_are_rejected() {
        let unknown = [filter("colour=red").unwrap()];
        assert_eq!(
            check(&unknown, &["id", "name"]).unwrap_err().to_string(),
            "--filter colour=red: invalid key 'colour': use one of id, name"
        );
        assert!(filter("name").unwrap_err().contains("for example name=web"));
    }
}

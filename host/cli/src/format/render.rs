//! Formats the output of commands: tables in the layout of Docker, and JSON.
pub(crate) mod dashboard;
pub(crate) mod image;
pub(crate) mod service;
mod text;
mod values;
pub(crate) mod volume;

use comfy_table::{ContentArrangement, Table, presets};
use serde::Serialize;

use crate::terminal::output::say;

pub(crate) use crate::terminal::output::one_line;
pub(crate) use text::{capitalised, shortened};
pub(crate) use values::{ago, cores, duration, iso_time, milliseconds_now, ports};

/// The line for a setting that differs, below that of its service.
pub(crate) fn difference(setting: &minicloud_client::types::SettingDifference) -> String {
    let [old, new] = [&setting.old, &setting.new].map(|value| value.as_deref().unwrap_or("none"));
    format!("    {}: {old} -> {new}", setting.name)
}

/// Spaces between two columns.
const COLUMN_GAP: u16 = 3;

/// A table with headings, in which each column is as wide as its longest cell.
pub(crate) fn table(columns: &[&str], rows: Vec<Vec<String>>) -> String {
    let mut table = Table::new();
    table
        .load_style(presets::NOTHING)
        .set_content_arrangement(ContentArrangement::Disabled);
    table.set_header(columns.iter().map(|name| one_line(name)));

    for row in rows {
        table.add_row(row.iter().map(|cell| one_line(cell)).collect::<Vec<_>>());
    }

    for column in table.column_iter_mut() {
        column.set_padding((0, COLUMN_GAP));
    }
    table.trim_fmt()
}

/// A table with lines of at most `width` characters.
///
/// If the table is too wide, the columns in `removable` are left out one by one, in their order,
/// until it fits.
pub(crate) fn fitted(
    columns: &[&str],
    mut rows: Vec<Vec<String>>,
    removable: impl IntoIterator<Item = &'static str>,
    width: usize,
) -> String {
    let mut columns = columns.to_vec();
    let mut removable = removable.into_iter();

    loop {
        let text = table(&columns, rows.clone());
        if text.lines().all(|line| line.chars().count() <= width) {
            return text;
        }
        let Some(name) = removable.next() else {
            return text;
        };

        if let Some(position) = columns.iter().position(|column| *column == name) {
            columns.remove(position);
            for row in &mut rows {
                row.remove(position);
            }
        }
    }
}

/// Prints `value` as indented JSON.
pub(crate) fn print_json(value: &impl Serialize) -> anyhow::Result<()> {
    say!("{}", serde_json::to_string_pretty(value)?);
    Ok(())
}

/// Lines with a name and its value. The values are aligned, and empty ones are left out.
pub(crate) fn facts(facts: &[(&str, String)]) -> String {
    let facts: Vec<_> = facts
        .iter()
        .filter(|(_, value)| !value.is_empty())
        .collect();
    let longest = facts.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    let width = longest + ":".len();

    let lines: Vec<String> = facts
        .iter()
        .map(|(name, value)| format!("{:width$}  {}", format!("{name}:"), one_line(value)))
        .collect();
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_their_longest_cell() {
        let rows = vec![
            vec!["1".to_owned(), "ünïcode".to_owned(), String::new()],
            vec!["22".to_owned(), "b\nc".to_owned(), "d".to_owned()],
        ];
        assert_eq!(
            table(&["ID", "NAME", "ERROR"], rows),
            "ID   NAME      ERROR\n1    ünïcode\n22   b c       d"
        );
        assert_eq!(table(&["ID", "NAME"], Vec::new()), "ID   NAME");
    }

    #[test]
    fn removable_columns_are_left_out_if_the_table_is_too_wide() {
        let text = |width| {
            let rows = vec![vec![
                "1".to_owned(),
                "web".to_owned(),
                "12 MiB / 1 GiB".to_owned(),
                "9".to_owned(),
            ]];
            fitted(
                &["ID", "NAME", "MEMORY", "UP"],
                rows,
                ["UP", "MEMORY"],
                width,
            )
        };
        assert_eq!(
            text(35).lines().next(),
            Some("ID   NAME   MEMORY           UP")
        );
        assert_eq!(
            text(31).lines().next(),
            Some("ID   NAME   MEMORY           UP")
        );
        assert_eq!(text(30), "ID   NAME   MEMORY\n1    web    12 MiB / 1 GiB");
        assert_eq!(text(25), "ID   NAME\n1    web");
        assert_eq!(
            text(2),
            "ID   NAME\n1    web",
            "other columns are kept, even if the table is too wide"
        );
    }

    #[test]
    fn facts_are_aligned() {
        let text = facts(&[
            ("ID", "n1".to_owned()),
            ("Hostname", "a".to_owned()),
            ("Empty", String::new()),
        ]);
        assert_eq!(text, "ID:        n1\nHostname:  a");
    }
}

//! Aligns the columns of a `table` template in the layout of Docker. Tabs separate the cells.
use unicode_width::UnicodeWidthStr;

/// Minimum width of a column, including the gap.
const WIDTH_MIN: usize = 10;
/// Spaces after the longest cell of a column.
const GAP: usize = 3;

/// The widths of the columns. They only grow, so that later lines of a stream fit the earlier ones.
#[derive(Default)]
pub(super) struct Columns {
    widths: Vec<usize>,
}

impl Columns {
    /// Replaces the tabs with spaces. Returns `None` if the result is longer than `bytes_max`.
    pub(super) fn align(&mut self, text: &str, bytes_max: usize) -> Option<String> {
        for line in text.split_inclusive('\n') {
            for (column, cell) in cells(line).0.enumerate() {
                if column > bytes_max / WIDTH_MIN {
                    return None;
                }
                if column == self.widths.len() {
                    self.widths.push(WIDTH_MIN);
                }
                self.widths[column] = self.widths[column].max(cell.width() + GAP);
            }
        }

        let mut aligned = String::new();
        for line in text.split_inclusive('\n') {
            let (padded, last) = cells(line);
            for (cell, width) in padded.zip(&self.widths) {
                aligned.push_str(cell);
                aligned.push_str(&" ".repeat(width - cell.width()));
                if aligned.len() > bytes_max {
                    return None;
                }
            }
            aligned.push_str(last);
        }
        Some(aligned)
    }
}

/// The cells that end with a tab, and the rest of the line.
fn cells(line: &str) -> (impl Iterator<Item = &str>, &str) {
    let (padded, last) = line.split_at(line.rfind('\t').map_or(0, |tab| tab + 1));
    (padded.split_terminator('\t'), last)
}

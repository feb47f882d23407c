//! Reads the limits of the adapters, which are not written in Rust. `adapters.txt` chooses and explains them.
use super::{expression, units};
use crate::page::{self, Page};
use crate::read;

const SUBJECTS: &str = include_str!("adapters.txt");

pub(super) fn add_to(page: &mut Page) {
    for subject in SUBJECTS.split("\n[").skip(1) {
        let (title, lines) = subject.split_once("]\n").unwrap();
        let rows = Vec::from_iter(lines.lines().map(row));

        page.block(&format!("## {title}"));
        page.table(["name", "value", "meaning"], &rows);
    }
}

fn row(line: &str) -> [String; 3] {
    let (file, rest) = line.split_once(' ').unwrap();
    let (name, meaning) = rest.split_once(' ').unwrap();

    let source = read(&page::root().join("adapters").join(file));
    let Some(numbers) = value_of(name, &source) else {
        panic!("{file} does not set {name} to a number: correct adapters.txt");
    };
    let value = units::show(name, "", &numbers);
    [format!("`{name}`"), value, meaning.to_owned()]
}

fn value_of(name: &str, source: &str) -> Option<Vec<u128>> {
    let expression = source.lines().find_map(|line| {
        let (left, right) = line.split_once(" = ")?;
        (left.split_whitespace().next_back() == Some(name)).then_some(right)
    })?;
    expression::evaluate(expression.split([';', '#']).next()?, &|_| None)
}

#[test]
fn a_constant_is_read_in_each_language() {
    let source =
        "OTHER_A = 1\nA = 2 * 1_000\nexport const B = 1 << 4;\n    C = 24 #: Integer\nD = len(A)";
    let values = ["A", "B", "C", "D", "E"].map(|name| Some(value_of(name, source)?[0]));
    assert_eq!(values, [Some(2_000), Some(16), Some(24), None, None]);
}

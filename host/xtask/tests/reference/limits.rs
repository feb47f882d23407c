//! Generates the page of limits. `limits/subjects.txt` chooses them from the constants in each `limits.rs` and `limits/`.
mod adapters;
mod expression;
mod units;

use std::path::{Path, PathBuf};

use crate::page::Page;
use crate::{TESTS, read, sources};

const INTRODUCTION: &str = "\
    The limits and timeouts that you can reach with a large application or cluster. They are built in, and a flag can \
    change only those that are described as a default. Each has the name of its constant in the source code. \
    [Resources](../run/resources.md) has the limits that depend on the machine.";
const SUBJECTS: &str = include_str!("limits/subjects.txt");

struct Constant {
    name: String,
    kind: String,
    expression: String,
    doc: String,
    /// A name in an expression means a constant of the same file first.
    file: PathBuf,
}

#[test]
fn the_page_is_up_to_date() {
    let mut all = Vec::new();
    for file in sources("host") {
        let mut below_src = file.iter().rev().take_while(|part| *part != "src");
        if below_src.any(|part| part == "limits" || part == "limits.rs") {
            let text = read(&file);
            all.extend(text.split("\n\n").flat_map(|text| constants(text, &file)));
        }
    }

    let mut page = Page::new("Limits", TESTS);
    page.paragraph(INTRODUCTION);
    for subject in SUBJECTS.split("\n[").skip(1) {
        let (title, names) = subject.split_once(']').unwrap();
        let chosen = names.split_whitespace().map(|name| find(name, &all));
        let rows = Vec::from_iter(chosen.map(|constant| row(constant, &all)));

        page.block(&format!("## {title}"));
        page.table(["name", "value", "meaning"], &rows);
    }
    adapters::add_to(&mut page);
    page.check("limits.md");
}

/// Reads the constants in a paragraph of source code.
fn constants(paragraph: &str, file: &Path) -> Vec<Constant> {
    let mut constants = Vec::new();
    let (mut doc, mut code) = (String::new(), String::new());

    for line in paragraph.lines() {
        if let Some(text) = line.strip_prefix("///") {
            doc.push_str(text);
        } else if !line.starts_with("#[") && !line.trim_start().starts_with("//") {
            code.push_str(&format!(" {}", line.trim()));
        }
        let Some(item) = code.strip_suffix(';') else {
            continue;
        };

        if let Some((_, definition)) = item.split_once(" const ")
            && let Some((name, rest)) = definition.split_once(": ")
            && let Some((kind, expression)) = rest.split_once(" = ")
        {
            constants.push(Constant {
                name: name.to_owned(),
                kind: kind.to_owned(),
                expression: expression.to_owned(),
                doc: doc.clone(),
                file: file.to_owned(),
            });
        }
        (doc, code) = (String::new(), String::new());
    }
    constants
}

/// Finds `NAME` or `PACKAGE/NAME`.
fn find<'a>(listed: &str, all: &'a [Constant]) -> &'a Constant {
    let (package, name) = listed.split_once('/').unwrap_or(("", listed));
    let found = Vec::from_iter(all.iter().filter(|it| {
        let is_in_package = it
            .file
            .to_string_lossy()
            .contains(&format!("{package}/src/"));
        it.name == name && is_in_package
    }));

    let [constant] = found[..] else {
        panic!(
            "{} constants match {listed}: correct subjects.txt",
            found.len()
        );
    };
    constant
}

fn row(constant: &Constant, all: &[Constant]) -> [String; 3] {
    let Constant { name, doc, .. } = constant;
    assert!(!doc.is_empty(), "{name} needs a doc comment");

    let value = units::show(name, &constant.kind, &evaluate(constant, all));
    [format!("`{name}`"), value, for_users(doc)]
}

fn evaluate(constant: &Constant, all: &[Constant]) -> Vec<u128> {
    let lookup = |name: &str| {
        let named = all
            .iter()
            .filter(|other| other.name == name && !std::ptr::eq(*other, constant));
        let nearest = named.min_by_key(|other| other.file != constant.file)?;
        evaluate(nearest, all).first().copied()
    };

    expression::evaluate(&constant.expression, &lookup).unwrap_or_else(|| {
        panic!(
            "cannot evaluate {}: simplify it, or extend the module 'expression' of {}",
            constant.name,
            file!()
        )
    })
}

/// Removes what is meant for those who change the constant, and the units that the value shows.
fn for_users(doc: &str) -> String {
    let mut text = doc.trim().replace("[`", "`").replace("`]", "`");
    if let Some((before, reference)) = text.split_once(" See `")
        && reference.starts_with(char::is_lowercase)
    {
        text = before.to_owned();
    }

    let sentences = text.split_inclusive(". ");
    text = String::from_iter(sentences.filter(|it| !it.contains("new cluster version")));

    for unit in [", in bytes", " in bytes", ", in seconds"] {
        text = text
            .replace(&format!("{unit},"), "")
            .replace(&format!("{unit}."), ".");
    }
    text.trim_end().to_owned()
}

#[test]
fn constants_become_rows() {
    let source = "\
/// The size, in bytes. See `a/b.rs`.
pub const A_BYTES: usize = B_BYTES * 2;
pub(crate) const B_BYTES: usize =
    4 << 10;
/// The count.
pub const C: u8 = 1;
/// Twice [`C`]. A change needs a new cluster version.
const D: u8 = 2;";
    let all = constants(source, Path::new("host/core/src/limits.rs"));
    let row = |name| row(find(name, &all), &all);
    assert_eq!(row("A_BYTES"), ["`A_BYTES`", "8 KiB", "The size."]);
    assert_eq!(row("core/D"), ["`D`", "2", "Twice `C`."]);
}

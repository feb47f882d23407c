//! Checks that every path and name in the pages about the source code exists.
//!
//! The pages write paths from the root of the repository, and names after the file that defines
//! them: `` `host/node/src/manager/leader.rs`: `Leader::plan`, `Turn` ``. The test does not parse
//! Rust. It searches the text of the file for `fn plan` and `enum Turn`, and for the word `Leader`.
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

const PAGES: &[&str] = &["ARCHITECTURE.md", "CONTRIBUTING.md"];

/// The words before a name where Rust code defines it.
const KEYWORDS: &[&str] = &["fn", "struct", "enum", "trait", "type", "const"];

/// The files that git does not ignore. What a build has left behind is missing in a fresh clone.
static SOURCES: LazyLock<Vec<PathBuf>> = LazyLock::new(|| {
    let listed = Command::new("git")
        .args(["ls-files", "--cached", "--others", "--exclude-standard"])
        .current_dir(root())
        .output()
        .expect("git is installed");
    assert!(listed.status.success(), "{listed:?}");

    let names = String::from_utf8_lossy(&listed.stdout);
    let files = names.lines().map(PathBuf::from);
    files.filter(|file| root().join(file).exists()).collect()
});

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

#[test]
fn paths_and_names_exist() {
    let mut mistakes = Vec::new();
    for page in PAGES {
        let text = std::fs::read_to_string(root().join(page)).unwrap();
        for (line, mistake) in mistakes_in(&text) {
            mistakes.push(format!("{page}:{line}: {mistake}"));
        }
    }
    assert!(mistakes.is_empty(), "\n{}", mistakes.join("\n"));
}

/// Returns the mistakes on a page, with their lines.
fn mistakes_in(page: &str) -> Vec<(usize, String)> {
    let mut mistakes = Vec::new();
    let mut paths = 0;
    // The path that the next names belong to.
    let mut file = None;

    for code in code_spans(page) {
        let text = code.text;
        if is_path(text) {
            paths += 1;
            file = Some(text);
            if !SOURCES.iter().any(|source| source.starts_with(text)) {
                let mistake = format!("'{text}' is not in the repository: write the new path");
                mistakes.push((code.line, mistake));
            }
            continue;
        }

        if !matches!(code.before.trim(), ":" | "," | "and" | ", and") || !is_name(text) {
            file = None;
        }
        if let Some(path) = file {
            let source = std::fs::read_to_string(root().join(path)).unwrap_or_default();
            if !defines(&source, text) {
                let mistake = format!(
                    "'{path}' does not define '{text}': write the new name, or the file that defines it now"
                );
                mistakes.push((code.line, mistake));
            }
        } else if is_name(text) && text.contains("::") {
            let mistake = format!(
                "'{text}' has no file: write `path/of/file.rs`: before it, or only the last word"
            );
            mistakes.push((code.line, mistake));
        }
    }

    if paths == 0 {
        let mistake = "the page has no paths: write them as code, such as `host/core/src/plan.rs`";
        mistakes.push((1, mistake.to_owned()));
    }
    mistakes
}

/// Text between two backticks.
struct CodeSpan<'a> {
    line: usize,
    text: &'a str,
    /// The text since the previous span.
    before: &'a str,
}

/// Returns the code spans of a page. A fenced block becomes a span with line breaks, which is
/// neither a path nor a name.
fn code_spans(page: &str) -> Vec<CodeSpan<'_>> {
    let mut spans = Vec::new();
    let mut line = 1;
    let mut before = "";
    for (index, text) in page.split('`').enumerate() {
        if index % 2 == 0 {
            before = text;
        } else {
            spans.push(CodeSpan { line, text, before });
        }
        line += text.matches('\n').count();
    }
    spans
}

/// Whether the code is a path inside the repository.
fn is_path(code: &str) -> bool {
    let has_path_characters = code
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || "/._-".contains(c));
    let is_file = [".rs", ".toml", ".md"]
        .iter()
        .any(|ending| code.ends_with(ending));
    has_path_characters && !code.starts_with('/') && (is_file || code.contains('/'))
}

/// Whether the code can be the name of a function or type, such as `Leader::plan`.
fn is_name(code: &str) -> bool {
    !code.is_empty() && code.chars().all(|c| is_part_of_word(c) || c == ':')
}

fn is_part_of_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Whether a file defines the last part of a name and contains the other parts.
fn defines(source: &str, name: &str) -> bool {
    let (owner, last) = name.rsplit_once("::").unwrap_or(("", name));
    let is_defined = KEYWORDS
        .iter()
        .any(|keyword| contains_words(source, &format!("{keyword} {last}")));
    is_defined
        && owner
            .split("::")
            .all(|part| part.is_empty() || contains_words(source, part))
}

/// Whether the text contains `words`, and not only as a part of longer words.
fn contains_words(text: &str, words: &str) -> bool {
    text.match_indices(words).any(|(start, _)| {
        let end = start + words.len();
        !text[..start].ends_with(is_part_of_word) && !text[end..].starts_with(is_part_of_word)
    })
}

#[test]
fn mistakes_are_found() {
    let lines = |page: &str| {
        let mistakes = mistakes_in(page);
        mistakes.iter().map(|(line, _)| *line).collect::<Vec<_>>()
    };
    let file = "`host/core/src/plan.rs`";

    let correct = format!(
        "`host/core` has\n{file}:\n`Plan`, `plan` and `Report`.\n\n```bash\nls a/b\n```\n`cargo fmt`"
    );
    assert!(lines(&correct).is_empty(), "{:?}", mistakes_in(&correct));

    assert_eq!(lines("No code.\n"), [1]);
    assert_eq!(lines("`host/core`\n`host/missing.rs`"), [2]);
    assert_eq!(lines("`host/core`\n`target/debug`"), [2]);
    assert_eq!(lines(&format!("{file}: `plan`,\n`pla`")), [2]);
    assert_eq!(lines(&format!("{file}: `Missing::plan`")), [1]);
    assert_eq!(lines(&format!("{file}\n\n`Plan::plan` is")), [3]);
}

//! `cargo xtask docs`: builds the manual into a site with search, and checks its links.
//!
//! The pages link to files of the repository, so the site has the same layout and contains those files. Its table
//! of contents comes from the tables of the index.
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::path::Path;

use anyhow::Context;

use crate::{run, setup};

/// What the site contains, as patterns of git.
const FILES: [&str; 5] = [
    "docs",
    "host/decisions",
    "examples",
    "LICENSE",
    ":(glob)*.md",
];
/// The chapters after those of the index.
const PROJECT_PAGES: [&str; 6] = [
    "examples/README.md",
    "CHANGELOG.md",
    "SECURITY.md",
    "CONTRIBUTING.md",
    "ARCHITECTURE.md",
    "host/decisions/README.md",
];
/// Without the default preprocessors, each `README.md` keeps its name, and links to it work. Smart punctuation
/// would turn the hyphens of flags into dashes.
const SETTINGS: &str = r#"[book]
title = "minicloud"

[build]
build-dir = "site"
create-missing = false
use-default-preprocessors = false

[output.html]
smart-punctuation = false

[output.html.print]
enable = false
"#;

pub(crate) fn docs() -> anyhow::Result<()> {
    let folder = run::target_dir().join("docs");
    let _ = fs::remove_dir_all(&folder);

    let files = copy_files(&folder.join("src"))?;
    fs::write(folder.join("src/SUMMARY.md"), summary(&files)?)?;
    list_examples(&folder.join("src"), &files)?;
    fs::write(folder.join("book.toml"), SETTINGS)?;

    let folder = folder.display().to_string();
    run::program(&folder, &setup::mdbook()?, &["build"])?;
    let site = format!("{folder}/site");
    let check = ["--offline", "--include-fragments", "--no-progress"];
    let skipped = ["--exclude-path", "examples/shop/web"];
    let arguments = [&check[..], &skipped, &["--root-dir", &site, "**/*.html"]].concat();
    run::program(&site, &setup::lychee()?, &arguments)?;

    eprintln!("The manual is at {site}/index.html");
    Ok(())
}

/// Returns the paths of the files.
fn copy_files(to: &Path) -> anyhow::Result<Vec<String>> {
    let list = ["ls-files", "--cached", "--others", "--exclude-standard"];
    let files = run::output("git", &[&list[..], &FILES].concat());
    let files = files.context("cannot list the pages; run this in a clone of the repository")?;

    for file in files.lines() {
        let copy = to.join(file);
        fs::create_dir_all(copy.with_file_name(""))?;
        fs::copy(run::root().join(file), copy).with_context(|| format!("cannot copy {file}"))?;
    }
    Ok(files.lines().map(str::to_owned).collect())
}

/// Gives the folder of each example a list of its files, which a web server would not show.
fn list_examples(source: &Path, files: &[String]) -> anyhow::Result<()> {
    let mut lists = BTreeMap::<&str, String>::new();
    for file in files.iter().filter(|file| !file.ends_with(".md")) {
        let inside = file.strip_prefix("examples/");
        if let Some((example, path)) = inside.and_then(|path| path.split_once('/')) {
            let list = lists.entry(example).or_default();
            writeln!(list, "<li><a href=\"{path}\">{path}</a>")?;
        }
    }

    for (example, list) in lists {
        let page = format!("<!DOCTYPE html>\n<title>{example}</title>\n<ul>\n{list}</ul>\n");
        fs::write(source.join(format!("examples/{example}/index.html")), page)?;
    }
    Ok(())
}

fn summary(files: &[String]) -> anyhow::Result<String> {
    // mdBook copies the first page to the top of the site, so its links must start there.
    let mut summary =
        String::from("# Summary\n\n[Overview](README.md)\n[The manual](docs/README.md)\n");
    let (index, mut heading) = (read("docs/README.md")?, None);
    for line in index.lines() {
        heading = line.strip_prefix("## ").or(heading);
        if let Some((title, page)) = linked_page(line) {
            if let Some(heading) = heading.take() {
                writeln!(summary, "\n# {heading}\n")?;
            }
            add_chapter(&mut summary, title, &format!("docs/{page}"), files)?;
        }
    }

    summary.push_str("\n# The project\n\n");
    for page in PROJECT_PAGES {
        add_chapter(&mut summary, &title_of(page)?, page, files)?;
    }
    Ok(summary)
}

/// Reads the title and the path from a row such as `| [Jobs](run/jobs.md) | … |`.
fn linked_page(row: &str) -> Option<(&str, &str)> {
    let (title, rest) = row.strip_prefix("| [")?.split_once("](")?;
    Some((title, rest.split_once(')')?.0))
}

/// The subchapters of `a/b.md` and of `a/b/README.md` are the pages in `a/b`.
fn add_chapter(
    summary: &mut String,
    title: &str,
    page: &str,
    files: &[String],
) -> anyhow::Result<()> {
    writeln!(summary, "- [{title}]({page})")?;

    let folder = page.trim_end_matches("/README.md").trim_end_matches(".md");
    for file in files {
        if Path::new(file).parent() == Some(Path::new(folder)) && file != page {
            writeln!(summary, "  - [{}]({file})", title_of(file)?)?;
        }
    }
    Ok(())
}

fn title_of(page: &str) -> anyhow::Result<String> {
    let text = read(page)?;
    let title = text.lines().find_map(|line| line.strip_prefix("# "));
    Ok(title
        .with_context(|| format!("{page} has no title"))?
        .to_owned())
}

fn read(page: &str) -> anyhow::Result<String> {
    fs::read_to_string(run::root().join(page)).with_context(|| format!("cannot read {page}"))
}

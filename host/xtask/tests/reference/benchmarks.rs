//! The page of the benchmarks: a template, with the stored results of the plain binary.
//!
//! In the template, `{NAME FIGURE}` is the median of a figure of the benchmark `NAME`. A `*` in `FIGURE` matches any
//! text, and gives the range of those medians. `{origin}` names the commit and the machine, which all results must share.
use std::fs;

use anyhow::{Context, bail, ensure};
use serde_json::{Value, json};

use crate::TESTS;
use crate::page::{Page, root};

const TEMPLATE: &str = "tests/bench/benchmarks.md.in";
const ORIGIN: &str = "{origin}";

#[test]
fn the_page_of_the_benchmarks_is_current() {
    let template = fs::read_to_string(root().join(TEMPLATE)).unwrap();
    let stored = |name: &str| {
        let file = format!("tests/bench/results/{name}-plain.json");
        let text = fs::read(root().join(&file)).with_context(|| format!("cannot read {file}"))?;
        Ok(serde_json::from_slice(&text)?)
    };

    let mut page = Page::new("Benchmarks", TESTS);
    page.block(render(template.trim(), stored).unwrap().as_str());
    page.check("../understand/benchmarks.md");
}

fn render(
    template: &str,
    results_of: impl Fn(&str) -> anyhow::Result<Value>,
) -> anyhow::Result<String> {
    let (mut text, mut rest, mut first_origin) = (String::new(), template, None);
    while let Some((before, after)) = rest.split_once('{') {
        let (placeholder, after) = after.split_once('}').context("a brace is not closed")?;
        text.push_str(before);
        rest = after;

        let Some((name, pattern)) = placeholder.split_once(' ') else {
            ensure!(
                placeholder == "origin",
                "invalid placeholder: {placeholder}"
            );
            text.push_str(ORIGIN);
            continue;
        };
        let results = results_of(name)?;
        let origin = origin(&results);
        ensure!(
            results["changed"] == false,
            "'{name}' has measured changes without a commit: commit them, and measure again"
        );
        ensure!(
            *first_origin.get_or_insert_with(|| origin.clone()) == origin,
            "'{name}' has another commit or machine than the others: run 'cargo xtask bench --plain'"
        );
        text.push_str(&medians(&results, pattern).with_context(|| format!("in '{name}'"))?);
    }

    text.push_str(rest);
    Ok(text.replace(ORIGIN, &first_origin.unwrap_or_default()))
}

fn origin(results: &Value) -> String {
    let machine = &results["machine"];
    format!(
        "commit {}, on {} cores ({}) with {:.0} GiB",
        results["commit"].as_str().unwrap(),
        machine["cores"],
        machine["processor"].as_str().unwrap(),
        machine["memory_mib"].as_f64().unwrap() / 1024.0
    )
}

fn medians(results: &Value, pattern: &str) -> anyhow::Result<String> {
    let mut figures = results["figures"].as_array().unwrap().clone();
    figures.retain(|figure| matches(pattern, figure["name"].as_str().unwrap()));
    let Some(unit) = figures.first().and_then(|figure| figure["unit"].as_str()) else {
        bail!("no such figure: {pattern}");
    };
    ensure!(
        figures.iter().all(|figure| figure["unit"] == unit),
        "the figures {pattern} have different units"
    );

    let values = figures
        .iter()
        .filter_map(|figure| figure["measured"].as_f64());
    let least = number(values.clone().fold(f64::MAX, f64::min), unit);
    let most = number(values.fold(f64::MIN, f64::max), unit);
    let range = if least == most {
        least
    } else {
        format!("{least} to {most}")
    };

    // The template says what a rate counts, and what a ratio compares.
    Ok(match unit {
        "us" => format!("{range} µs"),
        "1/s" | "elections" => range,
        ratio if ratio.starts_with("of ") => range,
        _ => format!("{range} {unit}"),
    })
}

fn matches(pattern: &str, name: &str) -> bool {
    let Some((start, pattern)) = pattern.split_once('*') else {
        return pattern == name;
    };
    name.strip_prefix(start)
        .is_some_and(|rest| (0..=rest.len()).any(|skipped| matches(pattern, &rest[skipped..])))
}

/// Rounds to two significant digits, but keeps whole numbers, and the hundredths of ratios.
fn number(value: f64, unit: &str) -> String {
    let decimals = match value.abs() {
        size if size >= 9.95 || size == 0.0 || unit == "elections" => 0,
        size if size >= 0.995 && !unit.starts_with("of ") => 1,
        size if size >= 0.0995 || unit.starts_with("of ") => 2,
        _ => 3,
    };

    let mut text = format!("{:.decimals$}", value.abs());
    if decimals == 0 {
        for position in (1..text.len()).rev().skip(2).step_by(3) {
            text.insert(position, ',');
        }
    }
    if value < 0.0 {
        format!("-{text}")
    } else {
        text
    }
}

/// The results of `old` are from another commit, and those of `changed` from none.
fn example(name: &str) -> anyhow::Result<Value> {
    Ok(json!({
        "commit": if name == "old" { "111" } else { "222" },
        "changed": name == "changed",
        "machine": {"processor": "AMD EPYC", "cores": 2, "memory_mib": 24105},
        "figures": [
            {"name": "rate", "unit": "1/s", "measured": 1234567.4},
            {"name": "time", "unit": "us", "measured": -4.26},
            {"name": "a-ratio", "unit": "of theirs", "measured": 1.2},
            {"name": "b-ratio", "unit": "of theirs", "measured": 0.071},
        ],
    }))
}

#[test]
fn placeholders_become_figures() {
    assert_eq!(
        render("{origin}: {x rate}; {y time}; {x *-ratio}.", example).unwrap(),
        "commit 222, on 2 cores (AMD EPYC) with 24 GiB: 1,234,567; -4.3 µs; 0.07 to 1.20."
    );
}

#[test]
fn results_that_do_not_belong_together_are_refused() {
    for (template, reason) in [
        ("{x rate} {old rate}", "'old' has another commit"),
        ("{changed rate}", "without a commit"),
        ("{x speed}", "no such figure: speed"),
        ("{x *}", "different units"),
    ] {
        let error = format!("{:#}", render(template, example).unwrap_err());
        assert!(error.contains(reason), "{error}");
    }
}

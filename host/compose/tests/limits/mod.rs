//! Small files that would grow without limit are refused, and large ones within the limits are read.
use crate::{output, parse_case};

const TEXT: &str = "exceeds the limit of 64 MiB of text";
const VALUES: &str = "exceeds the limit of 500000 values";
const WEB: &str = "--- compose.yml\nservices:\n  web:\n    image: web\n";

fn lines(count: usize, line: impl Fn(usize) -> String) -> String {
    (0..count).map(|index| line(index) + "\n").collect()
}

/// Services named `s0`, `s1` and so on, with these keys.
fn services(count: usize, keys: &str) -> String {
    lines(count, |index| format!("  s{index}: {{image: web, {keys}}}"))
}

/// An env file with a variable `BIG` of 1 MiB.
fn big_variable() -> String {
    let doubling = lines(17, |_| "BIG=$BIG$BIG".to_owned());
    format!("--- .env\nBIG=12345678\n{doubling}")
}

#[track_caller]
fn assert_refused(case: &str, reason: &str) {
    let found = output(parse_case(case));
    let beginning: String = found.chars().take(500).collect();
    assert!(
        found.starts_with("error: ") && found.contains(reason),
        "{beginning}"
    );
    assert!(found.len() < 2_500, "{beginning}");
}

#[test]
fn copies_by_aliases_and_merge_keys_are_limited() {
    let long = format!("x-a: &a {{key: {}}}\n", "a".repeat(100_000));
    let aliases = lines(1_000, |_| "- *a".to_owned());
    assert_refused(
        &format!("{WEB}{long}x-b:\n{aliases}"),
        "compose.yml:673:3: the project exceeds the limit of 64 MiB",
    );

    let merges = lines(1_000, |_| "- <<: *a".to_owned());
    assert_refused(&format!("{WEB}{long}x-b:\n{merges}"), TEXT);

    let nested = lines(100, |index| format!("x-{}: &a{0} [*a{index}]", index + 1));
    assert_refused(
        &format!("{WEB}x-0: &a0 a\n{nested}"),
        "more than 64 levels deep",
    );
}

#[test]
fn copies_by_variables_are_limited() {
    let doubling = lines(40, |_| "A=${A}${A}".to_owned());
    assert_refused(
        &format!("{WEB}--- .env\nA=12345678\n{doubling}"),
        ".env:22:1: the project exceeds",
    );

    let big = big_variable();
    for keys in [
        "command: [$BIG]",
        "command: ['${NO:-${BIG:+a}}']",
        "environment: [BIG]",
        "build: {args: [BIG]}",
        "env_file: .env",
        "label_file: .env",
    ] {
        assert_refused(&format!("{WEB}{}{big}", services(100, keys)), TEXT);
    }

    let secrets = lines(100, |index| format!("  s{index}: {{environment: BIG}}"));
    assert_refused(&format!("{WEB}secrets:\n{secrets}{big}"), TEXT);

    let included = services(100, "environment: [BIG]");
    assert_refused(
        &format!("{WEB}include: [a.yml]\n--- a.yml\nservices:\n{included}{big}"),
        TEXT,
    );
}

#[test]
fn copies_by_extends_include_and_port_ranges_are_limited() {
    let heirs = services(100, "extends: web");
    assert_refused(
        &format!("{WEB}    command: [$BIG]\n{heirs}{}", big_variable()),
        TEXT,
    );

    let files = lines(30, |index| {
        format!("--- {index}.yml\ninclude: [{0}.yml, {0}.yml]", index + 1)
    });
    assert_refused(
        &format!("{WEB}include: [0.yml]\n{files}--- 30.yml\nservices:\n"),
        "load more than 2000 files",
    );

    let paths = "a.yml, ".repeat(200);
    assert_refused(
        &format!("{WEB}include: [{{path: [{paths}]}}]\n--- a.yml\nservices:\n"),
        "more than 128 files",
    );

    assert_refused(
        &format!("{WEB}{}", services(100, "ports: [1-1000]")),
        VALUES,
    );
}

#[test]
fn the_numbers_of_declarations_and_traefik_rules_are_limited() {
    let volumes = lines(20_001, |index| format!("  v{index}:"));
    assert_refused(
        &format!("{WEB}volumes:\n{volumes}"),
        "more than 20000 volumes",
    );

    let rules = lines(5_001, |index| {
        format!("      traefik.http.routers.r{index}.rule: Host(`h{index}.test`)")
    });
    assert_refused(
        &format!("{WEB}    labels:\n{rules}"),
        "more than 5000 hosts and paths",
    );
}

#[test]
fn a_long_chain_of_dependencies_is_ordered_and_its_cycle_is_reported() {
    let chain = lines(2_000, |index| {
        format!("  s{index}: {{image: web, depends_on: [s{}]}}", index + 1)
    });

    let ordered = output(parse_case(&format!(
        "{WEB}{chain}  s2000: {{image: web}}\n"
    )));
    assert!(ordered.contains("order: s2000 web | s1999 | s1998 | "));
    assert_refused(
        &format!("{WEB}{chain}  s2000: {{image: web, links: [s0]}}\n"),
        "dependency cycle (s0 -> s1 -> ",
    );
}

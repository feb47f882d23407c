//! Tests of the forms of YAML, and of the errors.
use super::*;
use crate::emit::yaml;

fn read(text: &str) -> String {
    yaml(&parse("f.yml", text).unwrap())
}

fn error(text: &str) -> String {
    parse("f.yml", text).unwrap_err().to_string()
}

#[test]
fn anchors_aliases_and_merges() {
    let text = "a: &a {p: 1, q: 2}\nb: &b\n  q: 3\n  r: 4\nc:\n  <<: [*a, *b]\n  p: 9\nd: *a\n";
    let expected =
        "a:\n  p: 1\n  q: 2\nb:\n  q: 3\n  r: 4\nc:\n  p: 9\n  q: 2\n  r: 4\nd:\n  p: 1\n  q: 2\n";
    assert_eq!(read(text), expected);
}

#[test]
fn errors_name_their_position() {
    assert_eq!(
        error("a: 1\nb: 2\na: 3\n"),
        "f.yml:3:1: key 'a' is already defined at line 1: remove one of the two"
    );
    assert!(
        error("a: [1, 2\nb: 3\n").starts_with("f.yml:"),
        "{}",
        error("a: [1, 2\nb: 3\n")
    );
    assert!(error("a: *nowhere\n").starts_with("f.yml:1:"));
    assert_eq!(
        error(&"---\na: 1\n".repeat(65)),
        "f.yml:1:1: the file has more than 64 YAML documents"
    );
    assert_eq!(
        error("a:\n  <<: 3\n"),
        "f.yml:2:7: expected a mapping after '<<', found '3'"
    );
}

#[test]
fn size_and_depth_are_limited() {
    let mut text = String::from("a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n");
    for level in 1..8 {
        let aliases = vec![format!("*a{}", level - 1); 10].join(", ");
        text.push_str(&format!("a{level}: &a{level} [{aliases}]\n"));
    }

    assert!(error(&text).contains("limit of 500000 values"));
    assert!(error(&"- ".repeat(70)).contains("more than 64 levels deep"));
    assert!(error(&"[".repeat(5_000)).contains("more than 64 levels deep"));
}

/// The expected values are those of Docker Compose 5.5.
#[test]
fn the_forms_that_docker_compose_reads_are_accepted() {
    for (text, strict) in [
        ("a: [\n  one,\n  two\n]", "a: [one, two]"),
        ("a:\n  b: [\n  one,\n  two\n  ]", "a: {b: [one, two]}"),
        ("a:\n  b: {\n  c: d\n  }", "a: {b: {c: d}}"),
        ("a:\n  b: \"one\n  two\"", "a: {b: one two}"),
        ("a:\tb", "a: b"),
        (
            "a: \"one\"# note\nb: [c]#d\ne: f#g",
            "{a: one, b: [c], e: 'f#g'}",
        ),
        ("a: |#note\n  b\n", "a: \"b\\n\""),
        (
            "a: [tail, -]\nb: [-, --, x-]\nc: {d: -}",
            "{a: [tail, '-'], b: ['-', '--', x-], c: {d: '-'}}",
        ),
        ("a: [-p, :80, ::1, ?b]", "a: ['-p', ':80', '::1', '?b']"),
        ("a: &b.c d\ne: *b.c", "{a: d, e: d}"),
        ("a: ! 1\nb: !!str 2\nc: !!int 3", "{a: '1', b: '2', c: 3}"),
    ] {
        assert_eq!(read(text), read(strict), "{text}");
    }
}

#[test]
fn an_alias_can_refer_to_an_earlier_document() {
    let text = "a: &a one\n---\nb: &b two\nc: *a\n";
    let documents = documents("f.yml", text, &Budget::default()).unwrap();
    assert_eq!(yaml(&documents[1]), "b: two\nc: one\n");
}

#[test]
fn tags_of_other_tools_are_ignored() {
    assert_eq!(
        read("a: !vault 80\nb: !list [x]\n"),
        read("a: '80'\nb: [x]\n")
    );
}

#[test]
fn an_apostrophe_can_be_escaped_only_in_double_quotes() {
    for (text, expected) in [
        (r#"a: "it\'s \'\'""#, r#"a: "it's ''""#),
        (r#"a: ["\\'", "\'"]"#, r#"a: ['\''', "'"]"#),
        (r"a: ['\', b\'c]", r#"a: ["\\", "b\\'c"]"#),
        (r"a: \'b", r#"a: "\\'b""#),
    ] {
        assert_eq!(read(text), read(expected), "{text}");
    }
}

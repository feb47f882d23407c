//! Tests of the template language, its errors and its limits.
use minicloud_core::spec::Labels;

use super::*;
use crate::format::fields::values::{duration, joined};

struct Service {
    name: &'static str,
    labels: Labels,
}

impl Row for Service {
    const FIELDS: &'static [Column<Self>] = &[
        ("Name", "SERVICE NAME", |row| row.name.into()),
        ("Image", "IMAGE", |_| "shop/web:v1".into()),
        ("Labels", "LABELS", |row| joined(&row.labels)),
    ];

    fn labels(&self) -> Option<&Labels> {
        Some(&self.labels)
    }
}

fn labels() -> Labels {
    [("com.shop.tier-name".to_owned(), "front\tend".to_owned())].into()
}

fn list(template: &str) -> String {
    let rows = [("web", labels()), ("日本語のサービス", Labels::new())];
    let rows = rows.map(|(name, labels)| Service { name, labels });
    let text = Template::new(template).rows(&rows);
    text.unwrap_or_else(|error| error.to_string())
}

fn inspect(template: &str) -> String {
    let object = record! {
        "ID" as "Id" => "abc123",
        "Spec" => record! {
            "Labels" => &labels(),
            "Env" => Field::list(["A=1", "B=x y"]),
            "Delay" => duration(90_000),
            "Ports" => Field::list([record! { "Target" => 80_u16 }]),
        },
        "Update" => Field::Unset,
        "Folder" => Field::Unknown("it is elsewhere"),
    };

    let printer = Template::new(template).printer(&object);
    match printer.and_then(|mut printer| printer.lines([object].into_iter())) {
        Ok(text) => text.strip_suffix('\n').unwrap().to_owned(),
        Err(error) => error.to_string(),
    }
}

#[test]
fn actions_and_functions_work_as_in_docker() {
    for (template, expected) in [
        (
            "{{.ID}} {{.Id}} {{$.Spec.Env}}",
            "abc123 abc123 [A=1 B=x y]",
        ),
        (r#"{{join .Spec.Env ","}}"#, "A=1,B=x y"),
        ("{{range .Spec.Env}}{{println .}}{{end}}", "A=1\nB=x y\n"),
        (
            "{{range $i, $e := .Spec.Env}}{{$i}}{{$e}};{{end}}",
            "0A=1;1B=x y;",
        ),
        ("{{(index .Spec.Ports 0).Target}} {{len .Spec.Env}}", "80 2"),
        (
            r#"{{index .Spec.Labels "com.shop.tier-name"}}"#,
            "front\tend",
        ),
        (
            r#"[{{index .Spec.Labels "x"}}] {{.Spec.Labels.x}}"#,
            "[] <no value>",
        ),
        ("{{if .Spec.Labels.x}}yes{{else}}no{{end}}", "no"),
        (
            "{{.Update}} {{with .Update}}{{.State}}{{else}}none{{end}}",
            "<nil> none",
        ),
        (
            r#"{{if eq .ID "x"}}1{{else if and .ID (not .Update)}}2{{else}}3{{end}}!"#,
            "2!",
        ),
        (
            "{{range .Spec.Env}}{{if false}}{{else if .}}a{{end}}{{end}}{{.ID}}",
            "aaabc123",
        ),
        (
            r#"{{printf "%-8s|%5d|%q" .ID 42 "a"}}"#,
            r#"abc123  |   42|"a""#,
        ),
        (
            r#"{{.ID | upper | printf "<%s>"}} {{lower "AB"}}"#,
            "<ABC123> ab",
        ),
        (r#"{{title "on-failure is_it"}}"#, "On-Failure Is_it"),
        (r#"{{split "a:b" ":"}} {{split "ab" ""}}"#, "[a b] [a b]"),
        (r#"[{{pad .ID 1 2}}][{{pad "" 1 2}}]"#, "[ abc123  ][]"),
        (
            r#"{{truncate .ID 3}} {{truncate "ü" 9}} {{slice .ID 3}}"#,
            "abc ü 123",
        ),
        (
            "{{.Spec.Delay}} {{.Spec.Delay | json}}",
            "1m30s 90000000000",
        ),
        (r" a\t{{- /* note */ -}} b ", r" a\tb "),
        (
            r"table {{.ID}}\t{{.Spec.Delay}}",
            "ID        DELAY\nabc123    1m30s",
        ),
    ] {
        assert_eq!(inspect(template), expected, "{template}");
    }

    let json: serde_json::Value = serde_json::from_str(&inspect("{{json .}}")).unwrap();
    let expected = serde_json::json!({"Id": "abc123", "Spec": {
        "Labels": labels(), "Env": ["A=1", "B=x y"], "Delay": 90_000_000_000_u64, "Ports": [{"Target": 80}],
    }});
    assert_eq!(json, expected);
}

#[test]
fn lists_have_labels_tabs_and_tables() {
    assert_eq!(
        list(r#" {{.Name}}\t{{.Label "com.shop.tier-name"}}{{"x" | $.Label}} "#),
        "web\tfront\tend\n日本語のサービス\t\n"
    );
    assert_eq!(
        list(
            r#"table {{lower .Name}}\t{{index (split .Image ":") 1}}\t{{.Label "com.shop.tier-name"}}"#
        ),
        "SERVICE NAME       IMAGE     tier name\n\
         web                v1        front end\n\
         日本語のサービス   v1        \n"
    );

    let empty = |template| Template::new(template).rows::<Service>(&[]);
    assert_eq!(empty("{{.Name}}").unwrap(), "");
    assert_eq!(empty("table {{.Image}}").unwrap(), "IMAGE\n");
    assert!(empty("{{.Nmae}}").is_err());
}

#[test]
fn mistakes_get_one_line_with_the_fields() {
    assert_eq!(
        list("{{.Nmae}}"),
        "--format: unknown field .Nmae: use one of .Name, .Image, .Labels"
    );
    assert_eq!(
        inspect("{{.Spec.Name}}"),
        "--format: unknown field .Spec.Name: use one of .Labels, .Env, .Delay, .Ports"
    );

    for (template, reason) in [
        ("{{.ID", "invalid template at column"),
        ("{{if .ID}}x", "exactly one {{end}}"),
        ("{{.ID}}{{end}}x", "exactly one {{end}}"),
        ("{{.ID}}{{else}}x", "exactly one {{end}}"),
        ("{{ID}}", "unknown function 'ID'"),
        ("{{if false}}{{nope .ID}}{{end}}", "unknown function 'nope'"),
        ("{{.Update.State}}", "because .Update is not set"),
        ("{{.Spec.Ports.Target}}", "use 'range' or 'index'"),
        ("{{.Folder}}", "cannot read .Folder: it is elsewhere"),
        (r#"{{.Label "x"}}"#, ".Label exists only in lists"),
        ("{{truncate .ID -1}}", "{{truncate .ID 6}}"),
        ("{{index .Spec.Env 7}}", "index out of range"),
        (
            r#"{{define "a"}}{{template "a"}}{{end}}{{template "a"}}"#,
            "not supported",
        ),
        (r#"{{template "format" .}}"#, "not supported"),
        (r#"{{printf "%.65535e" 1.5}}"#, "the maximum is 4096"),
    ] {
        let message = inspect(template);
        assert!(message.contains(reason), "{template}: {message}");
        assert!(
            message.ends_with(" .ID, .Spec, .Update, .Folder"),
            "{message}"
        );
        assert_eq!(message.lines().count(), 1, "{message}");
    }
}

#[test]
fn no_template_runs_for_ever_or_takes_all_memory() {
    let large = r#"{{$x := pad "x" 500000 0}}"#;
    for template in [
        "{{range 9000000000000000000}}{{end}}".to_owned(),
        "{{range 999}}{{range 999}}{{range 999}}{{end}}{{end}}{{end}}".to_owned(),
        r#"{{$x := "ab"}}{{range 99}}{{$x = print $x $x}}{{end}}"#.to_owned(),
        r#"{{$x := "\""}}{{range 99}}{{$x = json $x}}{{end}}"#.to_owned(),
        format!(r#"{{{{"\\"{}}}}}"#, " | js".repeat(99)),
        "{{pad .ID 9000000000000000000 9000000000000000000}}".to_owned(),
        format!(r#"{large}{{{{join (split (slice $x 400000) "") $x}}}}"#),
        format!(r#"{large}{{{{printf "{}" $x}}}}"#, "%[1]s".repeat(1_000)),
        format!(r#"{large}{{{{printf "%4000v" (split (slice $x 400000) "")}}}}"#),
        format!("{large}{{{{range 99999}}}}{{{{if eq $x $x}}}}{{{{end}}}}{{{{end}}}}"),
        format!("{{{{range 99999}}}}{}{{{{end}}}}", "x".repeat(8_000)),
    ] {
        let message = inspect(&template);
        assert!(
            message.contains("too much work"),
            "{template}: {message:.99}"
        );
    }

    let wide = format!(r"table {large}{{{{$x}}}}\t{{{{range 9999}}}}\n\t{{{{end}}}}");
    assert!(inspect(&wide).contains("larger than 64 MiB"));
    assert!(inspect(&"{{.ID}}".repeat(2_000)).contains("too long"));
    let nested = format!("{{{{{}1{}}}}}", "(".repeat(4_000), ")".repeat(4_000));
    assert!(inspect(&nested).contains("nesting depth"));
}

#[test]
fn no_sequence_of_tokens_causes_a_panic() {
    let tokens = [
        "{{",
        "}}",
        "-}}",
        " ",
        ".ID",
        ".",
        "$x",
        ":=",
        ",",
        "|",
        "(",
        ")",
        "\"",
        "'",
        "ü",
        "1",
        "if ",
        "else ",
        "end",
        "range ",
        "template ",
        ".Label",
        "printf",
        "/*",
    ];
    for first in tokens {
        for second in tokens {
            for third in tokens {
                for end in ["", "}}"] {
                    let text = inspect(&format!("{{{{{first}{second}{third}{end}"));
                    assert!(!text.contains("panicked"), "{text}");
                }
            }
        }
    }
}

//! Prints a tree as YAML for `compose config`. The output can be parsed again and means the same.
use crate::scalars::would_change;
use crate::tree::{Kind, Node, Scalar};

/// The tree as YAML in block style, indented by two spaces.
pub fn yaml(node: &Node) -> String {
    let mut text = String::new();
    match &node.kind {
        Kind::Scalar(scalar) => text.push_str(&self::scalar(scalar)),
        _ => block(node, 0, &mut text),
    }
    if !text.ends_with('\n') {
        text.push('\n');
    }
    text
}

fn block(node: &Node, depth: usize, text: &mut String) {
    let indent = "  ".repeat(depth);
    match &node.kind {
        Kind::Scalar(scalar) => text.push_str(&self::scalar(scalar)),
        Kind::List(list) => {
            for item in list {
                text.push_str(&format!("{indent}-"));
                match &item.kind {
                    Kind::Map(map) if !map.entries.is_empty() => {
                        let mut inner = String::new();
                        block(item, depth + 1, &mut inner);

                        // The first entry is on the line of the dash.
                        text.push(' ');
                        text.push_str(inner.trim_start());
                    }
                    _ => value(item, depth, text),
                }
            }
        }
        Kind::Map(map) => {
            for entry in &map.entries {
                text.push_str(&format!("{indent}{}:", string(&entry.key)));
                value(&entry.value, depth, text);
            }
        }
    }
}

/// Prints the value after a `:` or a `-`.
fn value(node: &Node, depth: usize, text: &mut String) {
    match &node.kind {
        Kind::List(list) if list.is_empty() => text.push_str(" []\n"),
        Kind::Map(map) if map.entries.is_empty() => text.push_str(" {}\n"),
        Kind::Scalar(scalar) => text.push_str(&format!(" {}\n", self::scalar(scalar))),
        _ => {
            text.push('\n');
            block(node, depth + 1, text);
        }
    }
}

/// A scalar value. Its dollar signs are doubled, because values are interpolated when they are
/// parsed again; keys are not.
fn scalar(scalar: &Scalar) -> String {
    if scalar.is_null() {
        return "null".to_owned();
    }

    let text = scalar.text.replace('$', "$$");
    // A plain scalar that is a number or boolean must stay without quotes. Other plain scalars can
    // contain the value of a variable, which may need quotes.
    if scalar.plain && is_typed(&text) && !would_change(&text) {
        text
    } else {
        string(&text)
    }
}

/// A string, in quotes if YAML would otherwise read something else.
fn string(text: &str) -> String {
    let plain_start = text.starts_with(|c: char| c.is_ascii_alphanumeric() || "/._$".contains(c));
    let plain = text
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || " /._-:=@+,$(){}~%".contains(c));
    let ambiguous =
        text.contains(": ") || text.ends_with([':', ' ']) || is_typed(text) || would_change(text);

    if plain && plain_start && !ambiguous {
        return text.to_owned();
    }
    serde_json::to_string(text).unwrap_or_else(|_| format!("{text:?}"))
}

/// Whether YAML reads `text` as something other than a string if it has no quotes.
fn is_typed(text: &str) -> bool {
    text.parse::<f64>().is_ok() || is_reserved(text)
}

fn is_reserved(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    [
        "null", "true", "false", "yes", "no", "on", "off", "y", "n", ".nan", ".inf",
    ]
    .contains(&text.as_str())
        || text.starts_with("0x")
        || text.starts_with("0o")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse::parse;

    #[test]
    fn values_of_variables_survive_printing() {
        let mut tree = parse("f", "a: $A\nb: x$$y\n$$c: ${D}\n").unwrap();
        let lookup = |name: &str| Some(if name == "A" { "one: # two" } else { "-5" }.to_owned());
        crate::interpolate::Variables {
            lookup: &lookup,
            unset: &mut Default::default(),
            budget: &Default::default(),
        }
        .interpolate(&mut tree)
        .unwrap();

        let printed = yaml(&tree);
        assert_eq!(printed, "a: \"one: # two\"\nb: x$$y\n$$c: -5\n");
    }

    #[test]
    fn a_value_that_compose_would_spell_anew_has_quotes() {
        let tree = parse("f", "[01234, 3.10, 1_000, 2024-01-02, 3.1]").unwrap();
        let expected = "- \"01234\"\n- \"3.10\"\n- \"1_000\"\n- \"2024-01-02\"\n- 3.1\n";
        assert_eq!(yaml(&tree), expected);
    }

    #[test]
    fn printed_yaml_is_parsed_to_the_same_tree() {
        let text = "a: {b: [1, \"2\", null, 'yes', \"x: y\", \"two\\nlines\", [], {}], c: \"#\"}\n\"k e y\": [{x: 1, y: [z]}, [q]]\n";
        let once = parse("f", text).unwrap();
        let printed = yaml(&once);
        assert_eq!(yaml(&parse("f", &printed).unwrap()), printed);
        assert!(
            printed.contains("- \"2\"\n")
                && printed.contains("- null\n")
                && printed.contains("- \"yes\"\n"),
            "{printed}"
        );
    }
}

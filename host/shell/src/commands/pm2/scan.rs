//! Finds the keys in the settings of pm2 without evaluating them.
use regex_lite::Regex;

/// A comment, a string, a word or a sign.
const TOKEN: &str =
    r#"(?s)//[^\n]*|/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|`[^`]*`|[\w$]+|\S"#;

/// Returns each key of the objects that have a `script`, with the first token of its value.
pub(super) fn keys_of_applications(text: &str) -> Vec<(&str, &str)> {
    let token = Regex::new(TOKEN).expect("the expression is valid");
    let mut tokens = Vec::from_iter(token.find_iter(text).map(|it| it.as_str()));
    tokens.retain(|it| !it.starts_with("//") && !it.starts_with("/*"));

    // The keys of each object that is open.
    let (mut open, mut found) = (Vec::<Vec<(&str, &str)>>::new(), Vec::new());
    for (index, token) in tokens.iter().enumerate() {
        if *token == "{" {
            open.push(Vec::new());
        }
        if *token == "}"
            && let Some(keys) = open.pop()
            && keys.iter().any(|(key, _)| *key == "script")
        {
            found.extend(keys);
        }
        if let ["{" | ",", key, ":", value, ..] = tokens[index..]
            && let Some(keys) = open.last_mut()
        {
            keys.push((
                key.trim_matches(['"', '\'']),
                value.trim_matches(['"', '\'']),
            ));
        }
    }
    found
}

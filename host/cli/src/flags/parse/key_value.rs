//! Parses `KEY=VALUE` for labels, environment variables, environment files and `scale`.
use std::collections::BTreeMap;
use std::num::{IntErrorKind, ParseIntError};
use std::path::Path;

use anyhow::{Context, bail};
use minicloud_core::limits::REPLICAS_MAX;
use minicloud_node_base::text_file;

/// A label.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct KeyValue {
    pub key: String,
    pub value: String,
}

/// Parses a label: `KEY=VALUE`, or `KEY` for an empty value.
pub(crate) fn key_value(text: &str) -> Result<KeyValue, String> {
    let (key, value) = text.split_once('=').unwrap_or((text, ""));
    if key.is_empty() {
        return Err(format!(
            "no key in '{text}': use KEY=VALUE, for example disk=ssd"
        ));
    }
    Ok(KeyValue {
        key: key.to_owned(),
        value: value.to_owned(),
    })
}

/// An environment variable. Without a value, it gets the value from the environment of this
/// command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EnvArg {
    pub key: String,
    pub value: Option<String>,
}

/// Parses an environment variable: `KEY=VALUE` or `KEY`.
pub(crate) fn env(text: &str) -> Result<EnvArg, String> {
    let (key, value) = match text.split_once('=') {
        Some((key, value)) => (key, Some(value.to_owned())),
        None => (text, None),
    };
    if key.is_empty() || key.contains(char::is_whitespace) {
        return Err(format!(
            "invalid variable '{text}': use KEY=VALUE, for example LOG=debug"
        ));
    }
    Ok(EnvArg {
        key: key.to_owned(),
        value,
    })
}

/// Reads environment variables from a file with one variable on each line. Empty lines and lines
/// that begin with `#` are ignored.
pub(crate) fn env_file(path: &Path) -> anyhow::Result<Vec<EnvArg>> {
    let text = text_file::read(path).with_context(|| format!("--env-file {}", path.display()))?;
    let mut variables = Vec::new();
    for (number, line) in text.lines().enumerate() {
        let line = line.trim_start();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }
        match env(line) {
            Ok(variable) => variables.push(variable),
            Err(message) => bail!("{}:{}: {message}", path.display(), number + 1),
        }
    }
    Ok(variables)
}

/// Resolves variables to their values. The last of several variables with the same name wins. A
/// variable without a value gets it from `own`, or is left out if `own` does not have it.
pub(crate) fn resolve_env(
    variables: impl IntoIterator<Item = EnvArg>,
    own: impl Fn(&str) -> Option<String>,
) -> BTreeMap<String, String> {
    let mut resolved = BTreeMap::new();
    for EnvArg { key, value } in variables {
        match value.or_else(|| own(&key)) {
            Some(value) => resolved.insert(key, value),
            None => resolved.remove(&key),
        };
    }
    resolved
}

/// Parses `SERVICE=REPLICAS`.
pub(crate) fn scale(text: &str) -> Result<(String, u32), String> {
    let invalid = || format!("invalid value '{text}': use SERVICE=REPLICAS, for example worker=10");
    let (service, replicas) = text.split_once('=').ok_or_else(invalid)?;
    if service.is_empty() {
        return Err(invalid());
    }

    let replicas = replicas.parse().map_err(|error: ParseIntError| {
        if *error.kind() == IntErrorKind::PosOverflow {
            format!("invalid value '{text}': use at most {REPLICAS_MAX} replicas")
        } else {
            invalid()
        }
    })?;
    Ok((service.to_owned(), replicas))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_label_may_have_an_empty_value_but_not_an_empty_key() {
        assert_eq!(
            key_value("a=b=c").unwrap(),
            KeyValue {
                key: "a".into(),
                value: "b=c".into()
            }
        );
        assert_eq!(
            key_value("a").unwrap(),
            KeyValue {
                key: "a".into(),
                value: String::new()
            }
        );
        assert!(
            key_value("=b")
                .unwrap_err()
                .contains("for example disk=ssd")
        );
    }

    #[test]
    fn variables_without_a_value_come_from_the_environment() {
        let own = |key: &str| (key == "HOME").then(|| "/root".to_owned());
        let variables = ["A=1", "HOME", "ABSENT", "A=2", "B="].map(|text| env(text).unwrap());
        let resolved: Vec<(String, String)> = resolve_env(variables, own).into_iter().collect();
        let text = |key: &str, value: &str| (key.to_owned(), value.to_owned());
        assert_eq!(
            resolved,
            [text("A", "2"), text("B", ""), text("HOME", "/root")]
        );
        for invalid in ["", "=1", "two words=1"] {
            assert!(
                env(invalid).unwrap_err().contains("for example LOG=debug"),
                "{invalid}"
            );
        }
    }

    #[test]
    fn an_error_in_an_environment_file_has_its_line_number() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("env");

        std::fs::write(&path, "# comment\n\nA=1 2\nB\n").unwrap();
        let variables = env_file(&path).unwrap();
        assert_eq!(
            variables,
            [
                EnvArg {
                    key: "A".into(),
                    value: Some("1 2".into())
                },
                EnvArg {
                    key: "B".into(),
                    value: None
                }
            ]
        );

        std::fs::write(&path, "A=1\n=2\n").unwrap();
        assert!(
            env_file(&path)
                .unwrap_err()
                .to_string()
                .ends_with("env:2: invalid variable '=2': use KEY=VALUE, for example LOG=debug")
        );
        assert!(
            env_file(&folder.path().join("absent"))
                .unwrap_err()
                .to_string()
                .contains("absent")
        );
    }

    #[test]
    fn an_environment_file_can_come_from_any_editor() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("env");

        for file in text_file::as_editors_save("FIRST=1\n# comment\nSECOND=é\n") {
            std::fs::write(&path, &file).unwrap();
            let expected = ["FIRST=1", "SECOND=é"].map(|text| env(text).unwrap());
            assert_eq!(env_file(&path).unwrap(), expected, "{file:?}");
        }

        let endless = env_file(Path::new("/dev/zero")).unwrap_err();
        assert_eq!(
            format!("{endless:#}"),
            "--env-file /dev/zero: the file is larger than the limit of 16 MiB"
        );
    }

    #[test]
    fn scale_takes_a_service_and_a_number() {
        assert_eq!(scale("worker=10"), Ok(("worker".to_owned(), 10)));
        for text in ["worker", "worker=", "worker=ten", "worker=-1", "=3"] {
            assert_eq!(
                scale(text),
                Err(format!(
                    "invalid value '{text}': use SERVICE=REPLICAS, for example worker=10"
                ))
            );
        }
        assert_eq!(
            scale("worker=99999999999"),
            Err("invalid value 'worker=99999999999': use at most 20000 replicas".to_owned())
        );
    }
}

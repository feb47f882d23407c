//! Reads the command line, `[redis-server] [FILE] [--NAME VALUE ...]`, and the file. Pure.
//!
//! Errors do not quote values, which could be passwords. The same applies to unknown names in the
//! file.

use crate::config::{Config, KEYS, SettingError, is_known};
use crate::request::split_words;

/// The name of a setting, followed by its values.
type Setting = Vec<Vec<u8>>;

#[derive(Debug, Default)]
pub struct Arguments {
    pub config: Config,
    /// The names of the obstacles that the user has accepted.
    skip: Vec<String>,
    /// The last `save` setting was empty.
    snapshots_disabled: bool,
}

impl Arguments {
    /// Parses the arguments after the name of the component. `read` returns the content of a file.
    pub fn parse(
        mut words: &[String],
        skip: &str,
        read: impl FnOnce(&str) -> std::io::Result<Vec<u8>>,
    ) -> Result<Self, String> {
        // In a compose file for containers, the command starts with the program.
        match words.first().and_then(|word| word.rsplit('/').next()) {
            Some("redis-server" | "valkey-server") => words = &words[1..],
            Some("sh" | "bash") => {
                return Err("there is no shell: use redis-server --NAME VALUE".to_owned());
            }
            _ => {}
        }

        let mut arguments = Self {
            skip: skip.split(',').map(str::to_owned).collect(),
            ..Self::default()
        };
        if let [path, rest @ ..] = words
            && !path.starts_with("--")
        {
            let content = read(path)
                .map_err(|error| format!("cannot read the configuration file {path}: {error}"))?;
            arguments.apply_file(path, &content)?;
            words = rest;
        }
        for setting in settings(words)? {
            arguments.apply(&setting, None)?;
        }

        if arguments.config.refuses_all() {
            return Err("with 'protected-mode yes' and no password, Redis refuses every client: set requirepass, or 'protected-mode no'".to_owned());
        }
        // Redis writes snapshots by default, so the user expects the data to survive a restart.
        arguments.config.append_only |= !arguments.snapshots_disabled;
        Ok(arguments)
    }

    fn apply_file(&mut self, path: &str, content: &[u8]) -> Result<(), String> {
        for (number, line) in (1..).zip(content.split(|byte| *byte == b'\n')) {
            if !line.trim_ascii_start().starts_with(b"#") {
                let place = format!("{path}:{number}");
                let setting = split(line).map_err(|error| format!("{error} at {place}"))?;
                self.apply(&setting, Some(&place))?;
            }
        }
        Ok(())
    }

    /// `place` is the path and the line of a setting from the file.
    fn apply(&mut self, setting: &[Vec<u8>], place: Option<&str>) -> Result<(), String> {
        let Some((name, values)) = setting.split_first() else {
            return Ok(());
        };
        let name = String::from_utf8_lossy(name).to_lowercase();
        let label = match place {
            None => format!("'{name}'"),
            Some(place) if is_known(&name) => format!("'{name}' at {place}"),
            Some(place) => format!("at {place}"),
        };

        if values.is_empty() && name != "save" {
            return Err(format!("missing value for the setting {label}"));
        }
        if values.len() > 1 && name == "requirepass" {
            return Err(format!("several values for the setting {label}: use one"));
        }

        match self.config.set(&name, &values.join(&b' ')) {
            Ok(()) => {}
            Err(SettingError::Invalid(reason)) => {
                return Err(format!("invalid setting {label}: {reason}"));
            }
            Err(SettingError::Unknown) => {
                let refused = KEYS.check(&name).err();
                let obstacle =
                    refused.unwrap_or_else(|| KEYS.refuse(&name, &name, "keep its default value"));
                return match place {
                    _ if obstacle.is_skipped(&self.skip) => Ok(()),
                    None => Err(obstacle.to_string()),
                    Some(place) if is_known(&name) => Err(format!("{place}: {obstacle}")),
                    Some(_) => Err(format!("the setting {label} is not supported: remove it")),
                };
            }
        }

        if name == "save" {
            self.snapshots_disabled = self.config.save.is_empty();
        }
        Ok(())
    }
}

/// Groups the words. `--name=value` and the single word `--name value` are accepted too.
fn settings(words: &[String]) -> Result<Vec<Setting>, String> {
    let mut settings: Vec<Setting> = Vec::new();

    for word in words {
        // As in Redis, a first value can start with `--`. Only `--save` needs no value.
        let last = settings.last().map(Vec::as_slice);
        let needs_value = matches!(last, Some([name]) if name != b"save");

        match word.strip_prefix("--") {
            Some(option) if !needs_value => settings.push(match option.split_once('=') {
                Some((name, value)) if !name.contains(' ') => vec![name.into(), value.into()],
                _ => split(option.as_bytes())?,
            }),
            _ => {
                let setting = settings
                    .last_mut()
                    .ok_or("unexpected argument: use --NAME VALUE")?;
                setting.push(word.as_bytes().to_vec());
            }
        }
    }
    Ok(settings)
}

fn split(line: &[u8]) -> Result<Setting, String> {
    split_words(line).ok_or_else(|| "unbalanced quotes in a setting".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Arguments, String> {
        let words = split(line.as_bytes())?.into_iter();
        let words: Vec<_> = words.map(|word| String::from_utf8(word).unwrap()).collect();
        Arguments::parse(&words, "redis:include", |path| match path {
            "good.conf" => Ok(b"# It's a comment\n\nport 7000\r\nrequirepass \"a b\"\n".into()),
            "bad.conf" => Ok(b"hz 10\nuser default off\n".into()),
            _ => Err(std::io::ErrorKind::NotFound.into()),
        })
    }

    #[test]
    fn the_commands_of_compose_files_are_accepted() {
        for (line, name, value) in [
            ("", "appendonly", "yes"),
            ("redis-server --appendonly yes", "appendonly", "yes"),
            ("--save '' --appendonly no", "appendonly", "no"),
            ("--appendonly no", "appendonly", "yes"),
            ("--save ''", "appendonly", "yes"),
            ("--save --appendonly no", "appendonly", "no"),
            ("--save 60 1 --appendonly no", "appendonly", "yes"),
            ("--save 60 1 --loglevel warning", "save", "60 1"),
            ("/usr/bin/redis-server --port 1", "port", "1"),
            ("--appendfsync=no", "appendfsync", "no"),
            ("--requirepass Ab==", "requirepass", "Ab=="),
            ("'--requirepass a=b'", "requirepass", "a=b"),
            ("--requirepass --x", "requirepass", "--x"),
            ("--maxmemory 8GB", "maxmemory", "8589934592"),
            ("redis-server good.conf", "requirepass", "a b"),
            ("good.conf --port 1", "port", "1"),
        ] {
            let found = parse(line).unwrap().config.matching(&[name.into()]);
            assert_eq!(found, [(name, value.to_owned())], "{line}");
        }

        assert!(parse("--hz 5 --include other.conf --protected-mode yes --requirepass a").is_ok());
    }

    #[test]
    fn only_known_names_of_a_file_are_quoted() {
        let parse = |text: &str| Arguments::parse(&["f".to_owned()], "", |_| Ok(text.into()));

        for text in ["hunter2", "hunter2 x", "activehunter2", "hunter2'"] {
            let error = parse(text).unwrap_err();
            assert!(
                error.contains("f:1") && !error.contains("hunter2"),
                "{error}"
            );
        }
        assert!(parse("port x").unwrap_err().contains("'port' at f:1"));
    }

    #[test]
    fn mistakes_are_explained() {
        for (line, expected) in [
            ("--requirepass", "missing value"),
            ("--requirepass --appendonly yes", "several values"),
            ("--appendfsync never", "everysec, always, no"),
            (
                &*format!("--requirepass {}", "x".repeat(2049)),
                "at most 2048",
            ),
            ("--port x", "port number"),
            ("--save 60", "save parameters"),
            ("--bind 127.0.0.1", "0.0.0.0"),
            ("--replicaof a 1", "add 'redis:replicaof' to 'skip'"),
            ("--protected-mode yes", "refuses every client"),
            ("sh -c redis-server", "no shell"),
            ("other.conf", "cannot read"),
            ("bad.conf", "bad.conf:2: 'user' of redis is not supported"),
        ] {
            let error = parse(line).unwrap_err();
            assert!(error.contains(expected), "{line}: {error}");
        }
    }
}

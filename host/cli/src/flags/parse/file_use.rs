//! Parses `--secret password` and `--secret source=password,target=db,mode=0400`, and the same for
//! `--config`.
use minicloud_client::types::FileUse;

const EXAMPLE: &str = "password, or source=password,target=db-password,mode=0400";

/// Parses the name of a secret or config, with an optional path in the task.
pub(crate) fn file_use(text: &str) -> Result<FileUse, String> {
    if text.is_empty() {
        return Err(format!("the name is empty: use for example {EXAMPLE}"));
    }
    if !text.contains(['=', ',']) {
        return Ok(FileUse {
            source: text.to_owned(),
            ..FileUse::default()
        });
    }

    let mut file = FileUse::default();
    for field in text.split(',') {
        let (key, value) = field.split_once('=').unwrap_or((field, ""));
        match (key.trim(), value.trim()) {
            ("source" | "src" | "name", name) if !name.is_empty() => file.source = name.to_owned(),
            ("target" | "dst" | "destination", path) if !path.is_empty() => {
                file.target = Some(path.to_owned())
            }
            ("mode", mode) => file.mode = Some(octal(mode)?),
            // Docker accepts these fields, but they have no effect here: a task has no users.
            ("uid" | "gid", id) if id.bytes().all(|c| c.is_ascii_digit()) => {}
            ("type", "secret" | "config") => {}
            _ => {
                return Err(format!(
                    "invalid field '{field}' in '{text}': use for example {EXAMPLE}"
                ));
            }
        }
    }

    if file.source.is_empty() {
        return Err(format!("no source in '{text}': use for example {EXAMPLE}"));
    }
    Ok(file)
}

/// Parses the permissions of a file.
fn octal(text: &str) -> Result<u32, String> {
    let mode = u32::from_str_radix(text.strip_prefix("0o").unwrap_or(text), 8)
        .ok()
        .filter(|mode| *mode <= 0o7777);
    mode.ok_or_else(|| format!("invalid mode '{text}': use an octal number, for example 0400"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_syntax_is_that_of_docker() {
        let plain = FileUse {
            source: "password".into(),
            ..FileUse::default()
        };
        assert_eq!(file_use("password"), Ok(plain.clone()));
        assert_eq!(file_use("source=password"), Ok(plain.clone()));

        let full = FileUse {
            target: Some("db".into()),
            mode: Some(0o400),
            ..plain
        };
        assert_eq!(
            file_use("source=password,target=db,mode=0400"),
            Ok(full.clone())
        );
        assert_eq!(
            file_use("src=password,dst=db,uid=33,gid=33,mode=400"),
            Ok(full)
        );
    }

    #[test]
    fn invalid_text_is_explained() {
        for (text, message) in [
            ("", "the name is empty"),
            ("target=db", "no source in"),
            ("source=a,colour=blue", "'colour=blue' in"),
            ("source=a,mode=0999", "invalid mode '0999'"),
            ("source=a,mode=77777", "invalid mode"),
            ("source=a,target=", "invalid field 'target='"),
        ] {
            let error = file_use(text).unwrap_err();
            assert!(error.contains(message), "{text}: {error}");
        }
    }
}

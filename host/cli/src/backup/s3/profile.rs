//! Reads a profile from `~/.aws/config` and `~/.aws/credentials`, the files of the AWS command line.
//!
//! The format is described at <https://docs.aws.amazon.com/sdkref/latest/guide/file-format.html>.
use std::collections::BTreeMap;
use std::io::ErrorKind;

use anyhow::{Context, bail};
use minicloud_node_base::text_file;

use super::environment::Environment;

const DEFAULT: &str = "default";

/// The settings of one section. A nested setting has a name such as `s3.endpoint_url`.
type Section = BTreeMap<String, String>;

#[derive(Default)]
pub(super) struct Profile {
    pub name: String,
    settings: Section,
}

impl Profile {
    /// Reads the profile that the environment selects. Only the default profile may be missing.
    pub(super) fn read(environment: &Environment) -> anyhow::Result<Profile> {
        let selected = Profile::selected(environment);
        let name = selected.unwrap_or(DEFAULT);
        let mut config = read_file(environment, "AWS_CONFIG_FILE", "config")?;
        let mut credentials = read_file(environment, "AWS_SHARED_CREDENTIALS_FILE", "credentials")?;

        // Later sections win.
        let sections = [
            config.remove(DEFAULT).filter(|_| name == DEFAULT),
            config.remove(&format!("profile {name}")),
            credentials.remove(name),
        ];
        if name != DEFAULT && sections.iter().all(Option::is_none) {
            bail!(
                "no such AWS profile: {name}; add it to ~/.aws/credentials or ~/.aws/config, or change AWS_PROFILE"
            );
        }
        let mut settings: Section = sections.into_iter().flatten().flatten().collect();

        if let Some(services) = settings.get("services") {
            let section = config.remove(&format!("services {services}"));
            settings.extend(section.with_context(|| {
                format!("the AWS profile '{name}' needs the section [services {services}]: add it to ~/.aws/config")
            })?);
        }
        Ok(Profile {
            name: name.to_owned(),
            settings,
        })
    }

    /// The name of the profile, if the user has chosen one.
    pub(super) fn selected(environment: &Environment) -> Option<&str> {
        let name = environment.get("AWS_PROFILE");
        name.or(environment.get("AWS_DEFAULT_PROFILE"))
    }

    /// An empty setting counts as missing.
    pub(super) fn get(&self, key: &str) -> Option<&str> {
        let value = self.settings.get(key)?;
        (!value.is_empty()).then_some(value)
    }
}

/// Reads the file that `variable` names, or else the file `name` in `~/.aws`. It need not exist.
fn read_file(
    environment: &Environment,
    variable: &str,
    name: &str,
) -> anyhow::Result<BTreeMap<String, Section>> {
    let default = format!("~/.aws/{name}");
    let path = environment.expand(environment.get(variable).unwrap_or(&default));

    let text = match text_file::read(&path) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            String::new()
        }
        text => text.with_context(|| format!("cannot read {}", path.display()))?,
    };
    // The message does not repeat the line, because it can contain a secret.
    parse(&text).or_else(|line| {
        bail!(
            "{}:{line}: invalid line: use [PROFILE], followed by lines with NAME = VALUE",
            path.display()
        )
    })
}

/// Returns the sections by name, or the number of an invalid line.
fn parse(text: &str) -> Result<BTreeMap<String, Section>, usize> {
    let mut sections = BTreeMap::new();
    let mut section: Option<&mut Section> = None;
    // The last setting without a value, and its indentation. Lines that are indented more belong to it.
    let mut parent: Option<(String, usize)> = None;

    for (number, line) in (1_usize..).zip(text.lines()) {
        let indentation = line.len() - line.trim_start().len();
        let line = without_comment(line).trim();
        if line.is_empty() {
            continue;
        }

        if let Some(header) = line.strip_prefix('[') {
            let (name, _) = header.split_once(']').ok_or(number)?;
            let words = name.split_whitespace().collect::<Vec<_>>();
            let name = words.join(" ").replace(['"', '\''], "");
            section = Some(sections.entry(name).or_default());
            parent = None;
            continue;
        }

        let (key, value) = line.split_once(['=', ':']).ok_or(number)?;
        let (mut key, value) = (key.trim().to_ascii_lowercase(), value.trim());
        match &parent {
            Some((outer, depth)) if indentation > *depth => key = format!("{outer}.{key}"),
            _ => parent = value.is_empty().then(|| (key.clone(), indentation)),
        }
        let section = section.as_deref_mut().ok_or(number)?;
        section.insert(key, value.to_owned());
    }
    Ok(sections)
}

/// A comment begins with `#` or `;`, at the start of the line or after white space.
fn without_comment(line: &str) -> &str {
    let mut starts = line.match_indices(['#', ';']).map(|(start, _)| start);
    let comment = starts.find(|&start| start == 0 || line[..start].ends_with(char::is_whitespace));
    &line[..comment.unwrap_or(line.len())]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sections_can_have_comments_and_nested_settings() {
        let text = "; note\n[ profile  \"a b\" ] # note\n  Region=eu ; note\n  s3 =\n    url = http://h#1\n  key: x=\n";
        let section = &parse(text).unwrap()["profile a b"];

        let settings: Vec<String> = section.iter().map(|(k, v)| format!("{k}>{v}")).collect();
        assert_eq!(
            settings,
            ["key>x=", "region>eu", "s3>", "s3.url>http://h#1"]
        );
    }

    #[test]
    fn an_invalid_line_is_reported_with_its_number() {
        for (text, line) in [("a = b", 1), ("[a]\n\nsecret", 3), ("[a]\n[b", 2)] {
            assert_eq!(parse(text), Err(line), "{text}");
        }
    }
}

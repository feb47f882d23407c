//! The names of images: `[REGISTRY/]PATH[:TAG]`, as in Docker. A name without a registry refers to
//! an image on this node.
use std::fmt;
use std::str::FromStr;

const TAG_DEFAULT: &str = "latest";
/// The maximum length of a name in registries, in characters.
const NAME_LENGTH_MAX: usize = 255;
const TAG_LENGTH_MAX: usize = 128;

/// The name of an image. Its text always includes the tag.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reference {
    /// The host, with the port if the name contains one.
    pub registry: Option<String>,
    pub path: String,
    pub tag: String,
    /// The digest of a manifest (`sha256:…` or `sha512:…`). If it is set, it identifies the image,
    /// and the tag is only shown.
    pub manifest: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid image name '{text}': {reason}")]
pub struct ParseReferenceError {
    text: String,
    reason: &'static str,
}

impl Reference {
    /// Whether `text` is a digest with one of the algorithms of the OCI image specification.
    pub fn is_digest(text: &str) -> bool {
        let (hex, digits) = match text.split_once(':') {
            Some(("sha256", hex)) => (hex, 64),
            Some(("sha512", hex)) => (hex, 128),
            _ => return false,
        };
        hex.len() == digits && hex.bytes().all(|c| matches!(c, b'0'..=b'9' | b'a'..=b'f'))
    }

    /// Returns the path if the name has no registry, no digest and the default tag. The names of
    /// bundled images have this form.
    pub fn plain(&self) -> Option<&str> {
        let is_plain =
            self.registry.is_none() && self.tag == TAG_DEFAULT && self.manifest.is_none();
        is_plain.then_some(&self.path)
    }

    /// Returns the name as a user would write it, without the default tag.
    pub fn short(&self) -> String {
        let name = self.to_string();
        match name.strip_suffix(":latest") {
            Some(short) => short.to_owned(),
            None => name,
        }
    }

    /// Returns the name without the tag.
    pub fn repository(&self) -> String {
        match &self.registry {
            Some(registry) => format!("{registry}/{}", self.path),
            None => self.path.clone(),
        }
    }
}

impl FromStr for Reference {
    type Err = ParseReferenceError;

    fn from_str(text: &str) -> Result<Reference, ParseReferenceError> {
        let error = |reason| ParseReferenceError {
            text: text.to_owned(),
            reason,
        };

        let (name, manifest) = match text.split_once('@') {
            Some((_, digest)) if !Reference::is_digest(digest) => {
                return Err(error(
                    "use sha256: and 64 hexadecimal digits, or sha512: and 128, after '@'",
                ));
            }
            Some((name, digest)) => (name, Some(digest.to_owned())),
            None => (text, None),
        };
        let (registry, rest) = match name.split_once('/') {
            Some((host, rest)) if is_host(host) => (Some(host), rest),
            _ => (None, name),
        };
        let (path, tag) = match rest.rsplit_once(':') {
            Some((path, tag)) => (path, tag),
            None => (rest, TAG_DEFAULT),
        };

        if name.len() > NAME_LENGTH_MAX {
            return Err(error("use at most 255 characters"));
        }
        if !path.split('/').all(is_path_part) {
            return Err(error(
                "use lowercase letters and digits between the slashes, separated by '.', '_' or '-'",
            ));
        }
        if !is_tag(tag) {
            return Err(error(
                "use at most 128 letters, digits, '.', '_' and '-' in the tag",
            ));
        }
        if registry.is_some_and(|host| !is_authority(host)) {
            return Err(error("use HOST[:PORT] for the registry"));
        }

        Ok(Reference {
            registry: registry.map(str::to_owned),
            path: path.to_owned(),
            tag: tag.to_owned(),
            manifest,
        })
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.repository(), self.tag)?;
        match &self.manifest {
            Some(manifest) => write!(f, "@{manifest}"),
            None => Ok(()),
        }
    }
}

/// Whether the first part of a name is a registry. As in Docker, a registry contains a dot or a
/// port, or is `localhost`.
fn is_host(part: &str) -> bool {
    part == "localhost" || part.contains(['.', ':'])
}

/// Whether `text` is `HOST` or `HOST:PORT`.
fn is_authority(text: &str) -> bool {
    let Ok(authority) = text.parse::<http::uri::Authority>() else {
        return false;
    };
    let has_no_port = authority.host().len() == text.len();
    let has_valid_port = authority.port_u16().is_some();
    !authority.host().is_empty() && !text.contains('@') && (has_no_port || has_valid_port)
}

/// Whether `part` matches `[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*`, as the OCI distribution
/// specification requires.
fn is_path_part(part: &str) -> bool {
    let alphanumeric = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    if !part.starts_with(alphanumeric) || !part.ends_with(alphanumeric) {
        return false;
    }

    // Splitting at each letter and digit leaves the separators, and an empty string between two
    // adjacent letters or digits.
    part.split(alphanumeric).all(|separator| {
        matches!(separator, "." | "_" | "__") || separator.bytes().all(|c| c == b'-')
    })
}

fn is_tag(tag: &str) -> bool {
    let word = |c: char| c.is_ascii_alphanumeric() || c == '_';
    tag.starts_with(word)
        && tag.len() <= TAG_LENGTH_MAX
        && tag.chars().all(|c| word(c) || c == '.' || c == '-')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_parsed_like_in_docker() {
        for (text, registry, path, tag) in [
            ("redis", None, "redis", "latest"),
            ("team/app:v1", None, "team/app", "v1"),
            (
                "127.0.0.1:5000/hasher:v0.1",
                Some("127.0.0.1:5000"),
                "hasher",
                "v0.1",
            ),
            ("localhost/a/b", Some("localhost"), "a/b", "latest"),
            ("[::1]:5000/a", Some("[::1]:5000"), "a", "latest"),
            (
                "ghcr.io/org/my-app_x.y:2",
                Some("ghcr.io"),
                "org/my-app_x.y",
                "2",
            ),
        ] {
            let reference: Reference = text.parse().unwrap();
            assert_eq!(
                (
                    reference.registry.as_deref(),
                    reference.path.as_str(),
                    reference.tag.as_str()
                ),
                (registry, path, tag),
                "{text}"
            );
            assert_eq!(
                reference.to_string().parse::<Reference>().unwrap(),
                reference
            );
        }

        assert_eq!("redis".parse::<Reference>().unwrap().plain(), Some("redis"));
        assert_eq!("redis:7".parse::<Reference>().unwrap().plain(), None);
        assert_eq!(
            "a.b/c:latest".parse::<Reference>().unwrap().short(),
            "a.b/c"
        );
    }

    #[test]
    fn a_name_can_contain_a_digest() {
        let text = format!("r.io/a:v1@sha256:{}", "0".repeat(64));
        let reference: Reference = text.parse().unwrap();
        assert_eq!(
            reference.manifest.as_deref(),
            Some(&text["r.io/a:v1@".len()..])
        );
        assert_eq!(reference.to_string(), text);
    }

    #[test]
    fn invalid_names_are_rejected() {
        for text in [
            "",
            "Redis",
            "a//b",
            "/a",
            "a/",
            "a:",
            "a:b:c",
            "-a",
            "a..b",
            "a:v/1",
            "a b",
            "ä",
            "x.y:/a",
            "a@sha256:12",
            "a@sha512:12",
            "r.io:p/a",
        ] {
            assert!(text.parse::<Reference>().is_err(), "{text}");
        }
    }
}

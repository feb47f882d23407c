//! The settings of Traefik itself that decide who can reach a service. They are in its command, its variables or a
//! file that it gets as a mount or a config.
use std::path::{Path, PathBuf};

use crate::emit::yaml;
use crate::files::{self, Files};
use crate::limits::Budget;
use crate::place::{Place, Result};
use crate::tree::{Kind, Node};

/// Where Traefik looks for its settings, unless `--configFile` names a file.
const FOLDERS: [&str; 2] = ["/etc/traefik", "/"];
const FILES: [&str; 3] = ["traefik.toml", "traefik.yaml", "traefik.yml"];

#[derive(Clone, Debug, Default)]
pub(crate) struct Settings {
    /// `exposedByDefault=false`
    pub needs_enable: bool,
    /// The service of a Traefik that may put middlewares or TLS options on an entry point.
    pub guards_entry_point: Option<Place>,
}

impl Settings {
    /// Reads the services of one document. The safer of two settings stays.
    pub(crate) fn note(
        &mut self,
        document: &Node,
        files: &dyn Files,
        budget: &Budget,
    ) -> Result<()> {
        let services = document.get("services").and_then(Node::as_map);
        for entry in services.into_iter().flat_map(|all| &all.entries) {
            let service = &entry.value;
            let mut texts = Vec::from_iter(
                ["command", "environment"]
                    .iter()
                    .filter_map(|key| service.get(key))
                    .map(yaml),
            );
            let is_traefik = entry.key.contains("traefik")
                || service
                    .get("image")
                    .is_some_and(|it| yaml(it).contains("traefik"));
            if !is_traefik && !texts.iter().any(|text| text.contains("--providers.")) {
                continue;
            }

            let named = texts.iter().find_map(|text| named_file(text));
            let usual = FOLDERS
                .iter()
                .flat_map(|folder| FILES.map(|name| Path::new(folder).join(name)));
            let wanted = named
                .clone()
                .map_or_else(|| Vec::from_iter(usual), |file| vec![file]);

            let count = texts.len();
            for source in wanted
                .iter()
                .flat_map(|file| sources(document, service, file))
            {
                match source {
                    Source::Text(text) => texts.push(text),
                    Source::Folder(folder, path)
                        if files.is_folder(&folder) && !files.is_file(&path) => {}
                    Source::File(path) | Source::Folder(_, path) if files.is_file(&path) => {
                        texts.push(files::read(
                            files,
                            &path,
                            &path.display().to_string(),
                            budget,
                        )?);
                    }
                    _ => self.guards_entry_point = Some(entry.key_at.clone()),
                }
            }
            if named.is_some() && texts.len() == count {
                self.guards_entry_point = Some(entry.key_at.clone());
            }
            for text in texts {
                self.read(&text, &entry.key_at);
            }
        }
        Ok(())
    }

    /// Flags, variables, YAML and TOML spell a setting alike, except for their punctuation.
    fn read(&mut self, text: &str, at: &Place) {
        let lines = text
            .lines()
            .filter(|line| !line.trim_start().starts_with('#'));
        let letters = lines
            .flat_map(str::chars)
            .filter(char::is_ascii_alphanumeric);
        let letters = String::from_iter(letters).to_lowercase();

        self.needs_enable |= ["exposedbydefaultf", "exposedbydefault0"]
            .iter()
            .any(|it| letters.contains(it));
        let guards = ["middlewares", "options"]
            .iter()
            .any(|it| letters.contains(it));
        if guards && letters.contains("entrypoints") {
            self.guards_entry_point = Some(at.clone());
        }
    }
}

/// The value of `--configFile`.
fn named_file(text: &str) -> Option<PathBuf> {
    const FLAG: &str = "--configfile";
    let rest = &text[text.to_ascii_lowercase().find(FLAG)? + FLAG.len()..];
    let mut words = rest.split(|it: char| it.is_whitespace() || "=\"',]".contains(it));
    Some(Path::new("/").join(words.find(|word| !["", "-"].contains(word))?))
}

enum Source {
    File(PathBuf),
    /// A mounted folder, and the path at which it can have the file.
    Folder(PathBuf, PathBuf),
    Text(String),
    /// A config that this document does not have.
    Elsewhere,
}

/// What the mounts and configs of a service put at a path of its container.
fn sources(document: &Node, service: &Node, file: &Path) -> Vec<Source> {
    let mut found = Vec::new();
    for mount in items(service, "volumes") {
        let mut parts = text(mount).into_iter().flat_map(|short| short.split(':'));
        let mut part = |key| parts.next().or_else(|| text(mount.get(key)?));
        if let (Some(source), Some(target)) = (part("source"), part("target"))
            && let Ok(inside) = file.strip_prefix(target)
        {
            found.push(match inside.as_os_str().is_empty() {
                true => Source::File(source.into()),
                false => Source::Folder(source.into(), Path::new(source).join(inside)),
            });
        }
    }

    for used in items(service, "configs") {
        let name = text(used.get("source").unwrap_or(used)).unwrap_or_default();
        if Path::new("/").join(used.get("target").and_then(text).unwrap_or(name)) == file {
            let value = |key| text(document.get("configs")?.get(name)?.get(key)?);
            found.push(match (value("file"), value("content")) {
                (Some(path), _) => Source::File(path.into()),
                (_, Some(content)) => Source::Text(content.to_owned()),
                _ => Source::Elsewhere,
            });
        }
    }
    found
}

fn items<'a>(service: &'a Node, key: &str) -> &'a [Node] {
    match service.get(key).map(|list| &list.kind) {
        Some(Kind::List(items)) => items,
        _ => &[],
    }
}

fn text(node: &Node) -> Option<&str> {
    match &node.kind {
        Kind::Scalar(scalar) => Some(&scalar.text),
        _ => None,
    }
}

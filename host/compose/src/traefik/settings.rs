//! The settings of Traefik itself that decide who can reach a service. They are in its command, its variables or a
//! mounted file.
use std::path::Path;

use crate::emit::yaml;
use crate::files::{self, Files};
use crate::limits::Budget;
use crate::place::{Place, Result};
use crate::tree::{Kind, Node};

const FILES: [&str; 3] = ["traefik.toml", "traefik.yaml", "traefik.yml"];

#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// `exposedByDefault=false`
    pub needs_enable: bool,
    /// The service of a Traefik that puts middlewares or TLS options on an entry point.
    pub guards_entry_point: Option<Place>,
}

impl Settings {
    /// Reads the services of one document. The safer of two settings stays.
    pub fn note(&mut self, document: &Node, files: &dyn Files, budget: &Budget) -> Result<()> {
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

            for path in mounted(service).filter(|path| files.is_file(path)) {
                texts.push(files::read(
                    files,
                    &path,
                    &path.display().to_string(),
                    budget,
                )?);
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
        let guards = ["httpmiddlewares", "httptlsoptions"]
            .iter()
            .any(|it| letters.contains(it));
        if guards && letters.contains("entrypoints") {
            self.guards_entry_point = Some(at.clone());
        }
    }
}

/// The paths at which a mount can have the static configuration.
fn mounted(service: &Node) -> impl Iterator<Item = std::path::PathBuf> {
    let mounts = match service.get("volumes").map(|volumes| &volumes.kind) {
        Some(Kind::List(mounts)) => &mounts[..],
        _ => &[],
    };
    let texts =
        mounts
            .iter()
            .filter_map(|mount| match &mount.get("source").unwrap_or(mount).kind {
                Kind::Scalar(scalar) => Some((scalar.text.to_string(), yaml(mount))),
                _ => None,
            });
    texts.flat_map(|(text, whole)| {
        let source = Path::new(text.split(':').next().unwrap_or_default());
        let itself = FILES
            .iter()
            .any(|name| whole.contains(name))
            .then(|| source.to_owned());
        FILES
            .map(|name| source.join(name))
            .into_iter()
            .chain(itself)
    })
}

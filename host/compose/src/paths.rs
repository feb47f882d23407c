//! Makes the relative paths of a file absolute, before the file is merged with files of other
//! folders.
use std::path::Path;

use crate::files::normal;
use crate::tree::{Kind, Map, Node};

/// Makes the paths of one file absolute. `folder` is absolute, and `home` replaces `~`.
pub fn resolve(root: &mut Node, folder: &Path, home: Option<&Path>) {
    let base = Base { folder, home };
    let Some(root) = root.as_map_mut() else {
        return;
    };

    for service in values(root, "services") {
        if let Some(service) = service.as_map_mut() {
            base.service(service);
        }
    }
    for section in ["secrets", "configs"] {
        for file in values(root, section) {
            base.field(file, "file");
        }
    }
}

/// The values of the mapping `key`.
fn values<'a>(map: &'a mut Map, key: &str) -> impl Iterator<Item = &'a mut Node> {
    let section = map.get_mut(key).and_then(Node::as_map_mut);
    section
        .into_iter()
        .flat_map(|section| &mut section.entries)
        .map(|entry| &mut entry.value)
}

struct Base<'a> {
    folder: &'a Path,
    home: Option<&'a Path>,
}

impl Base<'_> {
    fn service(&self, service: &mut Map) {
        match service.get_mut("build") {
            Some(build) if build.as_map().is_some() => self.field(build, "context"),
            Some(build) => self.text(build),
            None => {}
        }

        for key in ["env_file", "label_file"] {
            for file in one_or_more(service, key) {
                if file.as_map().is_some() {
                    self.field(file, "path");
                } else {
                    self.text(file);
                }
            }
        }

        if let Some(own) = service.get_mut("x-minicloud").and_then(Node::as_map_mut) {
            for file in one_or_more(own, "egress_ca") {
                self.text(file);
            }
        }

        for volume in one_or_more(service, "volumes") {
            self.volume(volume);
        }
    }

    fn field(&self, node: &mut Node, name: &str) {
        if let Some(value) = node.as_map_mut().and_then(|map| map.get_mut(name)) {
            self.text(value);
        }
    }

    /// Makes a path absolute. URLs stay as they are.
    fn text(&self, node: &mut Node) {
        if let Kind::Scalar(scalar) = &mut node.kind
            && !scalar.is_null()
            && !scalar.text.contains("://")
        {
            scalar.text = self.absolute(&scalar.text);
        }
    }

    fn volume(&self, node: &mut Node) {
        match &mut node.kind {
            Kind::Map(map) if map.get("type").and_then(Node::as_text) == Some("bind") => {
                self.field(node, "source")
            }
            Kind::Scalar(scalar) if is_path(&scalar.text) => {
                if let Some((source, rest)) = scalar.text.split_once(':') {
                    scalar.text = format!("{}:{rest}", self.absolute(source));
                }
            }
            _ => {}
        }
    }

    fn absolute(&self, text: &str) -> String {
        let path = match (text.strip_prefix('~'), self.home) {
            (Some(rest), Some(home)) if rest.is_empty() || rest.starts_with('/') => {
                home.join(rest.trim_start_matches('/'))
            }
            _ => self.folder.join(text),
        };
        normal(&path).display().to_string()
    }
}

/// The items of the list `key`, or the value itself if it is not a list.
fn one_or_more<'a>(map: &'a mut Map, key: &str) -> &'a mut [Node] {
    match map.get_mut(key) {
        None => &mut [],
        Some(Node {
            kind: Kind::List(list),
            ..
        }) => list,
        Some(node) => std::slice::from_mut(node),
    }
}

/// Whether the source of a volume in its short form is a path instead of a name.
pub fn is_path(source: &str) -> bool {
    source.starts_with(['.', '/', '~'])
}

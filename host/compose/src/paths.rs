//! Makes the relative paths of a file absolute, before the file is merged with files of other
//! folders.
use std::cell::OnceCell;
use std::path::Path;

use crate::files::normal;
use crate::limits::{Budget, Size};
use crate::place::{Error, Place, Result};
use crate::tree::{Entry, Kind, Map, Node};

/// Makes the paths of one file absolute. `folder` is absolute, and `home` replaces `~`.
pub(crate) fn resolve(
    root: &mut Node,
    folder: &Path,
    home: Option<&Path>,
    budget: &Budget,
) -> Result<()> {
    let base = Base {
        folder,
        home,
        budget,
        exceeded: OnceCell::new(),
    };

    root.visit(&["services", "*"], &mut |service| {
        if let Some(service) = service.as_map_mut() {
            base.service(service);
        }
    });
    for section in ["secrets", "configs"] {
        root.visit(&[section, "*", "file"], &mut |file| base.text(file));
    }
    base.exceeded.into_inner().map_or(Ok(()), Err)
}

/// Sets `folder` as the context of the builds that have none.
///
/// All files of the project must be merged, or the default would override an earlier context.
pub(crate) fn set_build_contexts(root: &mut Node, folder: &Path, budget: &Budget) -> Result<()> {
    let mut builds = 0_usize;
    root.visit(&["services", "*", "build"], &mut |_| builds += 1);
    let bytes = builds.saturating_mul(folder.as_os_str().len());
    budget.charge_at(Size::text(bytes), &root.at)?;

    root.visit(&["services", "*", "build"], &mut |build| {
        if let Kind::Map(map) = &mut build.kind
            && map.get("context").is_none_or(Node::is_null)
        {
            map.put(Entry {
                key: "context".to_owned(),
                key_at: build.at.clone(),
                value: Node::text(folder.display().to_string(), &build.at),
            });
        }
    });
    Ok(())
}

struct Base<'a> {
    folder: &'a Path,
    home: Option<&'a Path>,
    budget: &'a Budget,
    /// The first error of the budget. After it, paths stay as they are.
    exceeded: OnceCell<Error>,
}

impl Base<'_> {
    fn service(&self, service: &mut Map) {
        match service.get_mut("build") {
            Some(build) if build.as_map().is_some() => self.field(build, "context"),
            Some(build) => self.text(build),
            None => {}
        }

        if let Some(extends) = service.get_mut("extends") {
            self.field(extends, "file");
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

        if let Some(develop) = service.get_mut("develop").and_then(Node::as_map_mut) {
            for rule in one_or_more(develop, "watch") {
                self.field(rule, "path");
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
            && !is_remote(&scalar.text)
        {
            scalar.text = self.absolute(&scalar.text, &node.at);
        }
    }

    fn volume(&self, node: &mut Node) {
        match &mut node.kind {
            Kind::Map(map) if map.get("type").and_then(Node::as_text) == Some("bind") => {
                self.field(node, "source")
            }
            Kind::Scalar(scalar) if is_path(&scalar.text) => {
                if let Some((source, rest)) = scalar.text.split_once(':') {
                    scalar.text = format!("{}:{rest}", self.absolute(source, &node.at));
                }
            }
            _ => {}
        }
    }

    fn absolute(&self, text: &str, at: &Place) -> String {
        if let Err(error) = self
            .budget
            .charge_at(Size::text(self.folder.as_os_str().len()), at)
        {
            self.exceeded.get_or_init(|| error);
            return text.to_owned();
        }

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
pub(crate) fn is_path(source: &str) -> bool {
    source.starts_with(['.', '/', '~'])
}

/// Whether `path` is a URL or the address of a Git repository.
pub(crate) fn is_remote(path: &str) -> bool {
    path.contains("://") || path.starts_with("git@") || path.starts_with("github.com/")
}

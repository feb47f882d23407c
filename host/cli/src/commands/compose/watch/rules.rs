//! Which files concern which service: the rules of `develop.watch`, or else the folder of its build.
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use ignore::gitignore::{Gitignore, GitignoreBuilder};
use minicloud_compose::model::{At, WatchModel};
use minicloud_compose::{Loaded, Project, Service, Source};
use minicloud_node_base::text_file;

use crate::local_node::connect::holds_node;
use crate::project::image;

/// Hidden files, and the temporary files of editors.
const ALWAYS_IGNORED: &[&str] = &[
    ".*",
    "!.well-known",
    "*~",
    "\\#*#",
    "*.swp",
    "*.tmp",
    "*___jb_*",
    "4913",
];

/// What to do with each service, by its key.
pub(super) type Changes = BTreeMap<String, Action>;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Action {
    pub rebuild: bool,
    /// Replaces the tasks even if the image is the same.
    pub restart: bool,
}

pub(super) struct Rule {
    pub service: String,
    pub action: Action,
    pub path: PathBuf,
    ignore: Gitignore,
    include: Option<Gitignore>,
    /// The file that the build writes.
    output: Option<PathBuf>,
}

pub(super) fn of(loaded: &Loaded, project: &Project) -> anyhow::Result<Vec<Rule>> {
    let mut rules = Vec::new();
    for service in &project.services {
        let written = &loaded.compose.services[&service.key].value.develop.watch;
        for At { value: model, at } in written {
            rules.push(Rule::new(loaded, service, model).with_context(|| at.to_string())?);
        }

        if let (Source::Build(build), []) = (&service.source, &written[..]) {
            let mut model = WatchModel {
                path: Some(build.folder.display().to_string()),
                ..WatchModel::default()
            };
            let gitignore = text_file::read(&build.folder.join(".gitignore")).unwrap_or_default();
            let is_valid = |line: &&str| patterns(&build.folder, [*line]).is_ok();
            model.ignore.0 = gitignore
                .lines()
                .filter(is_valid)
                .map(str::to_owned)
                .collect();
            rules.push(Rule::new(loaded, service, &model).with_context(|| build.at.to_string())?);
        }
    }
    Ok(rules)
}

impl Rule {
    fn new(loaded: &Loaded, service: &Service, model: &WatchModel) -> anyhow::Result<Rule> {
        let path = Path::new(model.path.as_deref().context("the rule needs a path")?);
        if !path.exists() {
            bail!("cannot watch {}: no such file or directory", path.display());
        }

        let build = match &service.source {
            Source::Build(build) => Some(build),
            Source::Image(_) => None,
        };
        let action = match model.action.as_deref().unwrap_or("rebuild") {
            "restart" => Action {
                rebuild: false,
                restart: true,
            },
            "sync+restart" => Action {
                rebuild: true,
                restart: true,
            },
            "rebuild" | "sync" | "sync+exec" if build.is_some() => Action {
                rebuild: true,
                restart: false,
            },
            action @ ("rebuild" | "sync" | "sync+exec") => bail!(
                "the action '{action}' needs a 'build' section; to share files with a task, mount their folder"
            ),
            other => bail!("invalid action '{other}': use rebuild, restart, sync or sync+restart"),
        };

        let mut ignored = [ALWAYS_IGNORED, &minicloud_build::generated(path)].concat();
        ignored.extend(model.ignore.0.iter().map(String::as_str));

        let included = &model.include.0;
        let include =
            (!included.is_empty()).then(|| patterns(path, included.iter().map(String::as_str)));
        Ok(Rule {
            service: service.key.clone(),
            action,
            path: path.to_owned(),
            ignore: patterns(path, ignored)?,
            include: include.transpose()?,
            output: build.and_then(|build| {
                let options = image::options(loaded, service, build);
                minicloud_build::plan(&build.folder, &options)
                    .ok()?
                    .command_output()
            }),
        })
    }

    /// Whether a folder below the path of the rule can have files that count.
    pub(super) fn enters(&self, folder: &Path) -> bool {
        let is_virtual_environment = || folder.join("pyvenv.cfg").is_file();
        !self.ignore.matched(folder, true).is_ignore()
            && !is_virtual_environment()
            && !holds_node(folder)
    }

    /// Whether a file in such a folder counts.
    pub(super) fn covers(&self, file: &Path) -> bool {
        let is_included =
            |include: &Gitignore| include.matched_path_or_any_parents(file, false).is_ignore();
        !self.ignore.matched(file, false).is_ignore()
            && self.include.as_ref().is_none_or(is_included)
            && self.output.as_deref() != Some(file)
    }
}

fn patterns<'a>(top: &Path, lines: impl IntoIterator<Item = &'a str>) -> anyhow::Result<Gitignore> {
    let mut builder = GitignoreBuilder::new(top);
    for line in lines {
        // Compose files write `./src` where Git writes `/src`.
        let line = line
            .strip_prefix('.')
            .filter(|rest| rest.starts_with('/'))
            .unwrap_or(line);
        builder.add_line(None, line)?;
    }
    Ok(builder.build()?)
}

//! `COPY` and `ADD`, and the mounts of `RUN`.
use std::rc::Rc;

use minicloud_shell::{Shell, path};
use parse_dockerfile::{Flag, Source};

use super::instructions::{NO_EFFECT, NoPrograms};
use super::left_out::LEFT_OUT;
use super::{Base, Evaluator, KEYS, Stage, archive, tools};
use crate::programs::sandbox::{Files, Sandbox};
use crate::programs::tree::{Entry, Tree};

const OF_OTHER_IMAGES: &str =
    "COPY leaves out these programs and libraries of other container images";
/// Packages are a part of the snapshot, so a stage has no files for them.
const PACKAGE_FOLDERS: [&str; 5] = [
    "site-packages",
    "dist-packages",
    "/.local",
    "/usr/local",
    "venv",
];

/// The same for Ruby.
const GEM_FOLDERS: [&str; 3] = ["bundle", "gems", "vendor"];

/// A task has its roots and time zones without these, and no users. Images from `scratch` copy them.
const OF_SYSTEM: [&str; 7] = [
    "/etc/group",
    "/etc/nsswitch.conf",
    "/etc/passwd",
    "/etc/ssl",
    "/usr/local/go/lib/time",
    "/usr/share/ca-certificates",
    "/usr/share/zoneinfo",
];

/// Where files come from.
pub(super) enum Origin {
    Context,
    Stage(Rc<Stage>),
    Image(String),
}

impl Evaluator<'_, '_> {
    pub(super) fn copy(
        &mut self,
        verb: &str,
        flags: &[Flag<'_>],
        sources: &[Source<'_>],
        target: &str,
        stage: &mut Stage,
    ) {
        let (variables, mut origin) = (stage.variables(), Origin::Context);
        self.check_flags(verb, flags);
        if let Some(from) = flags.iter().find(|flag| flag.name.value == "from") {
            origin = self.origin(from.value.as_ref().map_or("", |it| &it.value), stage);
        }

        let mode = flags.iter().find(|flag| flag.name.value == "chmod");
        let mode = mode.and_then(|flag| Some(self.expand(&flag.value.as_ref()?.value, &variables)));

        let target = self.expand(target, &variables);
        let is_folder = sources.len() > 1 || target.ends_with(['/', '.']);
        let target =
            path::resolve(&stage.process.folder, &target) + if is_folder { "/" } else { "" };
        for source in sources {
            match source {
                Source::Path(text) => {
                    let pattern = self.expand(&text.value, &variables);
                    if verb == "ADD" && tools::is_installer_script(&pattern) {
                        let name = if is_folder {
                            path::file_name(&pattern)
                        } else {
                            ""
                        };
                        let written = stage
                            .files
                            .tree
                            .insert(&(target.clone() + name), Entry::Memory([].into()));
                        self.check_copied(written, &target);
                        continue;
                    }

                    let is_remote = pattern.contains("://") || pattern.starts_with("git@");
                    if verb == "ADD" && is_remote {
                        let problem = format!(
                            "ADD cannot download {pattern:.80}: put its files into the project"
                        );
                        self.obstacle_of_line(problem);
                        stage.files.is_incomplete = true;
                        continue;
                    }
                    let copies = match verb {
                        "ADD" => self.add_matches(&pattern, &target, stage),
                        _ => self.copy_matches(&origin, &pattern, &target, stage),
                    };
                    change_modes(&mut stage.files, mode.as_deref(), copies);
                }
                Source::HereDoc(document) if !is_folder => {
                    let text = match document.expand {
                        true => self.expand_with(&document.value, &variables, |it, text| {
                            it.expand_document(text)
                        }),
                        false => document.value.to_string(),
                    };
                    let written = stage
                        .files
                        .tree
                        .insert(&target, Entry::Memory(text.as_bytes().into()));
                    self.check_copied(written, &target);
                    change_modes(&mut stage.files, mode.as_deref(), vec![target.clone()]);
                }
                _ => self.obstacle_of_line(format!(
                    "{verb} of a here-document needs the path of a file"
                )),
            }
        }
    }

    pub(super) fn origin(&mut self, name: &str, stage: &Stage) -> Origin {
        let variables = self
            .globals
            .clone()
            .into_iter()
            .chain(stage.variables())
            .collect();
        let name = self.expand(name, &variables);
        match self.index_of(&name, stage.index) {
            Some(index) => Origin::Stage(self.stage(index)),
            None => Origin::Image(name),
        }
    }

    /// Like [`Self::copy_matches`] from the project, but unpacks archives.
    fn add_matches(&mut self, pattern: &str, target: &str, stage: &mut Stage) -> Vec<String> {
        let (tree, mut copies) = (&self.source.context.tree, Vec::new());
        for from in matches(tree, &path::resolve("/", pattern)) {
            let content = tree.get(&from).and_then(|entry| entry.content().ok());
            let Some(content) = content.filter(|it| archive::is_archive(&from, it)) else {
                copies.extend(self.copy_matches(&Origin::Context, &from, target, stage));
                continue;
            };

            let (folder, context) = (path::resolve("/", target), &self.source.context);
            match archive::unpack(&content, &folder, &mut stage.files.tree, context) {
                Ok(left_out) => {
                    for name in left_out {
                        self.recipe.findings.list(LEFT_OUT, &name);
                    }
                }
                Err(error) => {
                    self.obstacle_of_line(format!("cannot unpack {}: {error}", &from[1..]));
                }
            }
        }
        copies
    }

    /// A `target` that ends with a slash is a folder. Returns the paths of the copies.
    pub(super) fn copy_matches(
        &mut self,
        origin: &Origin,
        pattern: &str,
        target: &str,
        stage: &mut Stage,
    ) -> Vec<String> {
        let (pattern, empty) = (path::resolve("/", pattern), Tree::default());
        let tree = match origin {
            Origin::Context => &self.source.context.tree,
            Origin::Stage(other) => &other.files.tree,
            Origin::Image(_) => &empty,
        };
        if let Origin::Stage(other) = origin {
            stage.files.is_incomplete |= other.files.is_incomplete;
        }

        // Even an empty tree has a root, so this copy would seem to succeed.
        if let (Origin::Image(image), "/") = (origin, pattern.as_str()) {
            self.recipe.findings.list(OF_OTHER_IMAGES, image);
            return Vec::new();
        }

        let (folder, mut copies) = (path::resolve("/", target), Vec::new());
        if matches!(origin, Origin::Context) && pattern.contains(['*', '?', '[']) {
            self.note_unmatched(&pattern, &folder, stage);
        }

        for from in matches(tree, &pattern) {
            let is_into_folder = target.ends_with('/') || stage.files.tree.is_folder(&folder);
            let to = match is_into_folder && !tree.is_folder(&from) {
                true => path::resolve(&folder, path::file_name(&from)),
                false => folder.clone(),
            };
            let is_left_out =
                matches!(origin, Origin::Context) && self.note_left_out(&from, &to, stage);

            match tree.get(&from) {
                // Docker accepts a pattern without a match.
                None if is_left_out
                    || from.contains(['*', '?', '[']) && !matches!(origin, Origin::Image(_)) =>
                {
                    continue;
                }
                None => {
                    self.missing(origin, &from, &folder, stage);
                    continue;
                }
                Some(_) => {}
            }

            let copied = stage.files.tree.copy(tree, &from, &to);
            self.check_copied(copied, &to);
            if let Origin::Stage(other) = origin {
                let modes = other.files.modes.iter().filter_map(|(path, mode)| {
                    Some((path::resolve(&to, path::below(path, &from)?), *mode))
                });
                stage.files.modes.extend(modes);
                (stage.files.absent).extend(other.files.absent_in_copy(&from, &to));
            }
            if let Origin::Context = origin {
                self.note_links(&from, &to, stage);
            }
            copies.push(to);
        }
        copies
    }

    fn note_links(&self, from: &str, to: &str, stage: &mut Stage) {
        for (link, text) in &self.source.context.links {
            // Docker follows a link that the instruction names.
            if let Some(rest) = path::below(link, from).filter(|rest| !rest.is_empty()) {
                let link = path::resolve(to, rest);
                let target = path::resolve(path::parent(&link), text);
                stage.links.insert(link, target);
            }
        }
    }

    /// A task would write to its own files, and not to the mount.
    pub(super) fn check_links(&mut self, stage: &Stage) {
        let of_service = self.options.start.iter().flat_map(|start| start.targets());
        let mounts = Vec::from_iter(of_service.chain(stage.volumes.keys().cloned()));
        let mount_of = |path: &str| mounts.iter().find(|it| path::below(path, it).is_some());
        for (link, target) in &stage.links {
            if let (None, Some(mount)) = (mount_of(link), mount_of(target)) {
                let written = format!("the link {link}");
                let remedy = format!(
                    "it would not lead into {mount}, so use the path {target}, or mount that at {link} too"
                );
                self.refuse(&KEYS.refuse("link", &written, &remedy));
            }
        }
    }

    fn missing(&mut self, origin: &Origin, from: &str, to: &str, stage: &mut Stage) {
        let name = path::file_name(from);
        let has_packages =
            !self.recipe.installs.is_empty() && PACKAGE_FOLDERS.iter().any(|it| from.contains(it));
        let has_gems =
            !self.recipe.gems.is_empty() && GEM_FOLDERS.iter().any(|it| from.contains(it));

        let problem = match origin {
            Origin::Context => format!(
                "the project has no {}, or .dockerignore lists it",
                &from[1..]
            ),
            _ if tools::is_supplied(name) => return self.recipe.findings.list(NO_EFFECT, name),
            // This copy would choose the time zone.
            _ if to == "/etc/localtime" => {
                format!("cannot copy {from}: set the variable TZ instead")
            }
            _ if OF_SYSTEM.iter().any(|it| path::below(from, it).is_some()) => {
                return self.recipe.findings.list(NO_EFFECT, from);
            }
            Origin::Stage(other) if has_packages || has_gems || other.files.is_incomplete => {
                if other.base == Base::Other && !other.files.is_incomplete {
                    self.recipe.findings.list(OF_OTHER_IMAGES, from);
                }
                // Later instructions can copy it again, or enter it.
                if !name.trim_start_matches('.').contains('.') {
                    stage.files.tree.insert(to, Entry::Folder).ok();
                }
                return;
            }
            Origin::Stage(other) => format!(
                "no instruction creates {from}, and minicloud lacks the files of {}",
                other.image.0
            ),
            Origin::Image(image) => format!("cannot copy {from} from the container image {image}"),
        };

        stage.files.is_incomplete = true;
        self.obstacle_of_line(problem);
    }

    fn check_copied(&mut self, result: std::io::Result<()>, target: &str) {
        if let Err(error) = result {
            self.obstacle_of_line(format!("cannot copy to {target}: {error}"));
        }
    }
}

pub(crate) fn matches(tree: &Tree, pattern: &str) -> Vec<String> {
    if !pattern.contains(['*', '?', '[']) || tree.get(pattern).is_some() {
        return vec![pattern.to_owned()];
    }

    let (mut files, mut programs) = (Files::default(), NoPrograms);
    files.tree = tree.clone();
    let mut sandbox = Sandbox::new(&mut files, &mut programs);
    let shell = Shell::without_defaults(&mut sandbox, Default::default());

    // Unlike a shell, Docker lets a star match a dot at the start of a name.
    let mut found = shell.matching_paths(pattern);
    if let (folder, Some(rest)) = (
        path::parent(pattern),
        path::file_name(pattern).strip_prefix('*'),
    ) {
        for hidden in [format!(".*{rest}"), rest.to_owned()] {
            let more = shell.matching_paths(&path::resolve(folder, &hidden));
            found.extend(
                more.into_iter()
                    .filter(|it| hidden.starts_with('.') && tree.get(it).is_some()),
            );
        }
    }
    found
}

/// Applies `--chmod` to the copies, and to all that is in them.
fn change_modes(files: &mut Files, mode: Option<&str>, copies: Vec<String>) {
    let Some(mode) = mode else { return };
    let command = ["chmod", "-R", mode].map(str::to_owned).into_iter();
    let mut programs = NoPrograms;
    let mut sandbox = Sandbox::new(files, &mut programs);
    Shell::new(&mut sandbox, Default::default(), "/").run(&Vec::from_iter(command.chain(copies)));
}

//! One stage of a Dockerfile: its files, and how its tasks start.
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use minicloud_shell::{ALPINE_FILE, DEBIAN_FILE, Process, path};

use super::ruby::GEM_HOME;
use crate::nginx;
use crate::programs::sandbox::Files;
use crate::programs::start::Start;
use crate::programs::tree::Entry;

const USUAL_FOLDERS: [&str; 13] = [
    "/bin",
    "/etc",
    "/home",
    "/opt",
    "/root",
    "/srv",
    "/tmp",
    "/usr/bin",
    "/usr/local/bin",
    "/usr/local/lib",
    "/usr/src",
    "/var/lib",
    "/var/log",
];
/// The version that the adapter contains.
pub(crate) const PYTHON_VERSION: &str = "3.14";
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
const SYSTEMS: &str = "almalinux alpine amazonlinux busybox centos debian fedora glibc-dynamic rockylinux scratch \
    ubi-micro ubi-minimal ubuntu wolfi-base";
/// These publish images that have only what a compiled program needs.
const MINIMAL_SYSTEMS: [&str; 4] = [
    "chainguard/static",
    "distroless/base",
    "distroless/cc",
    "distroless/static",
];
const HOME_OF_DISTROLESS: &str = "/home/nonroot";

#[derive(Clone, Default)]
pub(crate) struct Stage {
    pub index: usize,
    pub base: Base,
    /// The image after `FROM`, and the line of that.
    pub image: (String, usize),
    pub files: Files,
    pub process: Process,
    /// The values of `ARG` that no later `ENV` has replaced. Only instructions see them.
    pub args: BTreeMap<String, String>,
    /// What runs an instruction in its shell form.
    pub shell: Vec<String>,
    /// Whether this stage has its own `CMD`. An `ENTRYPOINT` drops an inherited one.
    pub has_command: bool,
    pub ports: BTreeSet<u16>,
    /// Each folder with the line of its `VOLUME`.
    pub volumes: BTreeMap<String, usize>,
    /// Where each link that `COPY` has met would lead in a container. The image has a copy of its target, or nothing.
    pub links: BTreeMap<String, String>,
    /// As `USER` has it. Empty for root.
    pub user: String,
    /// Whether `ENV` sets the home folder. It is known only for the last stage.
    pub has_own_home: bool,
    /// With its line.
    pub stop_signal: Option<(String, usize)>,
    pub health: Option<Health>,
}

/// What the name of a base image says about it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Base {
    Python,
    Node,
    Go,
    Ruby,
    Nginx,
    /// A distribution of Linux without a language.
    System,
    #[default]
    Other,
}

/// A `HEALTHCHECK`, in the form of a compose file.
#[derive(Clone, Debug, Default)]
pub(crate) struct Health {
    pub test: Vec<String>,
    /// Such as `interval`, with their values.
    pub options: BTreeMap<String, String>,
    pub line: usize,
}

impl Stage {
    /// Whether the base image is one whose settings and files are known. Any other only has a similar name.
    pub(crate) fn has_known_base(&self) -> bool {
        let image = self.image.0.split('@').next().unwrap_or_default();
        let (owner, last) = image.rsplit_once('/').unwrap_or(("", image));
        let name = last.split(':').next().unwrap_or(last);
        match owner.rsplit('/').next().unwrap_or(owner) {
            "" | "docker.io" | "index.docker.io" | "library" | "amd64" | "arm64v8" => {
                self.base != Base::Python || name == "python"
            }
            "astral" | "astral-sh" => name == "uv",
            "nginx" | "nginxinc" => name == "nginx-unprivileged",
            _ if ["ubi-micro", "ubi-minimal", "glibc-dynamic", "wolfi-base"].contains(&name) => {
                true
            }
            _ => MINIMAL_SYSTEMS.iter().any(|it| image.contains(it)),
        }
    }

    pub(crate) fn of_image(image: &str, line: usize) -> Stage {
        let last = image
            .split('@')
            .next()
            .and_then(|it| it.rsplit('/').next())
            .unwrap_or(image);
        let (name, tag) = last.split_once(':').unwrap_or((last, ""));
        let base = match name {
            "nginx" | "nginx-unprivileged" => Base::Nginx,
            _ if name.starts_with("python") || tag.contains("python") || name == "uv" => {
                Base::Python
            }
            _ if name == "node" => Base::Node,
            "ruby" => Base::Ruby,
            "golang" | "go" => Base::Go,
            _ if SYSTEMS.split_whitespace().any(|it| it == name) => Base::System,
            _ if MINIMAL_SYSTEMS.iter().any(|it| image.contains(it)) => Base::System,
            _ => Base::Other,
        };

        let mut stage = Stage {
            base,
            image: (image.to_owned(), line),
            shell: vec!["/bin/sh".to_owned(), "-c".to_owned()],
            ..Stage::default()
        };
        stage.process.folder = "/".to_owned();
        stage.process.env.insert("PATH".to_owned(), PATH.to_owned());
        if base == Base::Python {
            (stage.process.env).insert("PYTHON_VERSION".to_owned(), PYTHON_VERSION.to_owned());
        }
        if base == Base::Ruby {
            let variables = [("GEM_HOME", GEM_HOME), ("LANG", "C.UTF-8")];
            (stage.process.env).extend(variables.map(|it| (it.0.to_owned(), it.1.to_owned())));
        }
        if base == Base::Go {
            stage.process.folder = "/go".to_owned();
            let path = format!("/go/bin:/usr/local/go/bin:{PATH}");
            stage.process.env.insert("PATH".to_owned(), path);
            (stage.process.env).insert("GOPATH".to_owned(), "/go".to_owned());
        }

        if image.contains("distroless/") && tag.contains("nonroot") {
            stage.process.folder = HOME_OF_DISTROLESS.to_owned();
            (stage.process.env).insert("HOME".to_owned(), HOME_OF_DISTROLESS.to_owned());
        }

        if last.contains("alpine") {
            let release = Entry::Memory(b"3\n".as_slice().into());
            (stage.files.tree.insert(ALPINE_FILE, release)).expect("this is one small file");
        }

        let of_go = ["/go/bin", "/go/src"].iter().filter(|_| base == Base::Go);
        let of_nginx = ["/docker-entrypoint.d", "/usr/share/nginx/html"]
            .iter()
            .filter(|_| base == Base::Nginx);
        let of_node = ["/home/node"].iter().filter(|_| base == Base::Node);
        let of_ruby = [GEM_HOME].iter().filter(|_| base == Base::Ruby);
        for folder in USUAL_FOLDERS
            .iter()
            .chain(of_nginx)
            .chain(of_node)
            .chain(of_go)
            .chain(of_ruby)
        {
            stage
                .files
                .tree
                .insert(folder, Entry::Folder)
                .expect("these are few folders");
        }
        if base == Base::Nginx {
            nginx::add_files_of_image(image, &mut stage.files.tree);
        }
        stage
    }

    /// Gives the stage the `sh` of Debian, if its image has that.
    pub(crate) fn with_own_shell(mut self) -> Stage {
        let image = &self.image.0;
        let is_debian = match self.base {
            Base::Python | Base::Node | Base::Go | Base::Ruby => !image.contains("alpine"),
            Base::System => image.contains("debian") || image.contains("ubuntu"),
            Base::Nginx | Base::Other => false,
        };
        if is_debian {
            let release = Entry::Memory(b"13\n".as_slice().into());
            (self.files.tree.insert(DEBIAN_FILE, release)).expect("this is one small file");
        }
        self
    }

    pub(crate) fn inherited(&self) -> Stage {
        Stage {
            has_command: false,
            ..self.clone()
        }
    }

    /// What an instruction sees. As in BuildKit, the later of `ARG` and `ENV` decides.
    pub(crate) fn variables(&self) -> BTreeMap<String, String> {
        let env = self.process.env.clone().into_iter();
        env.chain(self.args.clone()).collect()
    }

    /// The env files that no mount hides: each path in the task, with the file of this machine.
    pub(crate) fn env_files(&self, start: &Start) -> BTreeMap<String, PathBuf> {
        let mut files = BTreeMap::new();
        for (name, entry) in self.files.tree.below("/") {
            let target = path::resolve("/", name);
            if let Entry::EnvFile { file, .. } = entry
                && !start
                    .targets()
                    .any(|it| path::below(&target, &it).is_some())
            {
                files.insert(target, file.to_path_buf());
            }
        }
        files
    }

    /// The version of Python that the tag of the base image names, such as `3.11`.
    pub(crate) fn python_version(&self) -> Option<String> {
        let tag = self.image.0.split('@').next()?.rsplit_once(':')?.1;
        let tag = tag.split_once("python").map_or(tag, |(_, version)| version);
        let mut numbers = tag.split(|c: char| !c.is_ascii_digit());
        let major = numbers.next().filter(|major| matches!(*major, "2" | "3"))?;
        Some(format!(
            "{major}.{}",
            numbers.next().filter(|it| !it.is_empty())?
        ))
    }
}

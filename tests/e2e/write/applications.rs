//! The way of an application: `new`, `compose up --watch`, `deploy` and `sql`.
mod course;
mod cryptography;
mod deploy;
mod django;
mod dockerfiles;
mod frameworks;
mod full_disk;
mod go;
mod handlers;
mod migrations;
mod node;
mod node_builds;
mod node_sqlite;
mod node_tls;
mod packages;
mod postgres;
mod programs;
mod python_as_on_linux;
mod queues;
mod recipes;
mod ruby;
mod scripts;
mod sql;
mod supervisors;
mod templates;
mod unwritable;
mod watch;

use std::path::PathBuf;
use std::process::Command;

use crate::connect::routes::site::Site;
use crate::support::gems::GemSource;
use crate::support::programs::{Background, in_target, output, path_with_go};
use crate::support::{in_repository, quote};

/// A project with the name `shop`, beside a cluster.
struct Shop {
    site: Site,
    folder: PathBuf,
    /// The commands get these.
    variables: Vec<(&'static str, String)>,
}

impl Shop {
    fn copy_of(site: Site, folder: &str) -> Shop {
        let shop = Shop::empty(site);
        let source = quote(in_repository(folder).join("."));
        output(&format!("cp -R {source} {}", quote(&shop.folder)));
        shop
    }

    /// Runs a command line of the shell in the folder of the project.
    #[track_caller]
    fn shell(&self, line: &str) -> String {
        let (folder, target) = (quote(&self.folder), quote(in_target("projects/target")));
        let path = quote(path_with_go());
        let script =
            format!("set -e; cd {folder}; export CARGO_TARGET_DIR={target} PATH={path}; {line}");
        output(&format!("sh -c {}", quote(script)))
    }

    fn empty(site: Site) -> Shop {
        let folder = site.file("my projects/shop");
        std::fs::create_dir_all(&folder).unwrap();
        Shop {
            site,
            folder,
            variables: Vec::new(),
        }
    }

    /// Lets the builds take all gems from a new source. Returns `None` if the test is skipped.
    fn use_gems(&mut self) -> Option<GemSource> {
        let source = GemSource::start(&self.site.file("gems"))?;
        self.variables
            .push(("BUNDLE_MIRROR__ALL", source.url.clone()));
        Some(source)
    }

    fn from_template(site: Site, template: &str) -> Shop {
        let shop = Shop::empty(site);
        shop.ok(&format!("new {template} ."));
        shop
    }

    fn write(&self, path: &str, content: impl AsRef<[u8]>) {
        let path = self.folder.join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
    }

    #[track_caller]
    fn replace(&self, path: &str, old: &str, new: &str) {
        let text = std::fs::read_to_string(self.folder.join(path)).unwrap();
        assert!(text.contains(old), "{path} lacks {old}");
        self.write(path, text.replace(old, new));
    }

    /// Prepares a command in the folder of the project, with both outputs in one.
    fn command(&self, command: &str) -> Command {
        let minicloud = self.site.cluster.nodes[0].command(command);
        let mut shell = Command::new("sh");
        shell.args(["-c", r#"exec "$@" 2>&1"#, "sh"]);
        shell
            .arg(minicloud.get_program())
            .args(minicloud.get_args());
        shell.current_dir(&self.folder).env("PATH", path_with_go());
        shell.envs(self.variables.clone());
        // The Rust projects share their dependencies.
        shell.env("CARGO_TARGET_DIR", in_target("projects/target"));
        shell
    }

    fn start(&self, command: &str) -> Background {
        Background::start(self.command(command))
    }

    #[track_caller]
    fn ok(&self, command: &str) -> String {
        self.run(command, true)
    }

    /// Leaves out what the node writes to the log of a task about its refused connections.
    #[track_caller]
    fn ok_without_notices(&self, command: &str) -> String {
        let text = self.ok(command);
        let lines = text.split_inclusive('\n');
        lines
            .filter(|line| !line.starts_with("connection to "))
            .collect()
    }

    #[track_caller]
    fn refused(&self, command: &str) -> String {
        self.run(command, false)
    }

    #[track_caller]
    fn run(&self, command: &str, succeeds: bool) -> String {
        let output = self.command(command).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout).into_owned();
        assert_eq!(output.status.success(), succeeds, "{command}: {text}");
        text
    }

    /// Sends requests to the route of the project until the work is done. Each must succeed.
    fn under_load(&self, work: impl FnOnce() + Send) {
        let visitor = self
            .site
            .visitor(0, crate::connect::routes::site::HTTPS_PORT);
        std::thread::scope(|scope| {
            let working = scope.spawn(work);
            while !working.is_finished() {
                visitor.h2load(32, "https://shop.localhost/");
            }
            working.join().unwrap();
        });
    }
}

//! Previews of a stack, and the sign-in for them, for private routes and for the dashboard.

mod confinement;
mod data;
mod kills;
mod sign_in;

use std::path::PathBuf;
use std::process::Command;

use serde_json::Value;

use crate::connect::routes::site::{HTTPS_PORT, Site};
use crate::support::programs::{Outcome, finish};
use crate::support::{Node, guest, quote};

/// A folder with the project `shop`. `web.wasm` is the guest `test_http3`.
struct Project<'a> {
    site: &'a Site,
    folder: PathBuf,
}

impl<'a> Project<'a> {
    fn new(site: &'a Site, compose: &str) -> Project<'a> {
        let project = Project {
            site,
            folder: site.file("shop"),
        };
        project.write("compose.yml", compose);
        std::fs::copy(guest("test_http3"), project.folder.join("web.wasm")).unwrap();
        project
    }

    fn write(&self, path: &str, text: &str) {
        let path = self.folder.join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }

    fn manager(&self) -> &Node {
        &self.site.cluster.nodes[0]
    }

    fn command(&self, node: &Node, line: &str) -> Command {
        let mut command = node.command(line);
        command.current_dir(&self.folder);
        command
    }

    fn run(&self, line: &str) -> Outcome {
        finish(self.command(self.manager(), line), b"")
    }

    /// Returns both outputs.
    #[track_caller]
    fn ok(&self, line: &str) -> String {
        let outcome = self.run(line);
        assert_eq!(outcome.code, Some(0), "{line}: {outcome:?}");
        outcome.err + &outcome.out
    }

    #[track_caller]
    fn refused(&self, line: &str, reason: &str) {
        let outcome = self.run(line);
        let last = outcome.err.lines().last().unwrap_or_default();
        assert!(
            outcome.code != Some(0) && last.contains(reason),
            "{line}: {outcome:?}"
        );
    }

    /// Deploys a preview, and returns its JSON.
    #[track_caller]
    fn preview(&self, arguments: &str) -> Value {
        let outcome = self.run(&format!("deploy --format json --preview {arguments}"));
        assert_eq!(outcome.code, Some(0), "{outcome:?}");
        serde_json::from_str(&outcome.out).unwrap()
    }

    /// Returns the options with which curl keeps its cookies in a file of this name.
    fn jar(&self, name: &str) -> String {
        let jar = quote(self.site.file(name));
        format!("-b {jar} -c {jar}")
    }

    /// Opens the link of a preview, and returns the options of curl for its later requests.
    fn visit(&self, preview: &Value) -> String {
        let (jar, link) = (
            self.jar(preview["stack"].as_str().unwrap()),
            preview["link"].as_str().unwrap(),
        );
        self.site
            .visitor(0, HTTPS_PORT)
            .wait_for(&format!("-L {jar} {link}"), "200");
        jar
    }
}

/// Returns the names of all objects of the cluster that contain this text.
fn objects(node: &Node, part: &str) -> Vec<String> {
    let mut names = Vec::new();
    for listing in [
        "service ls",
        "network ls",
        "volume ls",
        "volume ls --deleted",
        "volume snapshot ls",
        "secret ls",
        "config ls",
        "images",
    ] {
        names.extend(
            node.rows(listing)
                .iter()
                .map(|row| row["name"].as_str().unwrap().to_owned()),
        );
    }
    names.extend(node.ok("preview ls -q").lines().map(str::to_owned));
    names.retain(|name| name.contains(part));
    names
}

/// Whether a file in the volumes of a node contains the text.
fn volumes_with(node: &Node, text: &str) -> usize {
    let mut grep = Command::new("grep");
    grep.args(["-rlaF", text])
        .arg(node.data_dir.join("volumes"));
    finish(grep, b"").out.lines().count()
}

//! Builds the examples in Python and JavaScript with the usual tools of these languages and runs
//! them.
//!
//! `cargo xtask test --full` installs the tools from PyPI and npm into the target folder.
use std::path::Path;

use crate::support::programs::{in_target, skip};
use crate::support::{Cluster, quote, wait_for};

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// The components contain an interpreter and have more than 10 MB. The compiler of the test profile
/// is not optimised and needs minutes for them.
#[test]
#[ignore = "takes several minutes; cargo xtask test --full runs it"]
fn services_in_python_and_javascript_answer() {
    for example in [PYTHON, JAVASCRIPT] {
        let cluster = Cluster::new();
        if example.build(&cluster) {
            example.run(&cluster);
        }
    }
}

struct Example {
    /// The name of its folder in `examples`.
    name: &'static str,
    /// The program that builds it, inside the target folder.
    tool: &'static str,
    /// The language, as the service writes it.
    language: &'static str,
}

const PYTHON: Example = Example {
    name: "python",
    tool: "componentize-py/bin/componentize-py",
    language: "Python",
};

const JAVASCRIPT: Example = Example {
    name: "javascript",
    tool: "jco/node_modules/.bin/jco",
    language: "JavaScript",
};

impl Example {
    /// Builds the image of the example. Returns `false` if the tool is not installed.
    fn build(&self, cluster: &Cluster) -> bool {
        let repository = Path::new(REPOSITORY);
        let tool = in_target(self.tool);
        if !tool.is_file() {
            skip(&format!(
                "{} is missing: cargo xtask test --full installs it",
                tool.display()
            ));
            return false;
        }

        let folder = cluster.folder().join(self.name);
        copy_folder(&repository.join("examples").join(self.name), &folder);

        let path = format!(
            "{}:{}",
            tool.parent().unwrap().display(),
            std::env::var("PATH").unwrap()
        );
        let built = cluster.nodes[0]
            .command(&format!("build -t {}:v1 {}", self.name, quote(&folder)))
            .env("PATH", path)
            .output()
            .unwrap();
        let report = String::from_utf8_lossy(&[built.stdout, built.stderr].concat()).into_owned();
        assert!(
            built.status.success() && report.contains("an HTTP service, WASI 0.2"),
            "{report}"
        );
        true
    }

    /// Runs the image as a service, and sends a request to it.
    fn run(&self, cluster: &Cluster) {
        let node = &cluster.nodes[0];
        node.ok(&format!(
            "service create --name hello -p 8000:80 {}:v1",
            self.name
        ));
        let (status, body) = wait_for("the service answers", || node.http(8000, "/there?a=b"));

        // The body may be chunked, and `Node::http` does not remove the lengths of the chunks.
        let greeting = format!("Hello from {} on hello-1: /there?a=b\n", self.language);
        assert!(
            status == 200 && body.contains(&greeting),
            "{status}: {body}"
        );
    }
}

fn copy_folder(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            copy_folder(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).unwrap();
        }
    }
}

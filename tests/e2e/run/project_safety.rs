//! Ordinary mistakes with projects, which must neither publish nor lose anything.
mod archives;
mod changes;
mod deployments;
mod exposure;
mod ownership;
mod private;
mod unused_data;

use std::path::PathBuf;

use crate::support::{Cluster, Node};

/// A node, and a folder in which the commands run.
struct Desk {
    cluster: Cluster,
    folder: PathBuf,
}

impl Desk {
    fn new() -> Desk {
        let cluster = Cluster::new();
        let folder = cluster.folder().join("shop");
        Desk { cluster, folder }
    }

    fn node(&self) -> &Node {
        &self.cluster.nodes[0]
    }

    /// Goes to another folder, and writes files there.
    fn enter(&mut self, folder: &str, files: &[(&str, &str)]) {
        self.folder = self.cluster.folder().join(folder);
        for (path, content) in files {
            self.write(path, content);
        }
    }

    fn write(&self, path: &str, content: impl AsRef<[u8]>) {
        let path = self.folder.join(path);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, content).unwrap();
    }

    /// Returns both outputs.
    #[track_caller]
    fn ok(&self, command: &str) -> String {
        self.run(command, true)
    }

    #[track_caller]
    fn refused(&self, command: &str) -> String {
        self.run(command, false)
    }

    #[track_caller]
    fn run(&self, command: &str, succeeds: bool) -> String {
        let mut process = self.node().command(command);
        let output = process.current_dir(&self.folder).output().unwrap();
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert_eq!(output.status.success(), succeeds, "{command}: {text}");
        text
    }

    /// The names of the objects of a kind, such as `volume`.
    fn names(&self, kind: &str) -> Vec<String> {
        let rows = self.node().rows(&format!("{kind} ls"));
        let mut names = Vec::from_iter(rows.iter().map(|row| row["name"].as_str().unwrap()));
        names.retain(|name| *name != "ingress");
        names.sort_unstable();
        names.into_iter().map(str::to_owned).collect()
    }
}

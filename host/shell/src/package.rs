//! What the shell knows about a JavaScript project: its scripts, and the modules that the build has made into programs.
use std::collections::BTreeMap;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Package {
    /// The folder of `package.json`.
    pub folder: String,
    /// The module that runs if a command names none.
    pub main: String,
    pub scripts: BTreeMap<String, String>,
    /// The module for each path that a command can name, such as the output of a compiler. Paths are absolute. In an
    /// image with sources, it has the programs of packages by their names instead, which can include a subcommand.
    pub modules: BTreeMap<String, String>,
    /// Why a module or such a program cannot run.
    pub problems: BTreeMap<String, String>,
    /// Whether the image has the files of a Node.js application. A command can then run any module.
    pub has_sources: bool,
}

const EXTENSIONS: [&str; 8] = ["js", "mjs", "cjs", "jsx", "ts", "mts", "cts", "tsx"];

impl Package {
    /// As in Node.js, the path can lack its extension, or name a folder.
    pub(crate) fn module(&self, path: &str) -> Option<&str> {
        let stem = match path.rsplit_once('.') {
            Some((stem, extension)) if EXTENSIONS.contains(&extension) => stem,
            _ => path,
        };
        let found = [path, stem, &format!("{path}/index")]
            .into_iter()
            .find_map(|name| self.modules.get(name));
        found
            .or((path == self.folder).then_some(&self.main))
            .map(String::as_str)
    }

    /// A command that was written for a container has the folder of that container, such as `/usr/src/app`.
    pub(crate) fn module_in_other_folder(&self, path: &str) -> Option<&str> {
        let mut ends = path.match_indices('/').map(|(start, _)| &path[start..]);
        ends.find_map(|end| self.module(&format!("{}{end}", self.folder)))
    }
}

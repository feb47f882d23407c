//! How the tasks of an image start. The build writes this into the image, and the shell of that image reads it.
use std::collections::{BTreeMap, BTreeSet};

use minicloud_keys::SKIP_VARIABLE;

use crate::{Package, System};

const ZONE_FILE: &str = "/etc/localtime";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Process {
    pub entrypoint: Vec<String>,
    pub command: Vec<String>,
    /// Empty for the root.
    pub folder: String,
    pub env: BTreeMap<String, String>,
    /// The programs that the interpreter of the image can run.
    pub programs: BTreeSet<String>,
    /// The lines of a Procfile, by their names.
    pub lines: BTreeMap<String, String>,
    /// The modes of the files that the Dockerfile has closed to other users. The node reads them from a file of their own.
    pub modes: BTreeMap<String, u32>,
    /// Set in an image with JavaScript.
    pub package: Option<Package>,
}

impl Process {
    /// Its path in the image.
    pub const FILE: &str = ".minicloud/process";

    /// The command of a task, by the rules of Docker. The name of a line of the Procfile stands for that line.
    pub fn args(&self, entrypoint: Option<&[String]>, args: &[String]) -> Vec<String> {
        let command = match (entrypoint, args) {
            (None, []) => self.command.clone(),
            (_, [name]) if let Some(line) = self.lines.get(name) => Process::shell_form(line),
            // In version 0.4, the command of a JavaScript image was only its arguments.
            (None, [first, ..])
                if first.starts_with('-')
                    && let Some(package) = &self.package =>
            {
                match package.has_sources {
                    false => [&self.command, args].concat(),
                    // The entry script of the image `node` does this.
                    true if self.entrypoint.is_empty() => [&["node".to_owned()], args].concat(),
                    true => args.to_vec(),
                }
            }
            _ => args.to_vec(),
        };
        [entrypoint.unwrap_or(&self.entrypoint), &command].concat()
    }

    /// Tells the shell and the programs which settings of other tools the user does without.
    pub fn accept(&mut self, skip: &[String]) {
        let keys = Vec::from_iter(
            skip.iter()
                .map(String::as_str)
                .filter(|it| it.contains(':')),
        );
        if !keys.is_empty() {
            self.env.insert(SKIP_VARIABLE.to_owned(), keys.join(","));
        }
    }

    pub fn shell_form(line: &str) -> Vec<String> {
        ["/bin/sh", "-c", line].map(str::to_owned).to_vec()
    }

    /// A version after the name does not matter, as in `python3.12`.
    pub fn has_program(&self, name: &str) -> bool {
        let plain = name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.');
        self.programs.contains(name) || self.programs.contains(plain)
    }

    /// Returns the problem if the task has a time zone that its language would not read.
    pub fn check_zone(
        &self,
        system: &dyn System,
        env: &BTreeMap<String, String>,
    ) -> Result<(), String> {
        let needs_name =
            self.package.is_some() || self.has_program("node") || self.has_program("ruby");
        if !needs_name
            || env.get("TZ").is_some_and(|it| !it.ends_with(ZONE_FILE))
            || !has_zone_file(system)
        {
            return Ok(());
        }
        Err(format!(
            "JavaScript and Ruby do not read the time zone from {ZONE_FILE}: set TZ to its name, or to UTC"
        ))
    }

    /// Each entry is a kind, a name and a value, and each of those ends with a zero byte.
    pub fn encode(&self) -> Vec<u8> {
        let mut entries = vec![["folder", "", &self.folder]];
        entries.extend(self.entrypoint.iter().map(|it| ["entrypoint", "", it]));
        entries.extend(self.command.iter().map(|it| ["command", "", it]));
        entries.extend(self.programs.iter().map(|it| ["program", "", it]));
        entries.extend(self.env.iter().map(|(name, it)| ["env", name, it]));
        entries.extend(self.lines.iter().map(|(name, it)| ["line", name, it]));
        if let Some(package) = &self.package {
            entries.push(["package", &package.folder, &package.main]);
            entries.extend(package.has_sources.then_some(["sources", "", ""]));
            entries.extend(
                package
                    .scripts
                    .iter()
                    .map(|(name, it)| ["script", name, it]),
            );
            entries.extend(
                package
                    .modules
                    .iter()
                    .map(|(name, it)| ["module", name, it]),
            );
            entries.extend(
                package
                    .problems
                    .iter()
                    .map(|(name, it)| ["problem", name, it]),
            );
        }

        let fields = entries.into_iter().flatten();
        String::from_iter(fields.map(|field| field.replace('\0', "") + "\0")).into_bytes()
    }

    pub fn decode(text: &str) -> Process {
        let (mut process, fields) = (Process::default(), Vec::from_iter(text.split('\0')));
        for [kind, name, value] in fields.as_chunks::<3>().0 {
            let (name, value) = ((*name).to_owned(), (*value).to_owned());
            match *kind {
                "folder" => process.folder = value,
                "entrypoint" => process.entrypoint.push(value),
                "command" => process.command.push(value),
                "program" => drop(process.programs.insert(value)),
                "env" => drop(process.env.insert(name, value)),
                "line" => drop(process.lines.insert(name, value)),
                kind => {
                    let package = process.package.get_or_insert_default();
                    match kind {
                        "package" => (package.folder, package.main) = (name, value),
                        "sources" => package.has_sources = true,
                        "script" => drop(package.scripts.insert(name, value)),
                        "module" => drop(package.modules.insert(name, value)),
                        _ => drop(package.problems.insert(name, value)),
                    }
                }
            }
        }
        process
    }
}

/// Whether /etc/localtime has another zone than UTC. The last line of such a file is its rule: see RFC 9636.
pub(crate) fn has_zone_file(system: &dyn System) -> bool {
    let zone = system.read(ZONE_FILE).unwrap_or_default();
    zone.starts_with(b"TZif") && !zone.ends_with(b"\nUTC0\n") && !zone.ends_with(b"\nGMT0\n")
}

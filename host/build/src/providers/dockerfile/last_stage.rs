//! What a last stage with programs asks of its tasks, and what they could not do.
use minicloud_shell::path;

use crate::dockerfile::{KEYS, Source, Stage};
use crate::programs::tree::Entry;
use crate::{Findings, Options};

/// The signal that a task receives when it stops.
const STOP_SIGNAL: [&str; 3] = ["SIGTERM", "TERM", "15"];

pub(super) fn findings(source: &Source, stage: &Stage, options: &Options) -> Findings {
    let (mut findings, skip) = (Findings::default(), &options.skip);
    let start = options.start.clone().unwrap_or_default();
    let at = |line: &usize| format!("{}:{line}", source.name);

    if let Some((signal, line)) = &stage.stop_signal
        && !STOP_SIGNAL.contains(&signal.to_uppercase().as_str())
    {
        let remedy = "a task receives SIGTERM, so let the program handle that";
        let obstacle = KEYS.refuse("STOPSIGNAL", &format!("STOPSIGNAL {signal}"), remedy);
        findings.refuse(&at(line), &obstacle, skip);
    }

    let user = start.user.as_ref().unwrap_or(&stage.user);
    if stage.home_of(user).is_none() && !stage.has_own_home && !start.env.contains_key("HOME") {
        findings.obstacle(format!(
            "{}: the home folder of the user '{user}' is unknown: create the user with useradd or adduser, or set the variable HOME",
            source.name
        ));
    }

    for (folder, line) in &stage.volumes {
        let is_mounted = start.targets().any(|it| path::below(folder, &it).is_some());
        let mut entries = stage.files.tree.below(folder);
        if start.is_in_stack && !is_mounted && entries.any(|(_, it)| *it != Entry::Folder) {
            let remedy = "the volume would keep these files of the image when a later build changes them; \
                          if it is for data, mount a named volume there, and otherwise remove the line";
            let obstacle = KEYS.refuse("VOLUME", &format!("VOLUME {folder}"), remedy);
            findings.refuse(&at(line), &obstacle, skip);
        }
    }

    // The caller gives them to a service as secrets.
    if options.start.is_none() {
        for (target, file) in stage.env_files(&start) {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            let remedy = format!(
                "an image must not contain this private file; let a compose file build the service, which then \
                 receives it as a secret, or list it in .dockerignore, or give the service a secret at {target}"
            );
            let obstacle = KEYS.refuse(&name, &format!("COPY {name}"), &remedy);
            findings.refuse(&source.name, &obstacle, skip);
        }
    }
    findings
}

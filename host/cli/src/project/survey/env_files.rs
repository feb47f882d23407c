//! Gives each service, as secrets, the env files that its Dockerfile copies. An image never contains them.
use std::collections::BTreeMap;

use minicloud_build::Plan;
use minicloud_compose::{Content, FileMount, Project, ProjectFile, Source};
use sha2::{Digest, Sha256};

/// `plans` are by the key of their service.
pub(super) fn add(project: &mut Project, plans: &BTreeMap<String, Plan>) {
    let mut secrets = BTreeMap::new();
    for service in &mut project.services {
        let (Source::Build(build), Some(plan)) = (&service.source, plans.get(&service.key)) else {
            continue;
        };
        let files = plan.following().map(|it| it.env_files).unwrap_or_default();

        for (target, file) in files {
            // The name is the same for each service with this file, and in each clone of the project.
            let folder = project.folder.canonicalize().unwrap_or_default();
            let inside = file.strip_prefix(folder).unwrap_or(&file);
            let hash = Sha256::digest(inside.as_os_str().as_encoded_bytes());
            let key = format!("env-{}", hex::encode(&hash[..4]));

            let name = format!("{}_{key}", project.name);
            service.secrets.push(FileMount {
                name: name.clone(),
                target,
            });
            secrets.insert(name, (key, file, build.at.clone()));
        }
    }

    for (name, (key, file, at)) in secrets {
        let labels = project
            .flavour
            .labels(&project.name, Some(("secret", &key)));
        project.secrets.push(ProjectFile {
            key,
            name,
            content: Some(Content::File(file)),
            labels,
            at,
        });
    }
}

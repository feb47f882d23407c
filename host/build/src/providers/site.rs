//! Makes the image of a static site: the server of the image `static`, the public files of a folder, and
//! compressed copies of them.
mod ambiguous;
mod compressed;
mod server;

use std::fs;
use std::path::Path;

use anyhow::{Context, bail};
use minicloud_bundled::static_server;
use minicloud_client::image::ImageDefaults;
use minicloud_node_base::data_dir;
use unicode_normalization::{UnicodeNormalization, is_nfc};

use super::{Project, Provider, Tools};
use crate::cache::Work;
use crate::dockerignore::Dockerignore;
use crate::folder::{self, Files};
use crate::git::{self, Rules};
use crate::plan::real;
use crate::private::Private;
use crate::settings::SETTINGS_FILE;
use crate::{Job, Output, Plan};
use compressed::Room;

const INDEX: &str = "index.html";
const PROJECT_FILES: &[&str] = &[
    SETTINGS_FILE,
    "node_modules",
    "package.json",
    "package-lock.json",
];
/// Site generators copy the files of these folders to their output.
const COPIED_FOLDERS: [&str; 4] = ["public", "static", "src", ""];

pub(super) struct Site;

impl Provider for Site {
    fn name(&self) -> &'static str {
        "static site"
    }

    fn usual_sign(&self) -> Option<&'static str> {
        Some(INDEX)
    }

    fn detect(&self, project: &Project) -> anyhow::Result<Option<Plan>> {
        let step = "add the public files, and compressed copies of them, to the server 'static'";
        Ok(project
            .has(INDEX)
            .then(|| Plan::new(&Site, project, INDEX, &[step])))
    }

    fn build(&self, plan: &mut Plan, _: &Tools, job: &Job) -> anyhow::Result<Output> {
        image(
            &plan.folder,
            &Work::open(&plan.folder, job)?,
            &mut plan.defaults,
            job,
        )
    }
}

/// `site` is the folder of the project, or the output of its build.
pub(super) fn image(
    site: &Path,
    work: &Work,
    defaults: &mut ImageDefaults,
    job: &Job,
) -> anyhow::Result<Output> {
    let files = public_files(&real(site)?, &Private::of(&work.project)?, job)?;
    image_of_files(files, work, defaults, job)
}

pub(super) fn image_of_files(
    mut files: Files,
    work: &Work,
    defaults: &mut ImageDefaults,
    job: &Job,
) -> anyhow::Result<Output> {
    compressed::remove_outdated(&mut files, job);
    add_composed_names(&mut files);

    let (server, cache) = (static_server(), work.folder.join("compressed"));
    let room = Room::beside(&server, &files);
    compressed::add(&mut files, room, &cache, job).with_context(|| cache.display().to_string())?;

    let immutable = defaults.env.entry("STATIC_IMMUTABLE".to_owned());
    immutable.or_insert_with(|| "1".to_owned());
    folder::append(server, &files).map(Output::Image)
}

/// `site` is a real path.
fn public_files(site: &Path, private: &Private, job: &Job) -> anyhow::Result<Files> {
    let own = Dockerignore::read(site)?;
    let inside = private.relative(site);
    let of_project = list_of_project(inside, private);

    let mut files = folder::read(site, job, |path| {
        let whole = site.join(path);
        let is_folder = whole.is_dir();
        let allows = |list: &Dockerignore, path: &Path| match is_folder {
            true => list.enters(path),
            false => !list.ignores(path),
        };
        path == Path::new("")
            || is_public(path)
                // The data directory of a node contains its keys.
                && !whole.join(data_dir::NODE).is_file()
                && allows(&own, path)
                && allows(&of_project, &inside.join(path))
    })?;

    let found = Vec::from_iter(files.keys().cloned());
    private.remove(&mut files, site, job);
    if site != private.project {
        remove_copies_of_ignored(&mut files, site, private, job);
    } else {
        remove_ignored_by_git(&mut files, private, job)?;
    }
    for name in found {
        if !files.contains_key(&name) {
            // A generator may have compressed a private file.
            files.remove(&format!("{name}.br"));
            files.remove(&format!("{name}.gz"));
        }
    }

    let index = site.join("index.html");
    if index.is_file() && !files.contains_key("index.html") {
        bail!(
            "{} would not be published: take it out of .dockerignore and .gitignore, or replace the link by a file",
            index.display()
        );
    }
    ambiguous::check(site, &own, &files)?;
    check_has_no_server(&files, site, private)?;
    Ok(files)
}

/// The rules of the project for a site in its folder `inside`.
///
/// A project often ignores the output of its build, because Docker would make it again. That line is not meant
/// for the site, and neither are general patterns. Only the lines that name a part of the output count then.
fn list_of_project(inside: &Path, private: &Private) -> Dockerignore {
    if inside == Path::new("") || inside.is_absolute() {
        return Dockerignore::default();
    }

    let (mut list, index) = (private.dockerignore.clone(), inside.join("index.html"));
    if list.ignores(&index) {
        list.retain(|rule| {
            Path::new(&rule.pattern).starts_with(inside) && rule.depth(&index).is_none()
        });
    }
    list
}

/// People keep dumps and credentials out of Git, and do not expect them on their site.
fn remove_ignored_by_git(files: &mut Files, private: &Private, job: &Job) -> anyhow::Result<()> {
    let site = &private.project;
    let mut kept = git::not_ignored(site, Rules::All)?;
    // The project around this folder ignores it, so it is the output of a build.
    if !kept.contains(INDEX) {
        kept = git::not_ignored(site, Rules::Own)?;
    }

    let is_kept = |name: &str| {
        // A file below a link to a folder has the verdict of its target.
        let real = site.join(name).canonicalize().unwrap_or_default();
        let mut asked = Path::new(name).ancestors().map(|path| site.join(path));
        kept.contains(&*private.relative(&real).to_string_lossy())
            || asked.any(|path| private.is_asked_for(&path))
    };
    let ignored = Vec::from_iter(files.extract_if(.., |name, _| !is_kept(name)));
    if let [(first, _), others @ ..] = &ignored[..] {
        let more = match others.len() {
            0 => String::new(),
            count => format!(" and {count} more"),
        };
        job.warn(&format!(
            "the site leaves out {first}{more}, which Git ignores; to publish a file or folder, add '!PATH' to .dockerignore"
        ));
    }
    Ok(())
}

/// In Docker, the generator would not have seen the original.
fn remove_copies_of_ignored(files: &mut Files, site: &Path, private: &Private, job: &Job) {
    files.retain(|name, content| {
        let is_original = |path: &Path| {
            let whole = private.project.join(path);
            private.dockerignore.ignores(path)
                && !whole.starts_with(site)
                && whole.is_file()
                && fs::read(whole).is_ok_and(|original| original == *content)
        };
        let candidates = COPIED_FOLDERS.map(|folder| Path::new(folder).join(name));
        let Some(original) = candidates.iter().find(|path| is_original(path)) else {
            return true;
        };

        let is_kept = private.is_asked_for(&site.join(name));
        if !is_kept {
            let original = original.display();
            job.warn(&format!(
                "{name} is left out, because .dockerignore lists {original}"
            ));
        }
        is_kept
    });
}

fn check_has_no_server(files: &Files, site: &Path, private: &Private) -> anyhow::Result<()> {
    for (name, content) in files {
        if server::is_server(Path::new(name), content) && !private.is_asked_for(&site.join(name)) {
            let path = site.join(name);
            let path = private.relative(&path).display();
            bail!(
                "{path} is the code of a server, and a static site would publish it instead of running it: see 'minicloud build --help' for \
                 the projects that can run; for a site, add '{path}' to .dockerignore, or '!{path}' to publish it"
            );
        }
    }
    Ok(())
}

/// macOS can store `é` as a letter and an accent, while links have it as one character. Both names work.
fn add_composed_names(files: &mut Files) {
    let decomposed = files.iter().filter(|(name, _)| !is_nfc(name));
    let copies = decomposed.map(|(name, content)| (name.nfc().collect(), content.clone()));
    for (name, content) in Files::from_iter(copies) {
        files.entry(name).or_insert(content);
    }
}

/// The files of the project around a site can have passwords.
fn is_public(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_compose = name.trim_start_matches("docker-").starts_with("compose.")
        && (name.ends_with(".yml") || name.ends_with(".yaml"));
    let is_of_project = is_compose || PROJECT_FILES.contains(&&*name);
    let is_private =
        name.ends_with(".env") || is_of_project && path.parent() == Some(Path::new(""));
    !is_private && (!name.starts_with('.') || name == ".well-known")
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn what_git_ignores_is_published_only_on_request() {
        let parent = tempfile::tempdir().unwrap();
        let site = parent.path().canonicalize().unwrap().join("dist");
        fs::create_dir_all(site.join("css")).unwrap();
        for name in ["index.html", "dump.sql", "css/a.css", "credentials.json"] {
            fs::write(site.join(name), "").unwrap();
        }
        symlink("dump.sql", site.join("link")).unwrap();
        fs::write(site.join(".gitignore"), "\u{feff}*.sql\r\ncss/\r\n").unwrap();
        let published = |outer: &str, dockerignore: &str| {
            fs::write(site.join("../.gitignore"), outer).unwrap();
            fs::write(site.join(".dockerignore"), dockerignore).unwrap();
            let files = public_files(&site, &Private::of(&site).unwrap(), &Job::silent(&[]));
            Vec::from_iter(files.unwrap().into_keys()).join(" ")
        };

        assert_eq!(published("credentials.json", ""), "index.html");
        assert_eq!(published("*.json", "!css"), "css/a.css index.html");
        assert_eq!(published("dist/*", ""), "credentials.json index.html");
    }

    #[test]
    fn only_public_files_are_published() {
        let parent = tempfile::tempdir().unwrap();
        let site = parent.path().canonicalize().unwrap().join("site");
        for path in [
            "../outside",
            ".env",
            ".git/config",
            ".well-known/security.txt",
            "compose.yml",
            "docs/compose.yml",
            "docs/.draft",
            "index.html",
            "prod.env",
            "node_modules/a.js",
            "dev/node.json",
            "keys/a.pem",
        ] {
            fs::create_dir_all(site.join(path).parent().unwrap()).unwrap();
            fs::write(site.join(path), "").unwrap();
        }
        fs::write(
            site.join(".dockerignore"),
            "\u{feff}# private\r\n./keys\r\n",
        )
        .unwrap();
        for (link, target) in [
            ("home.html", "index.html"),
            ("leaves", "../outside"),
            ("hidden", ".git/config"),
            ("dangling", "nothing"),
            ("docs/loop", ".."),
        ] {
            symlink(target, site.join(link)).unwrap();
        }

        let files = public_files(&site, &Private::of(&site).unwrap(), &Job::silent(&[])).unwrap();
        assert_eq!(
            Vec::from_iter(files.keys()),
            [
                ".well-known/security.txt",
                "docs/compose.yml",
                "home.html",
                "index.html"
            ]
        );

        fs::write(site.join(".dockerignore"), "*.html").unwrap();
        let error = public_files(&site, &Private::of(&site).unwrap(), &Job::silent(&[]))
            .unwrap_err()
            .to_string();
        assert!(error.contains("would not be published"), "{error}");
    }
}

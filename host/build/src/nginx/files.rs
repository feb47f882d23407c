//! Finds the files that nginx would read in its image: the main one, its includes, and the templates that the entry
//! script of the image fills in.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use anyhow::{Context, bail, ensure};
use minicloud_core::text::decode_lossy;
use minicloud_shell::path;
use regex::{Captures, Regex};

use super::syntax::{Directive, parse};
use crate::dockerfile::matches;
use crate::programs::tree::{Entry, Tree};

const MAIN_FILE: &str = "/etc/nginx/nginx.conf";
pub(super) const TEMPLATES: &str = "/etc/nginx/templates";
const SERVERS: &str = "/etc/nginx/conf.d";
/// The maximum number of files. One can include itself.
const NGINX_FILES_MAX: usize = 256;

static VARIABLE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?-u)\$(?:\{(\w+)\}|([A-Za-z_]\w*))").expect("the expression is valid")
});

/// The directives, in which the content of each included file has replaced its `include`.
pub(crate) struct Configuration {
    pub directives: Vec<Directive>,
    /// The paths and patterns that nginx has looked at.
    pub sources: BTreeSet<String>,
    /// The environment variables that the templates have used, with their values.
    pub variables: BTreeMap<String, String>,
    /// The files that no instruction has changed.
    unchanged: BTreeSet<String>,
}

/// Adds files with the same effect as those of the official image, so that instructions can change or remove them.
pub(crate) fn add_files_of_image(image: &str, tree: &mut Tree) {
    let port = if image.contains("unprivileged") {
        8080
    } else {
        80
    };
    for (file, text) in [
        (MAIN_FILE.to_owned(), main_file()),
        ("/etc/nginx/mime.types".to_owned(), String::new()),
        (format!("{SERVERS}/default.conf"), default_server(port)),
    ] {
        tree.insert(&file, Entry::Memory(text.as_bytes().into()))
            .expect("these are few files");
    }
}

/// Whether both trees have the same text in each file below `/etc/nginx`.
pub(crate) fn is_configured_alike(one: &Tree, other: &Tree) -> bool {
    let texts = |tree: &Tree| {
        let files = tree.below("/etc/nginx");
        Vec::from_iter(files.map(|(name, entry)| (name.to_owned(), entry.content().ok())))
    };
    texts(one) == texts(other)
}

fn main_file() -> String {
    format!(
        "events {{\n}}\nhttp {{\n    default_type application/octet-stream;\n    include {SERVERS}/*.conf;\n}}\n"
    )
}

/// The blanks are those that Dockerfiles expect when they change the file with `sed`.
fn default_server(port: u16) -> String {
    format!(
        "server {{\n    listen       {port};\n    server_name  localhost;\n    location / {{\n        root   /usr/share/nginx/html;\n        index  index.html index.htm;\n    }}\n}}\n"
    )
}

impl Configuration {
    /// `main` and `globals` are the options `-c` and `-g`. `env` is `None` if the entry script does not run.
    pub(crate) fn read(
        mut tree: Tree,
        main: Option<&str>,
        globals: &str,
        env: Option<&BTreeMap<String, String>>,
    ) -> anyhow::Result<Configuration> {
        let mut found = Configuration {
            directives: parse("the option -g", globals)?,
            sources: BTreeSet::new(),
            variables: BTreeMap::new(),
            unchanged: BTreeSet::new(),
        };
        if let Some(env) = env {
            found.fill_templates(&mut tree, env)?;
        }

        let main = path::resolve("/etc/nginx", main.unwrap_or(MAIN_FILE));
        let mut reader = Reader {
            tree: &tree,
            folder: path::parent(&main),
            found: &mut found,
            count: 0,
        };
        let directives = reader.include(&main, "the command")?;
        found.directives.extend(directives);
        Ok(found)
    }

    /// Whether the directive comes from the image, and not from the project.
    pub(crate) fn is_of_image(&self, directive: &Directive) -> bool {
        let file = directive.at.rsplit_once(':').map_or("", |(file, _)| file);
        self.unchanged.contains(file)
    }

    /// As `envsubst` there, this replaces only the variables that are set.
    fn fill_templates(
        &mut self,
        tree: &mut Tree,
        env: &BTreeMap<String, String>,
    ) -> anyhow::Result<()> {
        if let Some(name) = env.keys().find(|name| name.starts_with("NGINX_ENVSUBST_")) {
            bail!(
                "the variable {name} is not supported: keep the templates in {TEMPLATES}, and remove it"
            );
        }
        self.sources.insert(TEMPLATES.to_owned());

        let names = tree
            .below(TEMPLATES)
            .filter_map(|(name, _)| name.strip_suffix(".template"));
        for name in Vec::from_iter(names.map(str::to_owned)) {
            let text = text(tree, &format!("{TEMPLATES}/{name}.template"))?;
            let filled = VARIABLE.replace_all(&text, |found: &Captures<'_>| {
                let (whole, [name]) = found.extract();
                match env.get(name) {
                    Some(value) => {
                        self.variables.insert(name.to_owned(), value.clone());
                        value.clone()
                    }
                    None => whole.to_owned(),
                }
            });
            let file = format!("{SERVERS}/{name}");
            tree.insert(&file, Entry::Memory(filled.as_bytes().into()))
                .with_context(|| format!("cannot create {file}"))?;
        }
        Ok(())
    }
}

struct Reader<'a> {
    tree: &'a Tree,
    /// That of the main file. Relative includes start there.
    folder: &'a str,
    found: &'a mut Configuration,
    count: usize,
}

impl Reader<'_> {
    fn include(&mut self, pattern: &str, at: &str) -> anyhow::Result<Vec<Directive>> {
        let pattern = path::resolve(self.folder, pattern);
        let mut files = matches(self.tree, &pattern);
        // A pattern needs no match, and does not match hidden files.
        if pattern.contains(['*', '?', '[']) {
            files.retain(|file| {
                self.tree.get(file).is_some() && !path::file_name(file).starts_with('.')
            });
        }
        files.sort();
        self.found.sources.insert(pattern);

        let mut directives = Vec::new();
        for file in files {
            self.count += 1;
            ensure!(
                self.count <= NGINX_FILES_MAX,
                "{at}: nginx includes more than {NGINX_FILES_MAX} files: use fewer"
            );
            let text = text(self.tree, &file).with_context(|| at.to_owned())?;
            if [main_file(), default_server(80), default_server(8080)].contains(&text) {
                self.found.unchanged.insert(file.clone());
            }
            directives.extend(self.resolve(parse(&file, &text)?)?);
        }
        Ok(directives)
    }

    fn resolve(&mut self, written: Vec<Directive>) -> anyhow::Result<Vec<Directive>> {
        let mut directives = Vec::new();
        for mut directive in written {
            match (directive.name.as_str(), &directive.args[..]) {
                ("include", [pattern]) => directives.extend(self.include(pattern, &directive.at)?),
                _ => {
                    directive.block = self.resolve(directive.block)?;
                    directives.push(directive);
                }
            }
        }
        Ok(directives)
    }
}

fn text(tree: &Tree, file: &str) -> anyhow::Result<String> {
    let Some(entry) = tree.get(file) else {
        bail!("nginx needs {file}, which is not in the image: copy it there");
    };
    let bytes = entry
        .content()
        .with_context(|| format!("cannot read {file}"))?;
    Ok(decode_lossy(&bytes))
}

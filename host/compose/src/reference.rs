//! Generates the reference of compose files from the model and from the keys without effect.
//!
//! The doc comment of a field describes its key, and that of a struct introduces its section.
#[path = "../../../tests/reference/page.rs"]
mod page;
mod source;

use minicloud_keys::Verdict;

use crate::de::{self, Refused};
use crate::keys;
use crate::load::{extends, include};
use crate::model::Compose;
use crate::parse::parse;
use page::Page;
use source::{Definition, Model};

const INTRODUCTION: &str = "\
    Every key that minicloud accepts in a compose file. Any other key is an error, unless it starts with \
    `x-`. An obstacle stops the command, unless the service [skips it](../start/existing-project.md#obstacles) as \
    `compose:NAME`. [Compose files](../run/compose-files.md) explains variables and merging. A flag without a command \
    belongs to [`service create`](commands/workloads.md#minicloud-service-create), which lists its syntax and \
    default. A duration is written as `1m30s` or `500ms`, and a size as `64m` or `2g`. In a heading, `*` \
    is any name, and `[]` any item of a list.";

/// The keys that the loader removes before it reads the model, in the form of the model.
const RESOLVED_BY_LOADER: &str = "
/// The short form is the path.
pub struct Include {
    /// The compose files, which override each other.
    pub path: StringOrList,
    /// The folder of their relative paths. The default is the folder of the first file.
    pub project_directory: String,
    /// Files with values for their variables. The default is `.env` in that folder.
    pub env_file: StringOrList,
}
/// The short form is the name of a service in the same file.
pub struct Extends {
    /// The service whose keys are the defaults.
    pub service: String,
    /// The file that has this service, if it is another one.
    pub file: String,
}
pub struct Compose {
    /// Other projects whose content is added.
    pub include: Vec<Include>,
}
pub struct ServiceModel {
    /// Takes the keys of another service as defaults.
    pub extends: Extends,
}
";

/// A struct of the model, and the places in a file that have its type.
struct Section<'a> {
    name: &'a str,
    paths: Vec<String>,
}

#[test]
fn the_page_is_up_to_date() {
    let mut model = source::model();
    source::read(RESOLVED_BY_LOADER, &mut model);
    for (name, keys) in [("Include", &include::KEYS[..]), ("Extends", &extends::KEYS)] {
        let mut described = model[name].members.keys();
        assert!(
            described.len() == keys.len() && described.all(|key| keys.contains(&key.as_str())),
            "describe the keys {keys:?} in RESOLVED_BY_LOADER"
        );
    }

    let mut sections = Vec::new();
    find_sections(&model, "Compose", String::new(), &mut sections);

    let mut page = Page::new("Compose keys", "lib reference");
    page.paragraph(INTRODUCTION);
    for section in &sections {
        let definition = &model[section.name];
        page.block(&format!("## {}", section.title()));
        page.paragraph(&definition.doc);

        let mut rows = Vec::new();
        for (key, field) in &definition.members {
            let name = section.name;
            assert!(!field.doc.is_empty(), "{name}: '{key}' needs a doc comment");
            let value = value(&field.kind, &model, &sections);
            rows.push([format!("`{key}`"), value, field.doc.clone()]);
        }
        page.table(["key", "value", "meaning"], &rows);
        ignored_keys(&mut page, section.name);
    }
    page.check("compose.md");
}

/// The page comes from the text of the model, so this compares that text with what serde makes of it.
#[test]
fn the_reader_knows_the_listed_keys() {
    let model = source::model();
    let mut sections = Vec::new();
    find_sections(&model, "Compose", String::new(), &mut sections);

    for Section { name, paths } in sections {
        let is_known = |key: &str| {
            let mut yaml = format!("{{{key}: null}}");
            for step in paths[0].rsplit_terminator('.') {
                yaml = match step.strip_suffix("[]") {
                    Some(list) => format!("{{{list}: [{yaml}]}}"),
                    None => format!("{{'{step}': {yaml}}}"),
                };
            }
            let read = de::read::<Compose>(&parse("f.yml", &yaml).unwrap(), &Refused::default());
            !read.is_err_and(|error| error.to_string().contains("unknown key"))
        };

        assert!(!is_known("no_such_key"), "{name} is not at {paths:?}");
        for key in model[name].members.keys() {
            assert!(is_known(key), "{name} has no key '{key}'");
        }
    }
}

/// Adds the struct `name` and those below it, in the order of their keys.
fn find_sections<'a>(model: &'a Model, name: &'a str, path: String, found: &mut Vec<Section<'a>>) {
    match found.iter_mut().find(|section| section.name == name) {
        Some(section) => section.paths.push(path.clone()),
        None => found.push(Section {
            name,
            paths: vec![path.clone()],
        }),
    }

    for (key, field) in &model[name].members {
        let (step, inner) = match shape(&field.kind) {
            Shape::One(inner) => ("", inner),
            Shape::List(inner) => ("[]", inner),
            Shape::Map(inner) => (".*", inner),
        };
        if model.get(inner).is_some_and(|inner| !inner.is_enum) {
            let path = format!("{path}.{key}{step}");
            find_sections(model, inner, path.trim_start_matches('.').to_owned(), found);
        }
    }
}

impl Section<'_> {
    fn title(&self) -> String {
        if self.paths == [""] {
            return "Top level".to_owned();
        }
        format!("`{}`", self.paths.join("`, `"))
    }

    fn anchor(&self) -> String {
        let mut anchor = self.title().replace(' ', "-");
        anchor.retain(|c| c.is_alphanumeric() || "-_".contains(c));
        anchor
    }
}

/// How many values of a type a field holds.
enum Shape<'a> {
    One(&'a str),
    List(&'a str),
    Map(&'a str),
}

fn shape(kind: &str) -> Shape<'_> {
    let inner = kind.rsplit(['<', ' ']).next().unwrap();
    let inner = inner.trim_end_matches('>');
    if kind.contains("Vec<") {
        Shape::List(inner)
    } else if kind.contains("BTreeMap<") {
        Shape::Map(inner)
    } else if kind.contains("Named<") {
        Shape::One("StringOrList")
    } else {
        Shape::One(inner)
    }
}

/// Describes the values that a field of this type accepts.
fn value(kind: &str, model: &Model, sections: &[Section<'_>]) -> String {
    let noun = |name: &str, plural: &str| match name {
        "String" => format!("string{plural}"),
        "bool" | "External" => "boolean".to_owned(),
        "u16" | "u32" | "u64" => "integer".to_owned(),
        "Cores" | "Ratio" => "number".to_owned(),
        "Instances" => "integer, or `auto`".to_owned(),
        "Bytes" => "size".to_owned(),
        "Milliseconds" => "duration".to_owned(),
        "StringOrList" | "Words" | "Test" => "string or list".to_owned(),
        "KeyValues" | "ExtraHosts" => "mapping, or list of `NAME=VALUE`".to_owned(),
        _ => match (sections.iter().find(|s| s.name == name), model.get(name)) {
            (Some(section), _) => format!("[mapping{plural}](#{})", section.anchor()),
            (None, Some(Definition { members, .. })) => {
                let words = members.keys().map(|word| format!("`{word}`"));
                Vec::from_iter(words).join(", ")
            }
            (None, None) => panic!("describe the type {name} in {}", file!()),
        },
    };

    match shape(kind) {
        Shape::One(name) => noun(name, ""),
        Shape::List(name) => format!("list of {}", noun(name, "s")),
        Shape::Map(name) => format!("{} by name", noun(name, "s")),
    }
}

/// Adds the keys that a struct has no field for, grouped by their reason or remedy.
fn ignored_keys(page: &mut Page, name: &str) {
    let (mut harmless, mut refused) = (Vec::<[String; 2]>::new(), Vec::new());
    for key in keys::of(name) {
        let (rows, shown, text) = match keys::KEYS.verdict(key.name) {
            Verdict::Harmless(reason) => (&mut harmless, key.written, reason),
            Verdict::Refused(remedy) => (&mut refused, key.name, remedy),
            _ => panic!("{} has no verdict", key.name),
        };
        match rows.iter_mut().find(|[_, known]| known == text) {
            Some([keys, _]) => keys.push_str(&format!(", `{shown}`")),
            None => rows.push([format!("`{shown}`"), text.to_owned()]),
        }
    }

    page.table(["harmless", "reason"], &harmless);
    page.table(["obstacle", "remedy"], &refused);
}

//! Reads the types of the model from their source text, because serde does not keep doc comments.
//!
//! It relies on the layout that rustfmt gives them: one field or variant on each line.
use std::collections::BTreeMap;
use std::mem::take;

use super::page::root;

/// The structs and enums by name.
pub(super) type Model = BTreeMap<String, Definition>;

#[derive(Default)]
pub(super) struct Definition {
    pub doc: String,
    pub is_enum: bool,
    /// The fields or variants, by their name in a compose file.
    pub members: BTreeMap<String, Member>,
}

pub(super) struct Member {
    pub doc: String,
    /// The type of a field, as the source writes it.
    pub kind: String,
}

pub(super) fn model() -> Model {
    let folder = root().join("host/compose/src/model");
    let mut files = vec![folder.with_extension("rs")];
    for entry in std::fs::read_dir(folder).unwrap() {
        files.push(entry.unwrap().path());
    }

    let mut model = Model::new();
    // The types in that file read their values themselves.
    for file in files.iter().filter(|file| !file.ends_with("values.rs")) {
        read(&std::fs::read_to_string(file).unwrap(), &mut model);
    }
    model
}

/// Adds the types in `source` to the model. A type that the model has already is extended.
pub(super) fn read(source: &str, model: &mut Model) {
    let mut doc = String::new();
    let (mut rename, mut rename_all) = (None, None);
    // The type whose members follow, and its `rename_all`.
    let mut open: Option<(&str, Option<&str>)> = None;

    for line in source.lines().map(str::trim) {
        if let Some(text) = line.strip_prefix("///") {
            doc.push_str(text);
        } else if let Some(options) = line.strip_prefix("#[serde(") {
            for option in options.trim_end_matches(")]").split(", ") {
                match option.split_once(" = ") {
                    None if option == "default" => {}
                    Some(("rename", name)) => rename = Some(name.trim_matches('"')),
                    Some(("rename_all", case)) => rename_all = Some(case.trim_matches('"')),
                    _ => panic!("add the option '{option}' of serde to {}", file!()),
                }
            }
        } else if line.starts_with("#[") || line.starts_with("//") {
            // The doc comment above it belongs to the next line.
        } else if let [
            "pub",
            keyword @ ("struct" | "enum"),
            name,
            brace @ ("{" | "{}"),
        ] = line.split(' ').collect::<Vec<_>>()[..]
        {
            let definition = model.entry(name.to_owned()).or_default();
            definition.doc.push_str(&take(&mut doc));
            definition.is_enum = keyword == "enum";
            open = (brace == "{").then_some((name, rename_all.take()));
        } else if let (Some((owner, case)), Some(member)) = (open, line.strip_suffix(',')) {
            let (name, kind) = member.split_once(": ").unwrap_or((member, ""));
            let name = name.rsplit(' ').next().unwrap();
            let key = rename.take().map_or_else(|| key(name, case), str::to_owned);

            let (doc, kind) = (take(&mut doc), kind.to_owned());
            let members = &mut model.get_mut(owner).unwrap().members;
            members.insert(key, Member { doc, kind });
        } else if !line.is_empty() {
            assert!(open.is_none() || line == "}", "cannot read '{line}'");
            open = None;
            doc.clear();
        }
    }
}

/// Applies `rename_all` to the name of a member.
fn key(name: &str, case: Option<&str>) -> String {
    let separator = match case {
        None => return name.to_owned(),
        Some("lowercase") => "",
        Some("snake_case") => "_",
        Some("kebab-case") => "-",
        Some(case) => panic!("add '{case}' to {}", file!()),
    };

    let mut key = String::new();
    for c in name.chars() {
        if c.is_uppercase() && !key.is_empty() {
            key.push_str(separator);
        }
        key.push(c.to_ascii_lowercase());
    }
    key
}

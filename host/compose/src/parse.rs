//! Builds a tree from the events of the YAML parser, and resolves anchors, aliases and `<<` merges.
//!
//! Each alias copies its value, so a small file could grow without limit. The parser therefore
//! counts all values, including the copies.
use std::collections::BTreeMap;
use std::sync::Arc;

use saphyr_parser::{Event, Marker, Parser, ScalarStyle, Span, Tag};

use crate::place::{Error, Place, Result};
use crate::tree::{Entry, Kind, Map, Mark, Node, Scalar};

/// Largest number of values in one file, including the copies that aliases make.
const NODES_MAX: usize = 200_000;
/// How deep lists and mappings may be nested.
const DEPTH_MAX: usize = 64;
/// Largest number of YAML documents in one file.
const DOCUMENTS_MAX: usize = 64;
/// Largest size of one file.
const FILE_BYTES_MAX: usize = 8 << 20;

/// Parses the YAML documents of a file that are not empty. A file without any gives one null value.
pub fn documents(file: &str, text: &str) -> Result<Vec<Node>> {
    let file: Arc<str> = file.into();
    let start = Place {
        file: Arc::clone(&file),
        line: 1,
        column: 1,
    };
    if text.len() > FILE_BYTES_MAX {
        return Err(Error::at(
            &start,
            format!("the file is larger than {} MiB", FILE_BYTES_MAX >> 20),
        ));
    }

    let mut reader = Reader {
        file,
        open: Vec::new(),
        anchors: BTreeMap::new(),
        nodes: 0,
        documents: Vec::new(),
    };
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    for event in Parser::new_from_str(text) {
        let (event, span) =
            event.map_err(|error| Error::at(&reader.place(*error.marker()), error.info()))?;
        reader.take(event, span)?;
    }

    let mut documents = reader.documents;
    documents.retain(|document| !document.is_null());
    if documents.len() > DOCUMENTS_MAX {
        let message = format!("the file has more than {DOCUMENTS_MAX} YAML documents");
        return Err(Error::at(&start, message));
    }
    if documents.is_empty() {
        documents.push(Node::null(&start));
    }
    Ok(documents)
}

/// Parses the first document of a file.
#[cfg(test)]
pub fn parse(file: &str, text: &str) -> Result<Node> {
    Ok(documents(file, text)?.remove(0))
}

struct Reader {
    file: Arc<str>,
    /// Lists and mappings whose end event has not come yet, the innermost last.
    open: Vec<Open>,
    /// Complete values that have an anchor, each with the number of values in it.
    anchors: BTreeMap<usize, (Node, usize)>,
    nodes: usize,
    documents: Vec<Node>,
}

/// A list or mapping whose end event has not come yet.
struct Open {
    /// Id of its anchor, or 0 if it has none.
    anchor: usize,
    node: Node,
    /// The key whose value comes next.
    key: Option<(String, Place)>,
    /// Mappings named by `<<`. They supply the keys that this mapping does not have itself.
    merged: Vec<Node>,
    nodes_before: usize,
}

impl Reader {
    fn place(&self, marker: Marker) -> Place {
        Place {
            file: Arc::clone(&self.file),
            line: marker.line().max(1),
            column: marker.col() + 1,
        }
    }

    fn take(&mut self, event: Event<'_>, span: Span) -> Result<()> {
        let at = self.place(span.start);
        match event {
            Event::Nothing
            | Event::StreamStart
            | Event::StreamEnd
            | Event::DocumentStart(_)
            | Event::DocumentEnd => Ok(()),
            Event::Alias(id) => {
                let (node, nodes) = self.anchors.get(&id).cloned().ok_or_else(|| {
                    Error::at(&at, "an alias cannot refer to the value that contains it")
                })?;
                self.count(nodes, &at)?;
                self.put(node)
            }
            Event::Scalar(text, style, anchor, tag) => {
                self.count(1, &at)?;
                let (mark, is_text) = read_tag(tag.as_deref(), &at)?;
                let scalar = Scalar {
                    text: text.into_owned(),
                    plain: style == ScalarStyle::Plain && !is_text,
                };
                let node = Node {
                    kind: Kind::Scalar(scalar),
                    at,
                    mark,
                };
                self.keep_anchor(anchor, &node, 1);
                self.put(node)
            }
            Event::SequenceStart(anchor, tag) => {
                self.open(Kind::List(Vec::new()), anchor, tag.as_deref(), at)
            }
            Event::MappingStart(anchor, tag) => {
                self.open(Kind::Map(Map::default()), anchor, tag.as_deref(), at)
            }
            Event::SequenceEnd | Event::MappingEnd => self.close(&at),
        }
    }

    fn count(&mut self, nodes: usize, at: &Place) -> Result<()> {
        self.nodes = self.nodes.saturating_add(nodes);
        if self.nodes > NODES_MAX {
            return Err(Error::at(
                at,
                format!(
                    "the file has more than {NODES_MAX} values, including the copies that aliases make"
                ),
            ));
        }
        Ok(())
    }

    fn keep_anchor(&mut self, anchor: usize, node: &Node, nodes: usize) {
        if anchor != 0 {
            self.anchors.insert(anchor, (node.clone(), nodes));
        }
    }

    fn open(&mut self, kind: Kind, anchor: usize, tag: Option<&Tag>, at: Place) -> Result<()> {
        self.count(1, &at)?;
        if self.open.len() >= DEPTH_MAX {
            return Err(Error::at(
                &at,
                format!("values are nested more than {DEPTH_MAX} levels deep"),
            ));
        }

        let (mark, _) = read_tag(tag, &at)?;
        self.open.push(Open {
            anchor,
            node: Node { kind, at, mark },
            key: None,
            merged: Vec::new(),
            nodes_before: self.nodes,
        });
        Ok(())
    }

    fn close(&mut self, at: &Place) -> Result<()> {
        let Some(mut open) = self.open.pop() else {
            return Err(Error::at(at, "unexpected end of a list or mapping"));
        };
        if let Kind::Map(map) = &mut open.node.kind {
            for merged in open.merged {
                add_missing(map, merged);
            }
        }

        self.keep_anchor(open.anchor, &open.node, self.nodes - open.nodes_before + 1);
        self.put(open.node)
    }

    /// Adds a complete value to the list or mapping around it.
    fn put(&mut self, node: Node) -> Result<()> {
        let Some(open) = self.open.last_mut() else {
            self.documents.push(node);
            return Ok(());
        };

        match (&mut open.node.kind, open.key.take()) {
            (Kind::List(list), _) => list.push(node),
            (Kind::Map(_), None) => open.key = Some(key(&node)?),
            (Kind::Map(_), Some((key, _))) if key == "<<" => open.merged.extend(mergeable(node)?),
            (Kind::Map(map), Some((key, key_at))) => {
                if let Some(earlier) = map.entries.iter().find(|entry| entry.key == key) {
                    return Err(Error::at(
                        &key_at,
                        format!(
                            "key '{key}' is already defined at line {}: remove one of the two",
                            earlier.key_at.line
                        ),
                    ));
                }
                map.entries.push(Entry {
                    key,
                    key_at,
                    value: node,
                });
            }
            (Kind::Scalar(_), _) => {
                return Err(Error::at(&node.at, "unexpected value inside a scalar"));
            }
        }
        Ok(())
    }
}

fn key(node: &Node) -> Result<(String, Place)> {
    match &node.kind {
        Kind::Scalar(scalar) => Ok((scalar.text.clone(), node.at.clone())),
        _ => Err(Error::at(
            &node.at,
            format!("expected a string as key, found {}", node.describe()),
        )),
    }
}

/// The mappings that the value of `<<` names.
fn mergeable(node: Node) -> Result<Vec<Node>> {
    let not_a_mapping = |node: &Node| {
        Error::at(
            &node.at,
            format!("expected a mapping after '<<', found {}", node.describe()),
        )
    };

    match node.kind {
        Kind::Map(_) => Ok(vec![node]),
        Kind::List(list) => match list.iter().find(|node| node.as_map().is_none()) {
            Some(wrong) => Err(not_a_mapping(wrong)),
            None => Ok(list),
        },
        Kind::Scalar(_) if node.is_null() => Ok(Vec::new()),
        Kind::Scalar(_) => Err(not_a_mapping(&node)),
    }
}

/// Adds the entries of `from` whose keys `map` does not have yet.
fn add_missing(map: &mut Map, from: Node) {
    let Kind::Map(from) = from.kind else { return };
    for entry in from.entries {
        if map.get(&entry.key).is_none() {
            map.entries.push(entry);
        }
    }
}

/// Returns the mark that a tag sets, and whether the tag makes the value a string.
fn read_tag(tag: Option<&Tag>, at: &Place) -> Result<(Mark, bool)> {
    let Some(tag) = tag else {
        return Ok((Mark::None, false));
    };
    match (tag.is_yaml_core_schema(), tag.suffix.as_str()) {
        (true, "str") => Ok((Mark::None, true)),
        (true, _) => Ok((Mark::None, false)),
        (false, "reset") => Ok((Mark::Reset, false)),
        (false, "override") => Ok((Mark::Override, false)),
        (false, "") => Ok((Mark::None, true)),
        (false, _) => Err(Error::at(
            at,
            format!("unknown tag '{tag}': use !reset or !override"),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::emit::yaml;

    fn read(text: &str) -> String {
        yaml(&parse("f.yml", text).unwrap())
    }

    fn error(text: &str) -> String {
        parse("f.yml", text).unwrap_err().to_string()
    }

    #[test]
    fn anchors_aliases_and_merges() {
        let text = "a: &a {p: 1, q: 2}\nb: &b\n  q: 3\n  r: 4\nc:\n  <<: [*a, *b]\n  p: 9\nd: *a\n";
        let expected = "a:\n  p: 1\n  q: 2\nb:\n  q: 3\n  r: 4\nc:\n  p: 9\n  q: 2\n  r: 4\nd:\n  p: 1\n  q: 2\n";
        assert_eq!(read(text), expected);
    }

    #[test]
    fn errors_name_their_position() {
        assert_eq!(
            error("a: 1\nb: 2\na: 3\n"),
            "f.yml:3:1: key 'a' is already defined at line 1: remove one of the two"
        );
        assert!(
            error("a: [1, 2\nb: 3\n").starts_with("f.yml:"),
            "{}",
            error("a: [1, 2\nb: 3\n")
        );
        assert!(error("a: *nowhere\n").starts_with("f.yml:1:"));
        assert_eq!(
            error("a: !other x\n"),
            "f.yml:1:4: unknown tag '!other': use !reset or !override"
        );
        assert_eq!(
            error(&"---\na: 1\n".repeat(65)),
            "f.yml:1:1: the file has more than 64 YAML documents"
        );
        assert_eq!(
            error("a:\n  <<: 3\n"),
            "f.yml:2:7: expected a mapping after '<<', found '3'"
        );
    }

    #[test]
    fn size_and_depth_are_limited() {
        let mut text = String::from("a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n");
        for level in 1..8 {
            let aliases = vec![format!("*a{}", level - 1); 10].join(", ");
            text.push_str(&format!("a{level}: &a{level} [{aliases}]\n"));
        }

        assert!(error(&text).contains("more than 200000 values"));
        assert!(error(&"- ".repeat(70)).contains("more than 64 levels deep"));
        assert!(parse("f.yml", &"[".repeat(5_000)).is_err());
    }
}

//! Builds a tree from the events of the YAML parser, and resolves anchors, aliases and `<<` merges.
//!
//! Each alias copies its value, so a small file could grow without limit. The parser therefore
//! charges the budget for all values, including the copies.
mod input;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use granit_parser::{ErrorKind, Event, Marker, Options, Parser, ScanError, Span, Tag};

use crate::limits::{Budget, DEPTH_MAX, DOCUMENTS_MAX, Size};
use crate::place::{Error, Place, Result};
use crate::tree::{Entry, Kind, Map, Mark, Node, Scalar};
use input::Lenient;

/// The prefix for which `!!` stands.
const CORE_TAGS: &str = "tag:yaml.org,2002:";

/// Parses the YAML documents of a file that are not empty. A file without any gives one null value.
pub(crate) fn documents(file: &str, text: &str, budget: &Budget) -> Result<Vec<Node>> {
    let file: Arc<str> = file.into();
    let start = Place {
        file: Arc::clone(&file),
        line: 1,
        column: 1,
    };

    let mut reader = Reader {
        file,
        budget,
        open: Vec::new(),
        anchors: BTreeMap::new(),
        anchor_ids: HashMap::new(),
        documents: Vec::new(),
    };

    // In Docker Compose, an alias can refer to an anchor of an earlier document.
    let mut options = Options::default();
    options.emit_anchor_events = true;
    options.emit_unresolved_aliases = true;

    for event in Parser::with_options(Lenient::new(text), options) {
        let (event, span) = event.map_err(|error| reader.syntax_error(&error))?;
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
pub(crate) fn parse(file: &str, text: &str) -> Result<Node> {
    Ok(documents(file, text, &Budget::default())?.remove(0))
}

struct Reader<'a> {
    file: Arc<str>,
    budget: &'a Budget,
    /// Lists and mappings whose end event has not come yet, the innermost last.
    open: Vec<Open>,
    /// Complete values that have an anchor, by the id of the anchor.
    anchors: BTreeMap<usize, Anchored>,
    /// The latest anchor with each name.
    anchor_ids: HashMap<String, usize>,
    documents: Vec<Node>,
}

struct Anchored {
    node: Node,
    /// Levels of lists and mappings in the value.
    depth: usize,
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
    /// The line of each key so far.
    lines: HashMap<String, usize>,
}

impl Reader<'_> {
    fn place(&self, marker: Marker) -> Place {
        Place {
            file: Arc::clone(&self.file),
            line: marker.line().max(1),
            column: marker.col() + 1,
        }
    }

    fn syntax_error(&self, error: &ScanError) -> Error {
        let at = self.place(*error.marker());
        match error.kind() {
            // The parser looks ahead, so it can reach its own, higher limit first.
            ErrorKind::RecursionLimitExceeded => too_deep(&at),
            _ => Error::at(&at, error.info()),
        }
    }

    fn take(&mut self, event: Event<'_>, span: Span) -> Result<()> {
        let at = self.place(span.tag_start.unwrap_or(span.start));
        match event {
            Event::Anchor {
                anchor_id, name, ..
            } => {
                self.anchor_ids.insert(name.into_owned(), anchor_id);
                Ok(())
            }
            Event::Alias { anchor_id, .. } => self.alias(anchor_id, &at),
            Event::UnresolvedAlias { name, .. } => match self.anchor_ids.get(name.as_ref()) {
                Some(id) => self.alias(*id, &at),
                None => Err(Error::at(
                    &at,
                    format!(
                        "unknown alias '*{name}': define '&{name}' before it, or put the value in quotes"
                    ),
                )),
            },
            Event::Scalar {
                value,
                style,
                anchor_id,
                tag,
                ..
            } => {
                let (mark, is_text) = read_tag(tag.as_deref());
                let scalar = Scalar {
                    text: if style.is_omitted() {
                        String::new()
                    } else {
                        value.into_owned()
                    },
                    plain: style.is_plain() && !is_text,
                };
                let node = Node {
                    kind: Kind::Scalar(scalar),
                    at,
                    mark,
                };
                self.budget.charge_at(Size::of(&node), &node.at)?;
                self.keep_anchor(anchor_id, &node)?;
                self.put(node)
            }
            Event::SequenceStart { anchor_id, tag, .. } => {
                self.open(Kind::List(Vec::new()), anchor_id, tag.as_deref(), at)
            }
            Event::MappingStart { anchor_id, tag, .. } => {
                self.open(Kind::Map(Map::default()), anchor_id, tag.as_deref(), at)
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => self.close(&at),
            _ => Ok(()),
        }
    }

    fn alias(&mut self, id: usize, at: &Place) -> Result<()> {
        let Some(Anchored { node, depth }) = self.anchors.get(&id) else {
            return Err(Error::at(
                at,
                "an alias cannot refer to the value that contains it",
            ));
        };
        self.check_depth(*depth, at)?;
        self.budget.charge_at(Size::of(node), at)?;
        self.put(node.clone())
    }

    fn keep_anchor(&mut self, anchor: usize, node: &Node) -> Result<()> {
        if anchor != 0 {
            self.budget.charge_at(Size::of(node), &node.at)?;
            let anchored = Anchored {
                node: node.clone(),
                depth: depth(node),
            };
            self.anchors.insert(anchor, anchored);
        }
        Ok(())
    }

    /// Checks that a value with this many levels fits into the open ones.
    fn check_depth(&self, levels: usize, at: &Place) -> Result<()> {
        if self.open.len() + levels > DEPTH_MAX {
            return Err(too_deep(at));
        }
        Ok(())
    }

    fn open(&mut self, kind: Kind, anchor: usize, tag: Option<&Tag>, at: Place) -> Result<()> {
        self.budget.charge_at(Size::value(at.file.len()), &at)?;
        self.check_depth(1, &at)?;

        let (mark, _) = read_tag(tag);
        self.open.push(Open {
            anchor,
            node: Node { kind, at, mark },
            key: None,
            merged: Vec::new(),
            lines: HashMap::new(),
        });
        Ok(())
    }

    fn close(&mut self, at: &Place) -> Result<()> {
        let Some(mut open) = self.open.pop() else {
            return Err(Error::at(at, "unexpected end of a list or mapping"));
        };
        if let Kind::Map(map) = &mut open.node.kind {
            for merged in open.merged {
                add_missing(map, &mut open.lines, merged);
            }
            map.entries.shrink_to_fit();
        }

        self.keep_anchor(open.anchor, &open.node)?;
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
                if let Some(line) = open.lines.insert(key.clone(), key_at.line) {
                    return Err(Error::at(
                        &key_at,
                        format!(
                            "key '{key}' is already defined at line {line}: remove one of the two"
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

fn too_deep(at: &Place) -> Error {
    Error::at(
        at,
        format!("values are nested more than {DEPTH_MAX} levels deep"),
    )
}

fn depth(node: &Node) -> usize {
    let inner = match &node.kind {
        Kind::Scalar(_) => return 0,
        Kind::List(list) => list.iter().map(depth).max(),
        Kind::Map(map) => map.entries.iter().map(|entry| depth(&entry.value)).max(),
    };
    1 + inner.unwrap_or(0)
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

/// Adds the entries of `from` whose keys `map` does not have yet. `lines` has its keys.
fn add_missing(map: &mut Map, lines: &mut HashMap<String, usize>, from: Node) {
    let Kind::Map(from) = from.kind else { return };
    for entry in from.entries {
        if lines.insert(entry.key.clone(), entry.key_at.line).is_none() {
            map.entries.push(entry);
        }
    }
}

/// Returns the mark that a tag sets, and whether the tag makes the value a string.
fn read_tag(tag: Option<&Tag>) -> (Mark, bool) {
    let Some(tag) = tag else {
        return (Mark::None, false);
    };
    match (tag.handle() == CORE_TAGS, tag.suffix()) {
        (true, suffix) => (Mark::None, suffix == "str"),
        (false, "reset") => (Mark::Reset, false),
        (false, "override") => (Mark::Override, false),
        // Docker Compose ignores the tags of other tools.
        (false, _) => (Mark::None, true),
    }
}

#[cfg(test)]
mod tests;

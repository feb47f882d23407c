//! Adds checks of the epoch to a component, so that its guest cannot keep a thread.
//!
//! wasmtime checks the epoch at the start of each function and loop, but not after a call. A guest
//! could recurse deeply, and run a long sequence of instructions in each frame on its way back.
//! An empty loop after such a call is a check. Most components need none, and stay unchanged.
mod calls;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Range;

use wasmparser::{Parser, Payload, TypeRef};

/// The instructions `loop` and `end`.
const EMPTY_LOOP: [u8; 3] = [0x03, 0x40, 0x0b];
/// In LEB128, each byte of a number has this bit, except the last one.
const CONTINUES: u8 = 0x80;

/// Replaces bytes of the component. Its key in [`Edits`] is their offset.
struct Edit {
    removed_bytes: usize,
    added: Vec<u8>,
}

type Edits = BTreeMap<usize, Edit>;

/// Returns the component with the checks. An invalid component is returned unchanged, so that
/// wasmtime reports its error.
pub(super) fn add(component: &[u8]) -> Cow<'_, [u8]> {
    let edits = plan(component).unwrap_or_default();
    if edits.is_empty() {
        return Cow::Borrowed(component);
    }

    let mut edited = Vec::with_capacity(component.len());
    let mut copied = 0;
    for (offset, edit) in edits {
        edited.extend(&component[copied..offset]);
        edited.extend(edit.added);
        copied = offset + edit.removed_bytes;
    }
    edited.extend(&component[copied..]);
    Cow::Owned(edited)
}

fn plan(component: &[u8]) -> wasmparser::Result<Edits> {
    let mut edits = Edits::new();
    // The parts that follow their own size. Each comes before the parts that it contains.
    let mut parts = Vec::new();
    let mut imported_functions = 0;

    for payload in Parser::new(0).parse_all(component) {
        match payload? {
            Payload::Version { .. } => imported_functions = 0,
            Payload::ImportSection(imports) => {
                for import in imports.into_imports() {
                    if let TypeRef::Func(_) | TypeRef::FuncExact(_) = import?.ty {
                        imported_functions += 1;
                    }
                }
            }
            Payload::ComponentSection {
                unchecked_range: range,
                ..
            }
            | Payload::ModuleSection {
                unchecked_range: range,
                ..
            }
            | Payload::CodeSectionStart { range, .. } => parts.push(range),
            Payload::CodeSectionEntry(body) => {
                for offset in calls::unchecked_returns(&body, imported_functions)? {
                    let added = EMPTY_LOOP.to_vec();
                    edits.insert(
                        offset,
                        Edit {
                            removed_bytes: 0,
                            added,
                        },
                    );
                }
                parts.push(body.range());
            }
            _ => {}
        }
    }

    for part in parts.into_iter().rev() {
        correct_size(component, part, &mut edits);
    }
    Ok(edits)
}

/// Replaces the size in front of a part, if edits make the part grow.
fn correct_size(component: &[u8], part: Range<usize>, edits: &mut Edits) {
    let mut size = part.len();
    for edit in edits.range(part.clone()).map(|(_, edit)| edit) {
        size = size + edit.added.len() - edit.removed_bytes;
    }
    if size == part.len() {
        return;
    }

    // The byte before a size is the id of a section, the end of a number, or the instruction `end`.
    let mut start = part.start - 1;
    while component[start - 1] & CONTINUES != 0 {
        start -= 1;
    }

    // The new size has the maximum of five bytes, so that no edit shortens the component.
    let mut added = [0, 7, 14, 21, 28].map(|shift| (size >> shift) as u8 | CONTINUES);
    added[4] &= !CONTINUES;
    let edit = Edit {
        removed_bytes: part.start - start,
        added: added.to_vec(),
    };
    edits.insert(start, edit);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::UNCHECKED_INSTRUCTIONS_MAX;

    /// Returns the number of checks that a function gets. `HALF` stands for a bit more than half of
    /// the instructions that can run without a check.
    fn checks(body: &str) -> usize {
        let half = "nop ".repeat(UNCHECKED_INSTRUCTIONS_MAX as usize / 2 + 1);
        let body = body.replace("HALF", &half);
        let module =
            format!(r#"(core module (import "a" "b" (func $host)) (func) (func $f {body}))"#);
        let component =
            wat::parse_str(format!("(component {module} (component {module}))")).unwrap();

        let edited = add(&component);
        wasmparser::validate(&edited).unwrap();
        assert_eq!(add(&edited), edited, "a check is still missing");

        let loops = |bytes: &[u8]| bytes.windows(3).filter(|op| *op == EMPTY_LOOP).count();
        (loops(&edited) - loops(&component)) / 2
    }

    #[test]
    fn a_long_sequence_after_a_call_gets_a_check() {
        assert_eq!(checks("call $f HALF HALF"), 1);
        assert_eq!(checks("call $f HALF HALF call $f HALF HALF"), 2);
        assert_eq!(checks("HALF HALF call $f HALF"), 0);
    }

    #[test]
    fn loops_and_functions_of_the_module_are_checks_already() {
        assert_eq!(checks("call $f HALF (loop HALF)"), 0);
        assert_eq!(checks("call $f HALF call $f HALF"), 0);
        assert_eq!(checks("call $f HALF call $host HALF"), 1);
    }

    #[test]
    fn a_long_sequence_after_a_catch_gets_a_check() {
        let caught = "(try_table (catch_all 0) call $f) return";
        assert_eq!(checks(&format!("(block {caught}) HALF HALF")), 1);
        assert_eq!(checks(&format!("(block {caught}) HALF")), 0);
        assert_eq!(checks(&format!("(block (loop {caught})) HALF HALF")), 0);
    }

    #[test]
    fn the_longest_path_counts() {
        let condition = "(i32.const 0)";
        for (body, count) in [
            ("call $f HALF (block (br 0) (loop)) HALF".to_owned(), 1),
            (
                format!("call $f HALF (block (br_if 0 {condition}) (loop)) HALF"),
                1,
            ),
            (
                format!("call $f (block (block (br_table 0 1 0 {condition})) return) HALF HALF"),
                1,
            ),
            (
                format!("call $f HALF (if {condition} (then (loop))) HALF"),
                1,
            ),
            (
                format!("call $f HALF (if {condition} (then (loop)) (else (loop))) HALF"),
                0,
            ),
            (
                format!("call $f (if {condition} (then HALF) (else HALF))"),
                0,
            ),
            ("(loop call $f HALF (br 0)) HALF".to_owned(), 0),
        ] {
            assert_eq!(checks(&body), count, "{body}");
        }
    }
}

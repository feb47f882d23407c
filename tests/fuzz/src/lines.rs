//! Turns an input into frames. Mutations of text find more than mutations of MessagePack, because
//! text contains no lengths that must fit.
use minicloud_node_transport::frame;
use serde_json::Value;

/// Encodes each line of JSON as a frame. Other lines stay as they are.
pub(crate) fn to_frames(lines: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for line in lines.split(|byte| *byte == b'\n') {
        match serde_json::from_slice::<Value>(line) {
            Ok(value) => bytes.extend(frame::to_bytes(&value).unwrap()),
            Err(_) => bytes.extend(line),
        }
    }
    bytes
}

/// Replaces each `placeholder`. An input uses placeholders for values that differ in each run.
pub(crate) fn replace(input: &[u8], placeholder: &str, value: &str) -> Vec<u8> {
    let mut output = Vec::new();
    let mut rest = input;
    while let Some((first, others)) = rest.split_first() {
        if let Some(after) = rest.strip_prefix(placeholder.as_bytes()) {
            output.extend(value.as_bytes());
            rest = after;
        } else {
            output.push(*first);
            rest = others;
        }
    }
    output
}

//! Parses a join token that was pasted, or that a shell has read from a file.
use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt;

use clap::builder::{OsStringValueParser, TypedValueParser};

/// The byte order marks of UTF-8 and UTF-16.
const MARKS: [&[u8]; 3] = [b"\xef\xbb\xbf", b"\xff\xfe", b"\xfe\xff"];

/// Removes a byte order mark and line breaks. The node checks the rest.
pub(crate) fn token() -> impl TypedValueParser<Value = String> {
    OsStringValueParser::new().map(clean)
}

/// `$(cat FILE)` drops zero bytes, so a token in UTF-16 arrives as its mark followed by ASCII.
fn clean(argument: OsString) -> String {
    let bytes = argument.as_bytes();
    let unmarked = MARKS.iter().find_map(|mark| bytes.strip_prefix(*mark));
    String::from_utf8_lossy(unmarked.unwrap_or(bytes))
        .trim()
        .to_owned()
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStringExt;

    use super::*;
    use minicloud_node_base::text_file::as_editors_save;

    #[test]
    fn a_token_can_come_from_a_file_of_any_editor() {
        for mut file in as_editors_save("MCTKN-1-ab-cd\n") {
            file.retain(|byte| *byte != 0);
            assert_eq!(clean(OsString::from_vec(file)), "MCTKN-1-ab-cd");
        }
    }
}

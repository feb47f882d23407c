//! A source of gems on loopback, with those of Debian.
use std::path::Path;
use std::process::Command;

use super::programs::{Background, installed, run, skip};

/// `host/xtask/src/setup/debian.rs` lists their packages.
const GEMS: [&str; 3] = ["sinatra", "redis", "nokogiri"];

pub(crate) struct GemSource {
    pub url: String,
    _server: Background,
}

impl GemSource {
    /// Writes the source to a new folder. Returns `None` if the test is skipped.
    pub(crate) fn start(folder: &Path) -> Option<GemSource> {
        if !installed(&["ruby", "python3"]) {
            return None;
        }
        let script = concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../tests/e2e/frameworks/ruby/source.rb"
        );
        let written = run("ruby", &[&[script, folder.to_str()?][..], &GEMS].concat());
        if written.err.contains("MissingSpecError") {
            skip("Debian's gems are not installed: cargo xtask test installs them");
            return None;
        }
        assert_eq!(written.err, "");

        let mut command = Command::new("sh");
        let serve = "exec python3 -um http.server --bind 127.0.0.1 0 2>/dev/null";
        command.args(["-c", serve]).current_dir(folder);
        let server = Background::start(command);
        let line = server.line_with("http://");
        Some(GemSource {
            url: line.split(['(', ')']).nth(1).unwrap().to_owned(),
            _server: server,
        })
    }
}

//! `wasi:logging/logging`: each message becomes a line of standard error, such as `WARN db: no answer`.
//!
//! The limits of `logs` and `console` apply.
use wasmtime::component::{ComponentType, Lift, Linker};

use crate::guest::store::GuestState;
use crate::limits::LOG_WRITE_BYTES_MAX;

const INTERFACES: &[&str] = &["wasi:logging/logging@0.1.0-draft", "wasi:logging/logging"];

#[derive(Clone, Copy, ComponentType, Lift)]
#[component(enum)]
#[repr(u8)]
#[expect(dead_code, reason = "wasmtime creates the values from numbers")]
enum Level {
    #[component(name = "trace")]
    Trace,
    #[component(name = "debug")]
    Debug,
    #[component(name = "info")]
    Info,
    #[component(name = "warn")]
    Warn,
    #[component(name = "error")]
    Error,
    #[component(name = "critical")]
    Critical,
}

pub(crate) fn add_to_linker(linker: &mut Linker<GuestState>) -> wasmtime::Result<()> {
    for interface in INTERFACES {
        linker.instance(interface)?.func_wrap_async(
            "log",
            |store, (level, context, message): (Level, String, String)| {
                let line = line(level, &context, &message);
                let task = store.data().task().clone();
                Box::new(async move { Ok(task.write_stderr(line.as_bytes()).await?) })
            },
        )?;
    }
    Ok(())
}

/// Formats a message, and truncates it to the size of one write.
fn line(level: Level, context: &str, message: &str) -> String {
    let level = match level {
        Level::Trace => "TRACE",
        Level::Debug => "DEBUG",
        Level::Info => "INFO",
        Level::Warn => "WARN",
        Level::Error => "ERROR",
        Level::Critical => "CRITICAL",
    };
    let separator = if context.is_empty() { "" } else { ": " };

    let mut line = String::new();
    for part in [level, " ", context, separator, message] {
        let room = LOG_WRITE_BYTES_MAX - 1 - line.len();
        line.push_str(&part[..part.floor_char_boundary(room)]);
    }
    if !line.ends_with('\n') {
        line.push('\n');
    }
    line
}

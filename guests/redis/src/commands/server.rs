//! Commands for the whole server.

use crate::command::{Outcome, ServerCall};
use crate::commands::keys::check_flush_mode;
use crate::config::SettingError;
use crate::engine::AofRequest;
use crate::error::{CommandError, SYNTAX};
use crate::reply::Reply;

const NO_VOLUME: CommandError =
    CommandError::fixed("ERR cannot save without an append-only file: mount a volume at /data");

/// `CONFIG GET pattern [pattern ...] | SET name value [name value ...] | RESETSTAT`
pub fn config(call: &mut ServerCall) -> Outcome {
    if call.is(1, "get") {
        call.expect_words(3..=usize::MAX, "config|get")?;
        let settings = call.engine.config.matching(&call.args[2..]).into_iter();
        let pairs = settings.map(|(name, value)| (Reply::bulk(name), Reply::bulk(value)));
        return Ok(Reply::Map(pairs.collect()));
    }

    if call.is(1, "set") {
        call.expect_words(4..=usize::MAX, "config|set")?;
        return config_set(call);
    }

    if call.is(1, "resetstat") {
        call.expect_words(2..=2, "config|resetstat")?;
        let stats = &mut call.engine.stats;
        stats.connections = 0;
        stats.commands = 0;
        stats.expired_keys = 0;
        stats.evicted_keys = 0;
        stats.rejected_connections = 0;
        return Ok(Reply::Ok);
    }
    Err(CommandError::unknown_subcommand("config", call.arg(1)))
}

/// Changes all settings or none.
fn config_set(call: &mut ServerCall) -> Outcome {
    let (pairs, []) = call.args[2..].as_chunks::<2>() else {
        return Err(SYNTAX);
    };

    let mut config = call.engine.config.clone();
    for [name, value] in pairs {
        let name = String::from_utf8_lossy(name).to_lowercase();
        let text = match config.change(&name, value) {
            Ok(()) => continue,
            Err(SettingError::Unknown) => {
                format!("ERR Unknown option or number of arguments for CONFIG SET - '{name}'")
            }
            Err(SettingError::Invalid(reason)) => {
                format!("ERR CONFIG SET failed (possibly related to argument '{name}') - {reason}")
            }
        };
        return Err(CommandError::new(text));
    }
    call.engine.config = config;

    // With `appendfsync always`, replies wait for a sync from now on, so one is requested.
    if call.engine.journal.is_enabled() {
        request(call, AofRequest::Sync)?;
    }
    Ok(Reply::Ok)
}

/// `FLUSHALL [ASYNC|SYNC]`
pub fn flushall(call: &mut ServerCall) -> Outcome {
    check_flush_mode(&call.args[1..])?;
    let database = call.session().database;
    for keys in &mut call.engine.databases {
        keys.clear();
    }
    call.engine.journal.record(database, call.args);
    Ok(Reply::Ok)
}

/// `SAVE`. The reply is sent after all earlier writes are synced to disk.
pub fn save(call: &mut ServerCall) -> Outcome {
    call.engine.check_writable()?;
    request(call, AofRequest::Sync)?;
    call.engine.await_journal(call.client);
    call.session().reply_after_sync = true;
    Ok(Reply::Ok)
}

/// `BGSAVE [SCHEDULE]`
pub fn bgsave(call: &mut ServerCall) -> Outcome {
    if call.args.len() > 2 || call.args.len() == 2 && !call.is(1, "schedule") {
        return Err(SYNTAX);
    }

    request(call, AofRequest::Sync)?;
    Ok(Reply::Simple("Background saving started"))
}

/// `BGREWRITEAOF`
pub fn bgrewriteaof(call: &mut ServerCall) -> Outcome {
    if call.engine.stats.rewriting {
        return Err(CommandError::fixed(
            "ERR Background append only file rewriting already in progress",
        ));
    }

    request(call, AofRequest::Rewrite)?;
    Ok(Reply::Simple(
        "Background append only file rewriting started",
    ))
}

/// Adds a request to the task that writes the append-only file, if there is one.
fn request(call: &mut ServerCall, request: AofRequest) -> Result<(), CommandError> {
    if !call.engine.journal.is_enabled() {
        return Err(NO_VOLUME);
    }

    if !call.engine.aof_requests.contains(&request) {
        call.engine.aof_requests.push(request);
    }
    Ok(())
}

/// `LASTSAVE` returns Unix seconds.
pub fn lastsave(call: &mut ServerCall) -> Outcome {
    let seconds = call.engine.stats.saved_at_ms / 1000;
    Ok(Reply::Integer(seconds.cast_signed()))
}

/// `TIME` returns Unix seconds and the microseconds in the current second.
pub fn time(call: &mut ServerCall) -> Outcome {
    let seconds = call.now_ms / 1000;
    let microseconds = call.now_ms % 1000 * 1000;
    Ok(Reply::bulks([
        seconds.to_string(),
        microseconds.to_string(),
    ]))
}

//! The `CLIENT` command.

use crate::command::{Outcome, ServerCall};
use crate::error::{CommandError, NOT_AN_INTEGER, SYNTAX};
use crate::number::parse_integer;
use crate::reply::{Protocol, Reply};
use crate::session::{ClientId, End, Session};

/// Checks the name of a client. Names appear in `CLIENT LIST`, whose fields are separated by
/// spaces.
pub fn checked_name(name: &[u8]) -> Result<Vec<u8>, CommandError> {
    if name.iter().all(u8::is_ascii_graphic) {
        Ok(name.to_vec())
    } else {
        Err(CommandError::fixed(
            "ERR Client names cannot contain spaces, newlines or special characters.",
        ))
    }
}

/// `CLIENT ID | GETNAME | SETNAME | SETINFO | LIST | INFO | KILL | UNBLOCK | NO-EVICT | NO-TOUCH`
pub fn client(call: &mut ServerCall) -> Outcome {
    match call.arg(1).to_ascii_lowercase().as_slice() {
        b"id" => {
            call.expect_words(2..=2, "client|id")?;
            Ok(Reply::Integer(call.client.0.cast_signed()))
        }
        b"getname" => {
            call.expect_words(2..=2, "client|getname")?;
            let name = &call.session().name;
            Ok(if name.is_empty() {
                Reply::Null
            } else {
                Reply::bulk(name)
            })
        }
        b"setname" => {
            call.expect_words(3..=3, "client|setname")?;
            call.session().name = checked_name(call.arg(2))?;
            Ok(Reply::Ok)
        }
        b"setinfo" => set_info(call),
        b"info" => {
            call.expect_words(2..=2, "client|info")?;
            let now_ms = call.now_ms;
            Ok(Reply::Verbatim(describe(call.session(), now_ms)))
        }
        b"list" => list(call),
        b"kill" => kill(call),
        b"unblock" => unblock(call),
        b"no-evict" | b"no-touch" => {
            call.expect_words(3..=3, "client|no-evict")?;
            if call.is(2, "on") || call.is(2, "off") {
                Ok(Reply::Ok)
            } else {
                Err(SYNTAX)
            }
        }
        _ => Err(CommandError::unknown_subcommand("client", call.arg(1))),
    }
}

fn set_info(call: &mut ServerCall) -> Outcome {
    call.expect_words(4..=4, "client|setinfo")?;
    let attribute = call.arg(2);
    let value = call.arg(3);

    let is_printable = value.iter().all(u8::is_ascii_graphic);
    let field = match attribute.to_ascii_lowercase().as_slice() {
        b"lib-name" => &mut call.session().library,
        b"lib-ver" => &mut call.session().library_version,
        _ => {
            let attribute = String::from_utf8_lossy(attribute);
            return Err(CommandError::new(format!(
                "ERR Unrecognized option '{attribute}'"
            )));
        }
    };

    if !is_printable {
        let attribute = String::from_utf8_lossy(attribute);
        let text =
            format!("ERR {attribute} cannot contain spaces, newlines or special characters.");
        return Err(CommandError::new(text));
    }
    *field = value.to_vec();
    Ok(Reply::Ok)
}

/// `CLIENT LIST [TYPE type | ID id [id ...]]`
fn list(call: &mut ServerCall) -> Outcome {
    let all = &call.engine.sessions;
    let mut sessions: Vec<&Session> = all.values().collect();

    match &call.args[2..] {
        [] => {}
        [_, name] if call.is(2, "type") => retain_type(&mut sessions, name)?,
        [_, words @ ..] if call.is(2, "id") && !words.is_empty() => {
            let ids: Option<Vec<i64>> = words.iter().map(|id| parse_integer(id)).collect();
            let ids = ids.ok_or(CommandError::fixed("ERR Invalid client ID"))?;
            retain(&mut sessions, &|session| {
                ids.contains(&session.id.0.cast_signed())
            });
        }
        _ => return Err(SYNTAX),
    }

    let lines = sessions
        .iter()
        .map(|session| describe(session, call.now_ms));
    Ok(Reply::Verbatim(lines.collect()))
}

/// `CLIENT KILL address` or `CLIENT KILL filter value [filter value ...]`
fn kill(call: &mut ServerCall) -> Outcome {
    call.expect_words(3..=usize::MAX, "client|kill")?;

    let mut sessions: Vec<&Session> = call.engine.sessions.values().collect();
    retain(&mut sessions, &|session| session.end != Some(End::Drop));
    match &call.args[2..] {
        [address] => retain(&mut sessions, &|session| session.peer.as_bytes() == address),
        _ => apply_filters(call, &mut sessions)?,
    }

    let targets: Vec<ClientId> = sessions.iter().map(|session| session.id).collect();
    for target in &targets {
        if *target == call.client {
            call.session().end = Some(End::Flush);
        } else {
            call.engine.kill(*target);
        }
    }

    match call.args.len() {
        3 if targets.is_empty() => Err(CommandError::fixed("ERR No such client")),
        3 => Ok(Reply::Ok),
        _ => Ok(Reply::count(targets.len())),
    }
}

/// Keeps the sessions that match all filters of `CLIENT KILL`.
fn apply_filters(call: &ServerCall, sessions: &mut Vec<&Session>) -> Result<(), CommandError> {
    let mut skipped = Some(call.client);

    for filter in call.args[2..].chunks(2) {
        let [name, value] = filter else {
            return Err(SYNTAX);
        };
        let positive = |error| match parse_integer(value) {
            Some(number @ 1..) => Ok(number.cast_unsigned()),
            _ => Err(CommandError::fixed(error)),
        };

        match name.to_ascii_lowercase().as_slice() {
            b"id" => {
                let id = positive("ERR client-id should be greater than 0")?;
                retain(sessions, &|session| session.id.0 == id);
            }
            b"maxage" => {
                let invalid = CommandError::fixed("ERR maxage is not an integer or out of range");
                parse_integer(value).ok_or(invalid)?;
                let seconds = positive("ERR maxage should be greater than 0")?;
                let latest_ms = call.now_ms.saturating_sub(seconds.saturating_mul(1000));
                retain(sessions, &|session| session.connected_at_ms <= latest_ms);
            }
            b"type" => retain_type(sessions, value)?,
            b"addr" => retain(sessions, &|session| session.peer.as_bytes() == value),
            b"laddr" => retain(sessions, &|session| session.local.as_bytes() == value),
            b"user" if value == b"default" => {}
            b"user" => {
                let user = String::from_utf8_lossy(value);
                return Err(CommandError::new(format!("ERR No such user '{user}'")));
            }
            b"skipme" if value.eq_ignore_ascii_case(b"yes") => skipped = Some(call.client),
            b"skipme" if value.eq_ignore_ascii_case(b"no") => skipped = None,
            _ => return Err(SYNTAX),
        }
    }

    retain(sessions, &|session| Some(session.id) != skipped);
    Ok(())
}

fn retain_type(sessions: &mut Vec<&Session>, name: &[u8]) -> Result<(), CommandError> {
    match name.to_ascii_lowercase().as_slice() {
        b"normal" => retain(sessions, &|session| session.subscriptions() == 0),
        b"pubsub" => retain(sessions, &|session| session.subscriptions() > 0),
        b"master" | b"replica" | b"slave" => sessions.clear(),
        _ => {
            let name = String::from_utf8_lossy(name);
            return Err(CommandError::new(format!(
                "ERR Unknown client type '{name}'"
            )));
        }
    }
    Ok(())
}

/// Unlike `Vec::retain`, this function is compiled only once, which keeps the component small.
fn retain(sessions: &mut Vec<&Session>, is_kept: &dyn Fn(&Session) -> bool) {
    sessions.retain(|session| is_kept(session));
}

/// `CLIENT UNBLOCK id [TIMEOUT|ERROR]`
fn unblock(call: &mut ServerCall) -> Outcome {
    call.expect_words(3..=4, "client|unblock")?;
    let reply = if call.args.len() == 3 || call.is(3, "timeout") {
        Reply::NullArray
    } else if call.is(3, "error") {
        Reply::Error(CommandError::fixed(
            "UNBLOCKED client unblocked via CLIENT UNBLOCK",
        ))
    } else {
        return Err(CommandError::fixed(
            "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR",
        ));
    };

    let id = parse_integer(call.arg(2)).ok_or(NOT_AN_INTEGER)?;
    let client = ClientId(id.cast_unsigned());
    Ok(Reply::flag(call.engine.unblock(client, &reply)))
}

fn flags(session: &Session) -> &'static str {
    if session.blocked.is_some() {
        "b"
    } else if session.transaction.is_some() {
        "x"
    } else if session.subscriptions() > 0 {
        "P"
    } else {
        "N"
    }
}

/// Formats one line of `CLIENT LIST`.
fn describe(session: &Session, now_ms: u64) -> String {
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let seconds = |since_ms: u64| now_ms.saturating_sub(since_ms) / 1000;

    format!(
        "id={} addr={} laddr={} fd=-1 name={} age={} idle={} flags={} db={} sub={} psub={} multi={} omem={} cmd={} user=default resp={} lib-name={} lib-ver={}\n",
        session.id.0,
        session.peer,
        session.local,
        text(&session.name),
        seconds(session.connected_at_ms),
        seconds(session.active_at_ms),
        flags(session),
        session.database,
        session.channels.len(),
        session.patterns.len(),
        session
            .transaction
            .as_ref()
            .map_or(-1, |transaction| transaction.queue.len().cast_signed()),
        session.output.len(),
        session.last_command,
        if session.protocol == Protocol::Resp3 {
            3
        } else {
            2
        },
        text(&session.library),
        text(&session.library_version),
    )
}

//! Commands for the connection.

use crate::command::{Outcome, ServerCall};
use crate::commands::clients::checked_name;
use crate::error::{CommandError, DB_OUT_OF_RANGE, NOT_AN_INTEGER, SYNTAX};
use crate::limits::DATABASES;
use crate::number::parse_integer;
use crate::reply::{Protocol, Reply};
use crate::session::{End, Session};

/// The version of Redis whose behavior this server follows.
pub const VERSION: &str = "7.4.0";

/// `PING [message]`
pub fn ping(call: &mut ServerCall) -> Outcome {
    call.expect_words(1..=2, "ping")?;

    let message = call.args.get(1);

    if call.session().is_in_pubsub_mode() {
        let message = message.map_or(&b""[..], Vec::as_slice);
        return Ok(Reply::Array(vec![
            Reply::bulk("pong"),
            Reply::bulk(message),
        ]));
    }
    Ok(message.map_or(Reply::Simple("PONG"), Reply::bulk))
}

/// `ECHO message`
pub fn echo(call: &mut ServerCall) -> Outcome {
    Ok(Reply::bulk(call.arg(1)))
}

/// `QUIT`
pub fn quit(call: &mut ServerCall) -> Outcome {
    call.session().end = Some(End::Flush);
    Ok(Reply::Ok)
}

/// `RESET`
pub fn reset(call: &mut ServerCall) -> Outcome {
    let authenticated = call.engine.config.password.is_empty();
    let session = call.session();
    let fresh = Session::new(
        session.id,
        session.peer.clone(),
        session.local.clone(),
        session.connected_at_ms,
    );

    let output = std::mem::take(&mut session.output);
    *session = Session {
        output,
        authenticated,
        ..fresh
    };
    Ok(Reply::Simple("RESET"))
}

/// `SELECT index`
pub fn select(call: &mut ServerCall) -> Outcome {
    let index = parse_integer(call.arg(1)).ok_or(NOT_AN_INTEGER)?;
    let index = usize::try_from(index)
        .ok()
        .filter(|index| *index < DATABASES);

    call.session().database = index.ok_or(DB_OUT_OF_RANGE)?;
    Ok(Reply::Ok)
}

/// `AUTH [username] password`. The only user is `default`.
pub fn auth(call: &mut ServerCall) -> Outcome {
    match &call.args[1..] {
        [_] if call.engine.config.password.is_empty() => Err(CommandError::fixed(
            "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?",
        )),
        [password] => authenticate(call, b"default", password),
        [user, password] => authenticate(call, user, password),
        _ => Err(SYNTAX),
    }
}

fn authenticate(call: &mut ServerCall, user: &[u8], password: &[u8]) -> Outcome {
    if user != b"default" || !call.engine.config.accepts_password(password) {
        return Err(CommandError::fixed(
            "WRONGPASS invalid username-password pair or user is disabled.",
        ));
    }

    call.session().authenticated = true;
    call.engine.unauthenticated.remove(&call.client);
    Ok(Reply::Ok)
}

/// `HELLO [protover [AUTH username password] [SETNAME name]]`
pub fn hello(call: &mut ServerCall) -> Outcome {
    let protocol = match call.args.get(1).map(|version| parse_integer(version)) {
        None => None,
        Some(None) => {
            let text = "ERR Protocol version is not an integer or out of range";
            return Err(CommandError::fixed(text));
        }
        Some(Some(2)) => Some(Protocol::Resp2),
        Some(Some(3)) => Some(Protocol::Resp3),
        Some(Some(_)) => return Err(CommandError::fixed("NOPROTO unsupported protocol version")),
    };

    let name = hello_options(call)?;
    if call.engine.needs_password(call.client) {
        return Err(CommandError::fixed(
            "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time",
        ));
    }

    let session = call.session();
    session.protocol = protocol.unwrap_or(session.protocol);
    if let Some(name) = name {
        session.name = name;
    }
    Ok(greeting(session))
}

/// Checks the login among the options, and returns the new name of the client, if there is one.
fn hello_options(call: &mut ServerCall) -> Result<Option<Vec<u8>>, CommandError> {
    let mut name = None;
    let mut login = None;
    let mut rest = call.args.get(2..).unwrap_or_default();

    while let [option, after @ ..] = rest {
        rest = match (option.to_ascii_uppercase().as_slice(), after) {
            (b"AUTH", [user, password, after @ ..]) => {
                login = Some((user, password));
                after
            }
            (b"SETNAME", [value, after @ ..]) => {
                name = Some(checked_name(value)?);
                after
            }
            _ => {
                let option = String::from_utf8_lossy(option);
                return Err(CommandError::new(format!(
                    "ERR Syntax error in HELLO option '{option}'"
                )));
            }
        };
    }

    if let Some((user, password)) = login {
        authenticate(call, user, password)?;
    }
    Ok(name)
}

fn greeting(session: &Session) -> Reply {
    let protocol = if session.protocol == Protocol::Resp3 {
        3
    } else {
        2
    };

    let pair = |name: &str, value: Reply| (Reply::bulk(name), value);
    Reply::Map(vec![
        pair("server", Reply::bulk("redis")),
        pair("version", Reply::bulk(VERSION)),
        pair("proto", Reply::Integer(protocol)),
        pair("id", Reply::Integer(session.id.0.cast_signed())),
        pair("mode", Reply::bulk("standalone")),
        pair("role", Reply::bulk("master")),
        pair("modules", Reply::Array(Vec::new())),
    ])
}

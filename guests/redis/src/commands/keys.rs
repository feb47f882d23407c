//! Commands for keys with values of any type.

use crate::command::{Call, Outcome};
use crate::error::{NO_SUCH_KEY, SYNTAX};
use crate::glob;
use crate::reply::Reply;

/// `DEL key [key ...]` and `UNLINK key [key ...]`
pub fn del(call: &mut Call) -> Outcome {
    let mut removed = 0;
    for key in call.rest(1) {
        removed += usize::from(call.keys.remove(key).is_some());
    }

    call.changed_if(removed > 0);
    Ok(Reply::count(removed))
}

/// `EXISTS key [key ...]` and `TOUCH key [key ...]`. A key that is given twice counts twice.
pub fn exists(call: &mut Call) -> Outcome {
    Ok(Reply::count(
        call.rest(1)
            .iter()
            .filter(|key| call.keys.contains(key))
            .count(),
    ))
}

/// `TYPE key`
pub fn type_of(call: &mut Call) -> Outcome {
    Ok(Reply::Simple(
        call.keys
            .get(call.arg(1))
            .map_or("none", |value| value.type_name()),
    ))
}

/// `DBSIZE`
pub fn dbsize(call: &mut Call) -> Outcome {
    Ok(Reply::count(call.keys.len()))
}

/// `KEYS pattern`
pub fn keys(call: &mut Call) -> Outcome {
    let pattern = call.arg(1);
    let keys = call.keys.iter().map(|(key, _, _)| key);
    Ok(Reply::bulks(keys.filter(|key| glob::matches(pattern, key))))
}

/// `FLUSHDB [ASYNC|SYNC]`
pub fn flushdb(call: &mut Call) -> Outcome {
    check_flush_mode(call.rest(1))?;
    call.changed_if(!call.keys.is_empty());
    call.keys.clear();
    Ok(Reply::Ok)
}

/// Checks the optional argument of `FLUSHDB` and `FLUSHALL`. It has no effect.
pub fn check_flush_mode(words: &[Vec<u8>]) -> Result<(), crate::error::CommandError> {
    match words {
        [] => Ok(()),
        [word] if word.eq_ignore_ascii_case(b"ASYNC") || word.eq_ignore_ascii_case(b"SYNC") => {
            Ok(())
        }
        _ => Err(SYNTAX),
    }
}

/// `RENAME key newkey`
pub fn rename(call: &mut Call) -> Outcome {
    let (from, to) = (call.arg(1), call.arg(2));
    if from == to && call.keys.contains(from) {
        return Ok(Reply::Ok);
    }

    let expires_at_ms = call.keys.expires_at_ms(from);
    let value = call.keys.remove(from).ok_or(NO_SUCH_KEY)?;
    call.keys.insert(to, value);
    call.keys.set_expiry(to, expires_at_ms);
    call.changed();
    Ok(Reply::Ok)
}

/// `RENAMENX key newkey`
pub fn renamenx(call: &mut Call) -> Outcome {
    if call.keys.contains(call.arg(1)) && call.keys.contains(call.arg(2)) {
        return Ok(Reply::Integer(0));
    }
    rename(call).map(|_| Reply::Integer(1))
}

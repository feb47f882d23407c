//! The commands of transactions: `MULTI`, `EXEC`, `DISCARD`, `WATCH` and `UNWATCH`.

use crate::command::{self, Outcome, ServerCall};
use crate::error::CommandError;
use crate::reply::Reply;
use crate::session::{Transaction, Watched};

/// `MULTI`
pub fn multi(call: &mut ServerCall) -> Outcome {
    let session = call.session();
    if session.transaction.is_some() {
        return Err(CommandError::fixed("ERR MULTI calls can not be nested"));
    }
    session.transaction = Some(Transaction::default());
    Ok(Reply::Ok)
}

/// `DISCARD`
pub fn discard(call: &mut ServerCall) -> Outcome {
    let session = call.session();
    let missing = CommandError::fixed("ERR DISCARD without MULTI");
    session.transaction.take().ok_or(missing)?;
    session.watched.clear();
    Ok(Reply::Ok)
}

/// `EXEC`
pub fn exec(call: &mut ServerCall) -> Outcome {
    let session = call.session();
    let missing = CommandError::fixed("ERR EXEC without MULTI");
    let transaction = session.transaction.take().ok_or(missing)?;

    let watched = std::mem::take(&mut session.watched);
    if transaction.broken {
        let text = "EXECABORT Transaction discarded because of previous errors.";
        return Err(CommandError::fixed(text));
    }

    let databases = &call.engine.databases;
    let unchanged = |seen: &Watched| databases[seen.database].version(&seen.key) == seen.version;
    if !watched.iter().all(unchanged) {
        return Ok(Reply::NullArray);
    }
    Ok(Reply::Array(run(call, transaction)))
}

/// Runs the queued commands. They are logged as one transaction, so that a replay after a crash
/// runs either all of them or none.
fn run(call: &mut ServerCall, transaction: Transaction) -> Vec<Reply> {
    call.engine.journal.begin();

    let mut replies = Vec::new();
    for request in &transaction.queue {
        let reply = match command::find(&request[0]) {
            // A blocking command does not wait inside a transaction.
            Some(spec) => {
                call.engine
                    .run(call.client, spec, request, call.now_ms)
                    .reply
            }
            None => Reply::Error(CommandError::unknown_command(request)),
        };
        replies.push(reply);
    }

    call.engine.journal.commit();
    replies
}

/// `WATCH key [key ...]`
pub fn watch(call: &mut ServerCall) -> Outcome {
    if call.session().transaction.is_some() {
        return Err(CommandError::fixed("ERR WATCH inside MULTI is not allowed"));
    }
    let database = call.session().database;
    for key in &call.args[1..] {
        let version = call.engine.databases[database].version(key);
        call.session().watched.push(Watched {
            database,
            key: key.clone(),
            version,
        });
    }
    Ok(Reply::Ok)
}

/// `UNWATCH`
pub fn unwatch(call: &mut ServerCall) -> Outcome {
    call.session().watched.clear();
    Ok(Reply::Ok)
}

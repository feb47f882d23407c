//! The `wasi:cli/run` export.

use crate::{connections, files, memory};
use guest_common::{clock, log};
use std::error::Error;
use std::time::Duration;
use wasip3::cli::environment::get_arguments;

/// A description of what an attack has achieved.
pub type Outcome = Result<String, Box<dyn Error>>;

struct Command;
wasip3::cli::command::export!(Command);

impl wasip3::exports::cli::run::Guest for Command {
    async fn run() -> Result<(), ()> {
        let words = get_arguments();
        let words: Vec<&str> = words.iter().skip(1).map(String::as_str).collect();

        match attack(&words).await {
            Ok(outcome) => log::line(format_args!("done: {outcome}")),
            Err(error) => log::line(format_args!("done: error: {error}")),
        }
        clock::sleep(Duration::from_secs(3600)).await;
        Ok(())
    }
}

async fn attack(words: &[&str]) -> Outcome {
    match words {
        ["nest", depth] => files::nest(depth.parse()?).await,
        ["open", count] => files::open_files(count.parse()?).await,
        ["streams", count] => files::open_streams(count.parse()?).await,
        ["listings", count] => files::open_listings(count.parse()?).await,
        ["fill", mib] => files::fill(mib.parse()?).await,
        ["fill-removed", mib] => files::fill_removed(mib.parse()?).await,
        ["scatter", count] => files::scatter(count.parse()?).await,
        ["hole", method, mib] => files::hole(method, mib.parse()?).await,
        ["resolve", calls] => files::resolve(calls.parse()?).await,
        ["spin"] => spin(),
        ["rewrite", mib] => files::rewrite(mib.parse()?).await,
        ["fields", count] => memory::fields(count.parse()?),
        ["datagrams", sockets, each] => memory::datagrams(sockets.parse()?, each.parse()?).await,
        ["read-ahead", count] => memory::read_ahead(count.parse()?).await,
        ["drain"] => connections::drain().await,
        ["pour", host, bytes] => connections::pour(host, bytes.parse()?).await,
        ["reconnect", host] => connections::reconnect(host).await,
        ["spray", host, bytes] => connections::spray(host, bytes.parse()?).await,
        ["sink"] => connections::sink().await,
        ["flood", host, count] => connections::flood(host, count.parse()?).await,
        _ => Err(format!("unknown attack: {words:?}").into()),
    }
}

fn spin() -> ! {
    let mut turns = 0_u64;
    loop {
        turns = std::hint::black_box(turns.wrapping_add(1));
    }
}

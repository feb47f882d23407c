//! The `wasi:cli/run` export.

use crate::{files, tcp, udp};
use futures::FutureExt;
use guest_common::{clock, log};
use std::error::Error;
use std::pin::pin;
use std::time::Duration;
use wasip3::cli::environment::{get_arguments, get_environment};
use wasip3::cli::exit::exit_with_code;
use wasip3::sockets::ip_name_lookup::resolve_addresses;
use wasip3::sockets::types::IpAddress;

pub type Outcome = Result<(), Box<dyn Error>>;

struct Command;
wasip3::cli::command::export!(Command);

impl wasip3::exports::cli::run::Guest for Command {
    async fn run() -> Result<(), ()> {
        let words = get_arguments();
        let words: Vec<&str> = words.iter().skip(1).map(String::as_str).collect();

        perform(&words)
            .await
            .map_err(|error| log::line(format_args!("error: {error}")))
    }
}

async fn perform(words: &[&str]) -> Outcome {
    match words {
        [] | ["hello"] => log::line("hello"),
        ["exit", code] => exit_with_code(code.parse()?),
        ["fail"] => return Err("requested by the test".into()),
        ["trap"] => std::process::abort(),
        ["spin"] => spin(),
        ["burst"] => burst().await,
        ["env"] => env(),
        ["tee"] => tee().await?,
        ["cat", path] => files::cat(path).await?,
        ["size", path] => files::size(path).await?,
        ["write", path, text] => files::write(path, text).await?,
        ["ls", path] => files::list(path).await?,
        ["sleep", ms] => clock::sleep(Duration::from_millis(ms.parse()?)).await,
        ["sleeps", count, ms] => sleeps(count.parse()?, ms.parse()?).await,
        ["past-waits"] => past_waits().await,
        ["udp-closed"] => udp::closed().await?,
        ["half-closed"] => tcp::half_closed().await?,
        ["keep-alive"] => tcp::keep_alive().await?,
        ["resolve", name] => resolve(name).await?,
        ["echo-server", port] => tcp::echo_server(port.parse()?).await?,
        ["echo-client", host, port, bytes] => {
            tcp::echo_clients(host, port.parse()?, bytes.parse()?, 1).await?;
        }
        ["echo-clients", host, port, bytes, count] => {
            tcp::echo_clients(host, port.parse()?, bytes.parse()?, count.parse()?).await?;
        }
        ["connect", host, port] => tcp::try_connect(host, port.parse()?).await?,
        ["copy", from, to] => files::copy(from, to).await?,
        ["append", from, to] => files::append(from, to).await?,
        ["symlink", target, name] => files::symlink(target, name).await?,
        ["udp-server", port] => udp::server(port.parse()?).await?,
        ["udp-who", port] => udp::who(port.parse()?).await?,
        ["udp-client", host, port] => udp::client(host, port.parse()?).await?,
        words => return Err(format!("unknown arguments {words:?}").into()),
    }
    Ok(())
}

/// Copies standard input to standard output.
async fn tee() -> Outcome {
    let (input, _) = wasip3::cli::stdin::read_via_stream();
    let written = wasip3::cli::stdout::write_via_stream(input).await;
    written.map_err(|code| format!("cannot write: {code:?}").into())
}

fn spin() {
    log::line("spinning");

    let mut turns = 0_u64;
    loop {
        turns = std::hint::black_box(turns.wrapping_add(1));
    }
}

/// Computes for a while, and then rests.
async fn burst() {
    for turn in 0..100_000_000_u64 {
        std::hint::black_box(turn);
    }
    log::line("computed");

    clock::sleep(Duration::from_secs(1)).await;
    log::line("rested");
}

fn env() {
    let mut variables = get_environment();
    variables.sort();
    for (name, value) in variables {
        log::line(format_args!("{name}={value}"));
    }
}

/// Runs `count` sleeps at the same time. Together they take as long as one.
async fn sleeps(count: usize, ms: u64) {
    let start = clock::monotonic();
    let sleeps = (0..count).map(|_| clock::sleep(Duration::from_millis(ms)));
    futures::future::join_all(sleeps).await;

    log::line(format_args!(
        "slept {count} times in {} ms",
        (clock::monotonic() - start).as_millis()
    ));
}

/// Waits for moments that have passed: first once, then in a loop beside a timer.
async fn past_waits() {
    let after = clock::sleep(Duration::ZERO).now_or_never().is_some();
    let until = clock::sleep_until(Duration::ZERO).now_or_never().is_some();
    log::line(format_args!("ready: {after} {until}"));

    let timer = pin!(clock::sleep(Duration::from_millis(10)));
    let polling = pin!(async {
        loop {
            clock::sleep(Duration::ZERO).await;
        }
    });
    futures::future::select(timer, polling).await;
    log::line("the timer expired");
}

async fn resolve(name: &str) -> Outcome {
    for address in lookup(name).await? {
        log::line(show(address));
    }
    Ok(())
}

pub async fn lookup(name: &str) -> Result<Vec<IpAddress>, Box<dyn Error>> {
    let addresses = resolve_addresses(name.to_owned()).await;
    addresses.map_err(|code| format!("cannot resolve {name}: {code:?}").into())
}

pub fn show(address: IpAddress) -> String {
    match address {
        IpAddress::Ipv4((a, b, c, d)) => format!("{a}.{b}.{c}.{d}"),
        IpAddress::Ipv6((a, b, c, d, e, f, g, h)) => {
            std::net::Ipv6Addr::new(a, b, c, d, e, f, g, h).to_string()
        }
    }
}

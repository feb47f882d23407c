//! The `wasi:cli/run` export. It reads the arguments, loads the append-only file and accepts
//! connections.

use crate::aof_file::{AofFile, VOLUME};
use crate::arguments::Arguments;
use crate::engine::Engine;
use crate::server::Server;
use crate::{aof_task, client, foreign_data};
use guest_common::{clock, log};
use minicloud_keys::SKIP_VARIABLE;
use std::rc::Rc;
use wasip3::cli::environment::get_arguments;
use wasip3::sockets::types::{IpAddressFamily, IpSocketAddress, Ipv4SocketAddress, TcpSocket};
use wasip3::spawn_local;
use wasip3::wit_bindgen::StreamReader;

struct Command;
wasip3::cli::command::export!(Command);

impl wasip3::exports::cli::run::Guest for Command {
    async fn run() -> Result<(), ()> {
        serve()
            .await
            .map_err(|error| log::line(format_args!("fatal: {error}")))
    }
}

async fn serve() -> Result<(), String> {
    let arguments = get_arguments();
    let words = arguments.get(1..).unwrap_or_default();
    let skip = std::env::var(SKIP_VARIABLE).unwrap_or_default();
    let config = Arguments::parse(words, &skip, |path| std::fs::read(path))?.config;
    foreign_data::check(VOLUME.as_ref(), &skip)?;
    let port = config.port;

    let mut engine = Engine::new(config, now_ms());
    let file = open_file(&mut engine).await?;

    let server = Rc::new(Server::new(engine));
    if let Some(file) = file {
        aof_task::spawn(&server, file);
    }
    spawn_expiry(&server);

    let (_socket, mut connections) =
        listen(port).map_err(|code| format!("cannot listen: {code:?}"))?;
    log::line(format_args!(
        "Ready to accept connections tcp on 0.0.0.0:{port}"
    ));

    while let Some(socket) = connections.next().await {
        spawn_local(client::serve(Rc::clone(&server), socket));
    }

    Err("the listener was closed".to_owned())
}

/// Loads the append-only file. Returns `None` if it is disabled or if no volume is mounted.
async fn open_file(engine: &mut Engine) -> Result<Option<AofFile>, String> {
    let file = if engine.config.append_only {
        AofFile::open().await?
    } else {
        None
    };
    engine.config.append_only = file.is_some();

    let Some(mut file) = file else {
        log::line("There is no append-only file: all data is lost when this task ends");
        return Ok(None);
    };

    let incomplete = file.load(engine).await?;
    if incomplete > 0 {
        log::line(format_args!(
            "Truncated the append-only file: its last {incomplete} bytes were incomplete"
        ));
    }

    let keys: usize = engine.databases.iter().map(|keys| keys.len()).sum();
    log::line(format_args!(
        "Loaded {keys} keys from an append-only file of {} bytes",
        file.length()
    ));

    engine.journal.enable();
    Ok(Some(file))
}

fn listen(
    port: u16,
) -> Result<(TcpSocket, StreamReader<TcpSocket>), wasip3::sockets::types::ErrorCode> {
    let socket = TcpSocket::create(IpAddressFamily::Ipv4)?;
    socket.bind(IpSocketAddress::Ipv4(Ipv4SocketAddress {
        port,
        address: (0, 0, 0, 0),
    }))?;
    let connections = socket.listen()?;
    Ok((socket, connections))
}

/// Deletes expired keys every second, to free their memory. Commands never see expired keys.
fn spawn_expiry(server: &Rc<Server>) {
    const INTERVAL: std::time::Duration = std::time::Duration::from_secs(1);

    let server = Rc::clone(server);
    spawn_local(async move {
        loop {
            clock::sleep(INTERVAL).await;
            if server.is_paused() {
                continue;
            }
            server.engine().expire(now_ms());
            server.after_commands();
        }
    });
}

/// The current time in Unix milliseconds.
pub fn now_ms() -> u64 {
    u64::try_from(clock::unix().as_millis()).unwrap_or(u64::MAX)
}

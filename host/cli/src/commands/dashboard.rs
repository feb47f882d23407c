//! `minicloud dashboard`: gets a login that works once, and opens the page.
//!
//! If the browser cannot reach a node by itself, this process passes its connections on to a manager.
use std::io::IsTerminal;
use std::net::{Ipv4Addr, SocketAddr};
use std::process::{Command, Stdio};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::Context;
use clap::Args;
use minicloud_client::{Client, ClientError};
use minicloud_node_transport::accept::accept;
use tokio::io::{AsyncWriteExt, copy, sink};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::flags::address;
use crate::format::render::dashboard::{local_origin, login_link};
use crate::local_node::connect;
use crate::local_node::data_dir::{Choice, process_lives};
use crate::terminal::output::{say, warn};

/// Maximum number of open connections. More connections wait to be accepted.
const CONNECTIONS_MAX: usize = 64;
/// How long a browser gets to read that its session has ended.
const REFUSAL_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Args)]
#[command(after_help = "\
The link works once, within ten minutes. Its session has your role, and lasts twelve hours.
For a cluster on other machines, this command keeps running, unless the dashboard has a host name:
  minicloud update --dashboard-host dashboard.example.com")]
pub(super) struct Dashboard {
    /// Only print the link
    #[arg(long)]
    no_open: bool,
    /// Serve the dashboard on this address until Ctrl-C, even if a node serves it
    #[arg(long, value_name = "ADDR", value_parser = address::explicit::<0>)]
    listen: Option<SocketAddr>,
}

impl Dashboard {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let login = match self.listen {
            Some(_) => client.create_direct_dashboard_login().await?,
            None => client.create_dashboard_login().await?,
        };
        let local = match client.is_remote() {
            true => None,
            false => local_origin(&client.info().await?),
        };
        if let Some(origin) = login.url.or(local).filter(|_| self.listen.is_none()) {
            warn(&login.warnings);
            return self.open(&login_link(&origin, &login.code));
        }

        let address = self.listen.unwrap_or((Ipv4Addr::LOCALHOST, 0).into());
        let listener = TcpListener::bind(address).await;
        let listener = listener.with_context(|| {
            format!("cannot listen on {address}; choose another address with --listen")
        })?;
        let address = listener.local_addr()?;
        if !address.ip().is_loopback() {
            eprintln!(
                "warning: sessions travel to {address} without encryption; prefer 'minicloud update --dashboard-host HOST'"
            );
        }

        self.open(&login_link(&format!("http://{address}"), &login.code))?;
        eprintln!("The dashboard is available until you press Ctrl-C.");
        serve(listener, client).await
    }

    fn open(&self, link: &str) -> anyhow::Result<()> {
        say!("{link}");
        let has_screen =
            std::env::var_os("DISPLAY").is_some() || std::env::var_os("WAYLAND_DISPLAY").is_some();
        let opener = if cfg!(target_os = "macos") {
            Some("open")
        } else {
            has_screen.then_some("xdg-open")
        };

        // Without a browser, the user opens the printed link.
        if let Some(opener) = opener.filter(|_| !self.no_open && std::io::stdout().is_terminal()) {
            let mut command = Command::new(opener);
            command
                .arg(link)
                .stdin(Stdio::null())
                .stdout(Stdio::null())
                .stderr(Stdio::null());
            drop(command.spawn());
        }
        Ok(())
    }
}

/// Every manager serves the dashboard, so a node that is down need not be started for it.
pub(super) async fn client(choice: &Choice) -> anyhow::Result<Client> {
    connect::client(choice).await.map_err(|error| match choice.for_running() {
        Ok(folder) if connect::holds_node(&folder) && !process_lives(&folder) => anyhow::anyhow!(
            "{error:#}, or run this command on another manager; on this machine, --data-dir chooses one"
        ),
        _ => error,
    })
}

async fn serve(listener: TcpListener, client: &Client) -> anyhow::Result<()> {
    let (mut connections, mut last_problem) = (JoinSet::new(), None);
    let refusal = Arc::new(OnceLock::new());
    loop {
        tokio::select! {
            (stream, _) = accept("to the dashboard", || listener.accept()), if connections.len() < CONNECTIONS_MAX => {
                connections.spawn(forward(stream, client.clone(), refusal.clone()));
            }
            Some(Ok(result)) = connections.join_next() => {
                let problem = result.err().map(|error| format!("{error:#}"));
                if problem != last_problem {
                    warn(problem.as_slice());
                    last_problem = problem;
                }
            }
        }
    }
}

/// Fails only if no manager takes the connection. The page cannot know the reason for that.
///
/// A login that was refused never works again. The cluster is not asked again, because it records each refusal.
async fn forward(
    mut browser: TcpStream,
    client: Client,
    refusal: Arc<OnceLock<String>>,
) -> anyhow::Result<()> {
    if let Some(reason) = refusal.get() {
        return end_session(browser, reason).await;
    }
    let mut manager = match client.connect_dashboard().await {
        Err(ClientError::Api {
            status: 403,
            message,
            ..
        }) => {
            return end_session(browser, refusal.get_or_init(|| message)).await;
        }
        connected => connected?,
    };

    drop(browser.set_nodelay(true));
    drop(tokio::io::copy_bidirectional(&mut browser, &mut manager).await);
    Ok(())
}

/// Answers as a manager does when a session has ended. Returns the reason as an error.
async fn end_session(mut browser: TcpStream, reason: &str) -> anyhow::Result<()> {
    let body = serde_json::json!({ "error": reason, "kind": "invalid" }).to_string();
    let response = format!(
        "HTTP/1.1 401 Unauthorized\r\nwww-authenticate: Bearer\r\ncontent-type: application/json\r\ncontent-length: {}\r\nconnection: close\r\n\r\n{body}",
        body.len()
    );

    // A connection that is closed with an unread request is reset, and the browser loses the response.
    let answering = async {
        browser.readable().await?;
        browser.write_all(response.as_bytes()).await?;
        browser.shutdown().await?;
        copy(&mut browser, &mut sink()).await
    };
    drop(timeout(REFUSAL_TIMEOUT, answering).await);
    anyhow::bail!("{reason}")
}

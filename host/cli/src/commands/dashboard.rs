//! `minicloud dashboard`: gets a login that works once, and opens the page.
//!
//! If the browser cannot reach a node by itself, this process passes its connections on to a manager.
use std::io::IsTerminal;
use std::net::{Ipv4Addr, SocketAddr};
use std::process::{Command, Stdio};

use anyhow::Context;
use clap::Args;
use minicloud_client::Client;
use minicloud_node_transport::accept::accept;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::flags::address;
use crate::format::render::dashboard::{local_origin, login_link};
use crate::terminal::output::{say, warn};

/// Maximum number of open connections. More connections wait to be accepted.
const CONNECTIONS_MAX: usize = 64;

#[derive(Args)]
#[command(after_help = "\
The link works once, within ten minutes. Its session has your role, and lasts twelve hours.
For a cluster on other machines, this command keeps running, unless the dashboard has a host name:
  minicloud update --dashboard-host dashboard.example.com")]
pub struct Dashboard {
    /// Only print the link
    #[arg(long)]
    no_open: bool,
    /// Serve the dashboard on this address until Ctrl-C, even if a node serves it
    #[arg(long, value_name = "ADDR", value_parser = address::explicit::<0>)]
    listen: Option<SocketAddr>,
}

impl Dashboard {
    pub async fn run(self, client: &Client) -> anyhow::Result<()> {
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

async fn serve(listener: TcpListener, client: &Client) -> anyhow::Result<()> {
    let (mut connections, mut last_problem) = (JoinSet::new(), None);
    loop {
        tokio::select! {
            (stream, _) = accept("to the dashboard", || listener.accept()), if connections.len() < CONNECTIONS_MAX => {
                connections.spawn(forward(stream, client.clone()));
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
async fn forward(mut browser: TcpStream, client: Client) -> anyhow::Result<()> {
    let mut manager = client.connect_dashboard().await?;
    drop(browser.set_nodelay(true));
    drop(tokio::io::copy_bidirectional(&mut browser, &mut manager).await);
    Ok(())
}

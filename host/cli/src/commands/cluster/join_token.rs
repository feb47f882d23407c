//! `join-token`: prints the command that adds a node to the cluster.
use std::path::Path;

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use minicloud_client::types::JoinToken;
use minicloud_core::state::Role;

use super::another_node;
use crate::local_node::connect;
use crate::local_node::data_dir::{Choice, program};
use crate::runtime::block_on;
use crate::terminal::output::say;
use crate::terminal::shell::shell_word;

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud join-token worker            print the command that adds a worker
  minicloud join-token -q manager        print only the token
  minicloud join-token --rotate worker   replace the token")]
pub(crate) struct JoinTokenArgs {
    /// Replace the token; the old one is no longer valid
    #[arg(long)]
    rotate: bool,
    /// Print only the token
    #[arg(short, long)]
    quiet: bool,
    /// Role of the new node
    #[arg(value_name = "ROLE", value_parser = role())]
    role: Role,
}

fn role() -> impl TypedValueParser<Value = Role> {
    PossibleValuesParser::new(["worker", "manager"]).map(|text| {
        if text == "manager" {
            Role::Manager
        } else {
            Role::Worker
        }
    })
}

impl JoinTokenArgs {
    pub(crate) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let token: JoinToken = block_on(async {
            let client = connect::client(choice).await?;
            let token = if self.rotate {
                client.rotate_join_token(self.role).await
            } else {
                client.join_token(self.role).await
            };
            Ok::<_, anyhow::Error>(token?)
        })?;

        if self.quiet {
            say!("{}", token.token);
            return Ok(());
        }

        if self.rotate {
            say!(
                "Successfully rotated the {} join token. The old token is no longer valid.\n",
                self.role
            );
        }
        let folder = choice.for_running().or_else(|_| choice.for_new())?;
        say!("{}", instructions(&token, &program(), &folder));
        Ok(())
    }
}

/// Explains how to add a node, with a command that the user can paste. If the cluster uses a
/// loopback address, the command is for this machine, or else for another one.
pub(super) fn instructions(token: &JoinToken, program: &str, folder: &Path) -> String {
    let JoinToken {
        role,
        token,
        address,
    } = token;
    if address.ip().is_loopback() {
        let command = another_node::join(program, folder, token, *address);
        return format!(
            "To add a {role} on this machine, run the following command:\n\n    {command}"
        );
    }

    // A shell would take the brackets of an IPv6 address for a pattern.
    let address = shell_word(&address.to_string());
    format!(
        "To add a {role}, run the following command on another machine:\n\n    {program} join --token {token} {address}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_is_complete() {
        let mut token = JoinToken {
            role: Role::Worker,
            token: "MCTKN-1-x".into(),
            address: "192.0.2.7:2377".parse().unwrap(),
        };
        let elsewhere = instructions(&token, "/opt/minicloud", Path::new("/data"));
        assert!(
            elsewhere.ends_with("\n    /opt/minicloud join --token MCTKN-1-x 192.0.2.7:2377"),
            "{elsewhere}"
        );
        token.address = "[fd00::1]:2377".parse().unwrap();
        let ipv6 = instructions(&token, "minicloud", Path::new("/data"));
        assert!(ipv6.ends_with(" MCTKN-1-x '[fd00::1]:2377'"), "{ipv6}");

        token.address = "127.0.0.1:2400".parse().unwrap();
        let here = instructions(&token, "/opt/minicloud", Path::new("/my data"));
        assert!(
            here.ends_with("/opt/minicloud --data-dir '/my data-2' join --listen-addr 127.0.0.2:2400 --token MCTKN-1-x 127.0.0.1:2400"),
            "{here}"
        );
    }
}

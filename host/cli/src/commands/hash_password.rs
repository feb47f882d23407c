//! `hash-password`: prints the option with which a route asks for a name and a password.
use std::io::{self, IsTerminal, Read};

use anyhow::{Context, bail};
use clap::Args;
use minicloud_core::spec::RouteUser;
use minicloud_core::text;
use zeroize::Zeroizing;

use crate::terminal::output::say;

/// A check then takes about 60 ms.
const BCRYPT_COST: u32 = 10;
/// bcrypt ignores what follows.
const PASSWORD_BYTES_MAX: usize = 72;

#[derive(Args, Debug)]
#[command(
    after_help = "The password comes from the terminal, or else from standard input.

Example:
  minicloud service create --name admin \\
    --route \"admin.example.com,$(minicloud hash-password ops)\" admin:v1"
)]
pub(super) struct HashPassword {
    /// Name with which the person logs in
    #[arg(value_name = "NAME")]
    name: String,
}

impl HashPassword {
    pub(super) fn run(self) -> anyhow::Result<()> {
        let name = self.name;
        if !RouteUser::is_name(&name) {
            bail!("invalid name '{name:.80}': use letters, digits and - _ . @ +");
        }

        let password = read().context("cannot read the password")?;
        if !(1..=PASSWORD_BYTES_MAX).contains(&password.len())
            || password.contains(char::is_control)
        {
            bail!("invalid password: use one line of 1 to {PASSWORD_BYTES_MAX} bytes");
        }

        let hash = bcrypt::hash(&*password, BCRYPT_COST)?;
        let user: RouteUser = format!("{name}:{hash}")
            .parse()
            .map_err(anyhow::Error::msg)?;
        say!("user={user}");
        Ok(())
    }
}

fn read() -> anyhow::Result<Zeroizing<String>> {
    if io::stdin().is_terminal() {
        let password = Zeroizing::new(rpassword::prompt_password("Password: ")?);
        if *Zeroizing::new(rpassword::prompt_password("The same password again: ")?) != *password {
            bail!("the two passwords are different");
        }
        return Ok(password);
    }

    let mut bytes = Zeroizing::new(Vec::new());
    io::stdin()
        .take(4 * PASSWORD_BYTES_MAX as u64)
        .read_to_end(&mut bytes)?;
    let line = Zeroizing::new(text::decode(&bytes)?);
    Ok(Zeroizing::new(line.trim_end_matches('\n').to_owned()))
}

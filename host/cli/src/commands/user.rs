//! `user`: manages who may use the cluster from other machines.
mod stacks;

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use clap::{Args, Subcommand};
use minicloud_client::Client;
use minicloud_client::types::{ChangedUser, CreateUser, UpdateUser, UserSummary};
use minicloud_core::access::{PortRange, UserRole};
use minicloud_core::limits::LOGIN_TOKEN_LIFE;

use crate::flags::names::Rm;
use crate::flags::parse;
use crate::format::list::{ListFlags, Listed};
use crate::format::render::{iso_time, milliseconds_now};
use crate::format::template::{Column, Field, Row};
use crate::terminal::output::{say, warn};
use crate::terminal::shell::shell_word;

#[derive(Subcommand)]
pub(super) enum User {
    /// Give objects, such as volumes or secrets, to a stack
    Assign(stacks::Assign),
    /// List the objects that more than one stack claims
    Conflicts(stacks::Conflicts),
    /// Create a user, and print a login token that works once
    Create(Create),
    /// List users
    #[command(alias = "list")]
    Ls(ListFlags),
    /// Remove one or more users, and end their connections
    #[command(alias = "remove")]
    Rm(Rm),
    /// Change a user, or print a new login token
    Update(Update),
}

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud user create --role administrator laptop
  minicloud user create --stack shop --hosts shop.example.com ci
  minicloud user create -q --stack shop --expires 1h release-42

A viewer sees states and figures. A deployer also owns the objects of its stacks.")]
pub(super) struct Create {
    #[command(flatten)]
    settings: Settings,
    /// Name of the user
    name: String,
}

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud user update --hosts shop.example.com,www.shop.example.com ci
  minicloud user update --new-token laptop            for another machine
  minicloud user update --revoke --new-token laptop   after a machine was lost

A list replaces the previous one, and '' empties it.")]
pub(super) struct Update {
    #[command(flatten)]
    settings: Settings,
    /// Print a new login token; an unused one becomes invalid
    #[arg(long)]
    new_token: bool,
    /// Make all logins so far invalid
    #[arg(long)]
    revoke: bool,
    /// Name of the user
    name: String,
}

#[derive(Args)]
struct Settings {
    /// Role of the user [default for a new one: viewer, or deployer with --stack]
    #[arg(long, value_parser = role())]
    role: Option<UserRole>,
    /// Stacks of a deployer, separated by commas; STACK:previews and STACK:previews+data give only its previews
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    stack: Option<Vec<String>>,
    /// Host names for the routes of a deployer, such as shop.example.com or *.example.com
    #[arg(long, value_name = "HOST", value_delimiter = ',')]
    hosts: Option<Vec<String>>,
    /// Ports that a deployer may publish, such as 8000 or 9000-9099
    #[arg(long, value_name = "PORT", value_delimiter = ',')]
    ports: Option<Vec<String>>,
    /// End all access of the user after this time, or 'never'
    #[arg(long, value_name = "TIME", value_parser = expiry)]
    expires: Option<u64>,
    /// Print only the token
    #[arg(short, long)]
    quiet: bool,
}

impl User {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        match self {
            User::Assign(assign) => assign.run(client).await,
            User::Conflicts(conflicts) => conflicts.run(client).await,
            User::Create(create) => create.run(client).await,
            User::Ls(listing) => listing.print(client.users().await?),
            User::Rm(rm) => rm.run(async |name| client.remove_user(name).await).await,
            User::Update(update) => {
                let mut change = update.settings.change()?;
                (change.new_token, change.revoke) = (update.new_token, update.revoke);
                if change == UpdateUser::default() {
                    anyhow::bail!("nothing to change; see 'minicloud user update --help'");
                }
                update
                    .settings
                    .print(&client.update_user(&update.name, &change).await?)
            }
        }
    }
}

impl Create {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        let change = self.settings.change()?;
        let implied = change.stacks.as_ref().map(|_| UserRole::Deployer);

        let mut user = CreateUser::default();
        (user.name, user.expires_in_ms) = (self.name, change.expires_in_ms.filter(|ms| *ms > 0));
        user.grants.role = change.role.or(implied).unwrap_or_default();
        user.grants.stacks = change.stacks.unwrap_or_default();
        user.grants.hosts = change.hosts.unwrap_or_default();
        user.grants.ports = change.ports.unwrap_or_default();
        self.settings.print(&client.create_user(&user).await?)
    }
}

impl Settings {
    fn change(&self) -> anyhow::Result<UpdateUser> {
        let list = |given: &Option<Vec<String>>| -> Option<Vec<String>> {
            let items = given.as_ref()?.iter().map(|item| item.trim().to_owned());
            Some(items.filter(|item| !item.is_empty()).collect())
        };
        let ranges =
            |ports: Vec<String>| ports.iter().map(|port| port.parse::<PortRange>()).collect();

        let mut change = UpdateUser::default();
        (change.role, change.expires_in_ms) = (self.role, self.expires);
        (change.stacks, change.hosts) = (list(&self.stack), list(&self.hosts));
        let ports: Result<_, String> = list(&self.ports).map(ranges).transpose();
        change.ports = ports.map_err(|error| anyhow::anyhow!("--ports: {error}"))?;
        Ok(change)
    }

    fn print(&self, changed: &ChangedUser) -> anyhow::Result<()> {
        warn(&changed.warnings);
        let name = &changed.user.name;
        let limit = match self.expires {
            Some(ms @ 1..) if u128::from(ms) < LOGIN_TOKEN_LIFE.as_millis() => {
                "until the user expires"
            }
            _ => "within a day",
        };
        match &changed.token {
            None => say!("{name}"),
            Some(token) if self.quiet => say!("{token}"),
            Some(token) => say!(
                "To log in as {name} ({}), run this command. It works once, {limit}:\n\n    minicloud login {token} {}",
                changed.user.grants.role,
                shell_word(&changed.address)
            ),
        }
        Ok(())
    }
}

fn role() -> impl TypedValueParser<Value = UserRole> {
    let roles = [
        PossibleValue::new("viewer"),
        PossibleValue::new("deployer"),
        PossibleValue::new("administrator").alias("admin"),
    ];
    PossibleValuesParser::new(roles).try_map(|role| role.parse::<UserRole>())
}

/// 0 means never.
fn expiry(text: &str) -> Result<u64, String> {
    match text {
        "never" => Ok(0),
        _ => match parse::duration_ms(text)? {
            0 => Err("use a time such as 1h, or 'never'".to_owned()),
            ms => Ok(ms),
        },
    }
}

fn expires(user: &UserSummary) -> String {
    match user.expires_at_ms {
        None => "never".to_owned(),
        Some(at) if at.0 <= milliseconds_now() => "expired".to_owned(),
        Some(at) => iso_time(at.0),
    }
}

fn stacks(user: &UserSummary) -> String {
    let granted = user.grants.stacks.join(",");
    match user.founded_stacks.join(",") {
        founded if founded.is_empty() => granted,
        founded => format!("{granted} ({founded})"),
    }
}

fn ports(user: &UserSummary) -> String {
    Vec::from_iter(user.grants.ports.iter().map(ToString::to_string)).join(",")
}

impl Listed for UserSummary {
    const COLUMNS: &'static [&'static str] = &[
        "NAME", "ROLE", "STACKS", "HOSTS", "PORTS", "LOGINS", "EXPIRES",
    ];
    const FILTERS: &'static [&'static str] = &["name", "role"];

    fn cells(&self) -> Vec<String> {
        let unused = if self.has_token { ", 1 token" } else { "" };
        vec![
            self.name.clone(),
            self.grants.role.to_string(),
            stacks(self),
            self.grants.hosts.join(","),
            ports(self),
            format!("{}{unused}", self.logins),
            expires(self),
        ]
    }

    fn handle(&self) -> String {
        self.name.clone()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        match key {
            "name" => self.name.contains(value),
            _ => value.parse() == Ok(self.grants.role),
        }
    }
}

impl Row for UserSummary {
    const FIELDS: &'static [Column<Self>] = &[
        ("Name", "NAME", |row| Field::text(&row.name)),
        ("Role", "ROLE", |row| Field::text(row.grants.role)),
        ("Stacks", "STACKS", |row| {
            Field::text(row.grants.stacks.join(","))
        }),
        ("Hosts", "HOSTS", |row| {
            Field::text(row.grants.hosts.join(","))
        }),
        ("Ports", "PORTS", |row| Field::text(ports(row))),
        ("Logins", "LOGINS", |row| Field::text(row.logins)),
        ("Expires", "EXPIRES", |row| Field::text(expires(row))),
    ];
}

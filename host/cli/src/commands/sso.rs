//! `sso`: sets the provider of OpenID Connect, and says what its people may do.

use std::path::PathBuf;

use anyhow::{Context, bail};
use clap::{Args, Subcommand};
use minicloud_client::Client;
use minicloud_client::types::{Base64, SetProvider, SignedIn, SsoSummary};
use minicloud_core::access::{Grants, PortRange, SsoRule, UserRole};
use minicloud_core::spec::FileKind;
use minicloud_node_base::text_file;

use crate::flags::names::Rm;
use crate::flags::parse;
use crate::format::choice::TextOrJson;
use crate::format::render::{facts, iso_time, one_line, print_json, table};
use crate::input::content;
use crate::terminal::output::{say, warn};

#[derive(Subcommand)]
pub(super) enum Sso {
    /// Give an address, a domain or a group a role, routes or previews
    Allow(Allow),
    /// Show the provider, the rules, and who is signed in
    #[command(alias = "list")]
    Ls {
        /// Output format
        #[arg(long, value_enum, default_value = "text")]
        format: TextOrJson,
    },
    /// Turn single sign-on off, and end all its sessions; the rules stay
    Off,
    /// End the sessions of one or more people
    Revoke(Rm),
    /// Remove one or more rules, and end the access that they have given
    #[command(alias = "remove")]
    Rm(Rm),
    /// Set the provider, and print the redirect URL that it must know
    Set(Set),
}

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud sso set --issuer URL --client-id ID --client-secret-file secret.txt

The dashboard must have a host name: see 'minicloud update --dashboard-host'.")]
pub(super) struct Set {
    /// URL of the provider, below which it has /.well-known/openid-configuration
    #[arg(long, value_name = "URL")]
    issuer: String,
    /// ID that the provider has given to the cluster
    #[arg(long, value_name = "ID")]
    client_id: String,
    /// File with the secret for this ID, or '-' for standard input
    #[arg(long, value_name = "FILE")]
    client_secret_file: Option<PathBuf>,
    /// Redirect URL, if browsers reach the dashboard at another port than the nodes have
    #[arg(long, value_name = "URL")]
    redirect_url: Option<String>,
    /// Scopes, separated by commas [default: openid,email,profile, and groups if the provider has it]
    #[arg(long, value_name = "SCOPE", value_delimiter = ',')]
    scopes: Vec<String>,
    /// Claim with the groups of a person, such as realm_access.roles [default: groups]
    #[arg(long, value_name = "NAME")]
    groups_claim: Option<String>,
    /// Trust only these certificates for the provider, in PEM format
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// A person must sign in again after this time [default: 12h]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    session: Option<u64>,
}

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud sso allow group:operations --role administrator
  minicloud sso allow dev@example.com --stack shop --hosts shop.example.com
  minicloud sso allow '*@example.com' --routes wiki.example.com --previews shop

A rule replaces the earlier one for the same people. A person gets what all matching rules give.")]
pub(super) struct Allow {
    /// Role in the dashboard: viewer, deployer or administrator [default: none, or deployer with --stack]
    #[arg(long, value_parser = |text: &str| text.parse::<UserRole>().map_err(|_| "use viewer, deployer or administrator"))]
    role: Option<UserRole>,
    /// Stacks of a deployer, separated by commas
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    stack: Vec<String>,
    /// Host names that a deployer may give to routes
    #[arg(long, value_name = "HOST", value_delimiter = ',')]
    hosts: Vec<String>,
    /// Ports that a deployer may publish
    #[arg(long, value_name = "PORT", value_delimiter = ',')]
    ports: Vec<PortRange>,
    /// Routes with access=sso that they may visit, as HOST or HOST/PATH
    #[arg(long, value_name = "ROUTE", value_delimiter = ',')]
    routes: Vec<String>,
    /// Stacks whose previews they may visit
    #[arg(long, value_name = "STACK", value_delimiter = ',')]
    previews: Vec<String>,
    /// A verified address, *@DOMAIN or group:NAME
    who: String,
}

impl Sso {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let current = client.sso().await?;

        match self {
            Sso::Allow(allow) => allow.run(client).await,
            Sso::Ls {
                format: TextOrJson::Json,
            } => print_json(&current),
            Sso::Ls {
                format: TextOrJson::Text,
            } => print(&current),
            Sso::Off => {
                client.remove_sso_provider().await?;
                say!("Single sign-on is off");
                Ok(())
            }
            Sso::Revoke(names) => {
                names
                    .run(async |name| client.revoke_sso_sessions(name).await)
                    .await
            }
            Sso::Rm(names) => {
                names
                    .run(async |who| client.remove_sso_rule(who).await)
                    .await
            }
            Sso::Set(set) => set.run(client).await,
        }
    }
}

impl Set {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        let secret = self
            .client_secret_file
            .map(|path| content::read(FileKind::Secret, "of the client", &path));
        let secret = secret
            .transpose()?
            .map(|bytes| minicloud_core::text::decode(&bytes))
            .transpose()
            .context("invalid client secret")?;
        if secret
            .as_ref()
            .is_some_and(|text| text.trim().is_empty() || text.trim().contains(char::is_control))
        {
            bail!("invalid client secret: its file must have one line of text");
        }

        let roots = self
            .ca
            .map(|path| text_file::read(&path).with_context(|| path.display().to_string()));
        let request = SetProvider {
            issuer: self.issuer,
            client_id: self.client_id,
            client_secret: secret.map(|text| Base64(text.into_bytes())),
            redirect_url: self.redirect_url,
            scopes: (!self.scopes.is_empty()).then(|| self.scopes.join(" ")),
            groups_claim: self.groups_claim,
            roots: roots.transpose()?,
            session_life_ms: self.session,
        };
        warn(&client.set_sso_provider(&request).await?.warnings);
        say!("{}", provider(&client.sso().await?));
        Ok(())
    }
}

impl Allow {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        let is_deployer =
            !(self.stack.is_empty() && self.hosts.is_empty() && self.ports.is_empty());
        let role = self.role.or(is_deployer.then_some(UserRole::Deployer));
        let grants = role.map(|role| Grants {
            role,
            stacks: self.stack,
            hosts: self.hosts,
            ports: self.ports,
        });
        let rule = SsoRule {
            who: self.who,
            grants,
            routes: self.routes,
            previews: self.previews,
        };

        warn(&client.put_sso_rule(&rule).await?.warnings);
        say!("{}", SsoRule::normal_who(&rule.who));
        Ok(())
    }
}

fn provider(sso: &SsoSummary) -> String {
    facts(&[
        (
            "Issuer",
            sso.issuer
                .clone()
                .unwrap_or_else(|| "none; see 'minicloud sso set --help'".to_owned()),
        ),
        ("Client ID", sso.client_id.clone().unwrap_or_default()),
        ("Redirect URL", sso.redirect_url.clone().unwrap_or_default()),
    ])
}

fn print(sso: &SsoSummary) -> anyhow::Result<()> {
    let rule = |rule: &SsoRule| {
        let role = rule.grants.as_ref().map(|grants| grants.role.to_string());
        let stacks = rule.grants.as_ref().map(|grants| grants.stacks.join(","));
        vec![
            rule.who.clone(),
            role.unwrap_or_default(),
            stacks.unwrap_or_default(),
            rule.routes.join(","),
            rule.previews.join(","),
        ]
    };
    let person = |person: &SignedIn| {
        vec![
            one_line(&person.name),
            person.groups.join(","),
            person.hosts.join(","),
            iso_time(person.expires_at_ms.0),
        ]
    };

    say!("{}\n", provider(sso));
    say!(
        "{}",
        table(
            &["WHO", "ROLE", "STACKS", "ROUTES", "PREVIEWS"],
            sso.rules.iter().map(rule).collect()
        )
    );
    if !sso.people.is_empty() {
        say!(
            "\n{}",
            table(
                &["SIGNED IN", "GROUPS", "AT", "UNTIL"],
                sso.people.iter().map(person).collect()
            )
        );
    }
    Ok(())
}

//! `preview allow`: relaxes the rules for the previews of one stack.

use clap::Args;
use minicloud_client::Client;
use minicloud_core::preview::Allowance;
use minicloud_core::spec::EgressRule;
use minicloud_core::units::format_size;

use crate::flags::parse;
use crate::format::render::{cores, facts};
use crate::terminal::output::{say, warn};

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud preview allow shop
  minicloud preview allow --egress api.stripe.com:443 --secret test_key shop
  minicloud preview allow --reset shop

Each flag adds to what is allowed. Whoever can deploy a preview of the stack gets all of it.")]
pub(crate) struct Allow {
    /// Outgoing connections, as for 'service create'; can be repeated
    #[arg(long, value_name = "RULE", value_delimiter = ',')]
    egress: Vec<EgressRule>,
    /// A network outside the preview that its services may join; can be repeated
    #[arg(long, value_name = "NAME")]
    network: Vec<String>,
    /// A secret of the cluster that its services may use; can be repeated
    #[arg(long, value_name = "NAME")]
    secret: Vec<String>,
    /// The same for a config
    #[arg(long, value_name = "NAME")]
    config: Vec<String>,
    /// A path on the nodes that its services may mount; can be repeated
    #[arg(long, value_name = "PATH")]
    bind: Vec<String>,
    /// Let its tasks call the routes of the cluster, including those of the original
    #[arg(long)]
    routes: bool,
    /// Publish its ports, at numbers that the cluster chooses; everybody can reach them
    #[arg(long)]
    ports: bool,
    /// Run its scheduled jobs
    #[arg(long)]
    schedules: bool,
    /// Let everybody visit it, unless it has data that is not scrubbed
    #[arg(long)]
    public: bool,
    /// Most tasks of a service [default: 1]
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    replicas: Option<u32>,
    /// Highest memory limit of a task [default: 1g]
    #[arg(long, value_name = "BYTES", value_parser = parse::size)]
    memory: Option<u64>,
    /// Highest CPU limit of a task [default: 1]
    #[arg(long, value_name = "CORES", value_parser = parse::cpu)]
    cpus: Option<u32>,
    /// Take back all that was allowed before
    #[arg(long)]
    reset: bool,
    /// Name of the original stack
    stack: String,
}

impl Allow {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let settings = client.preview_settings().await?;
        let old = settings.allowance(&self.stack);
        let mut new = if self.reset {
            Allowance::default()
        } else {
            old.clone()
        };

        add(&mut new.egress, self.egress);
        new.egress.retain(|rule| *rule != EgressRule::None);
        add(&mut new.networks, self.network);
        add(&mut new.secrets, self.secret);
        add(&mut new.configs, self.config);
        add(&mut new.binds, self.bind);
        new.routes |= self.routes;
        new.ports |= self.ports;
        new.schedules |= self.schedules;
        new.public |= self.public;
        new.replicas = self.replicas.or(new.replicas);
        new.memory_bytes = self.memory.or(new.memory_bytes);
        new.cpu_millis = self.cpus.or(new.cpu_millis);
        if new != old {
            warn(&client.allow_previews(&self.stack, &new).await?.warnings);
        }

        let flags = [
            (new.routes, "routes"),
            (new.ports, "ports"),
            (new.schedules, "schedules"),
            (new.public, "public"),
        ];
        let flags = Vec::from_iter(
            flags
                .iter()
                .filter(|(is_on, _)| *is_on)
                .map(|(_, name)| *name),
        );
        let limits = format!(
            "{} of each service, with {} and {} CPU",
            new.replicas(),
            format_size(new.memory_bytes()),
            cores(new.cpu_millis())
        );
        let lines = [
            ("Domain", settings.domain().to_owned()),
            ("Tasks", limits),
            (
                "Egress",
                Vec::from_iter(new.egress.iter().map(ToString::to_string)).join(", "),
            ),
            ("Networks", new.networks.join(", ")),
            ("Secrets", new.secrets.join(", ")),
            ("Configs", new.configs.join(", ")),
            ("Bind mounts", new.binds.join(", ")),
            ("Also", flags.join(", ")),
        ];
        say!("{}", facts(&lines));
        Ok(())
    }
}

fn add<T: PartialEq>(list: &mut Vec<T>, more: Vec<T>) {
    for item in more {
        if !list.contains(&item) {
            list.push(item);
        }
    }
}

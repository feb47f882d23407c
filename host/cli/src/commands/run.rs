//! `run`: runs one task in the foreground.
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{CreateService, Mode};
use minicloud_core::limits::NAME_CHARS_MAX;
use minicloud_core::spec::RestartCondition;

use crate::flags::parse;
use crate::flags::service::{ResourceFlags, misplaced_flags};
use crate::flags::task::TaskFlags;
use crate::image::argument::ImageArgument;
use crate::image::data_paths;
use crate::local_node::connect;
use crate::local_node::data_dir::Choice;
use crate::one_off::{self, Afterwards, Input, LABEL, OneOff, generated_name};
use crate::runtime::block_on;
use crate::terminal::exit::Exit;
use crate::terminal::interrupt::Signals;
use crate::terminal::output::{Escaping, warn};

const EXAMPLES: &str = "\
Examples:
  minicloud run --rm ./hello.wasm
  minicloud run --rm --network back -e LEVEL=debug ./check.wasm --all
  minicloud run --rm --secret password -e DB=db ./migrate.wasm
  minicloud run --rm -i ./resize.wasm < photo.png > small.png
  minicloud run -d --name night ./convert.wasm; minicloud service logs -f night

This command prints what the task writes, and exits with the exit code of the task. The exit code is
134 if the task trapped, and 125 if it did not run or if output was lost. Ctrl-C stops the task;
pressing it again ends this command immediately. Networks must be attachable.

IMAGE is a name from 'minicloud images', a name with a registry, or the path of a component file.
Put flags before IMAGE. Everything after it is passed to the task as arguments.";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct Run {
    /// Automatically remove the service when the task has ended
    #[arg(long, conflicts_with = "detach")]
    rm: bool,
    /// Run the task in the background, and print the ID of its service
    #[arg(short, long)]
    detach: bool,
    /// Pass standard input to the task; otherwise its input is empty
    #[arg(short, long, conflicts_with = "detach")]
    interactive: bool,
    /// Do not escape the control characters of the task on a terminal
    #[arg(long, conflicts_with = "detach")]
    raw: bool,
    /// Name of the service [default: generated from the name of the image]
    #[arg(long)]
    name: Option<String>,
    /// Time that the task has to stop before it is killed [default: 10s]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    stop_grace_period: Option<u64>,
    #[command(flatten)]
    task: TaskFlags,
    #[command(flatten)]
    resources: ResourceFlags,
}

impl Run {
    pub(super) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let result = block_on(async { self.execute(&connect::client(choice).await?).await });
        result.map_err(one_off::with_exit_code)
    }

    async fn execute(self, client: &Client) -> anyhow::Result<()> {
        let one_off = OneOff {
            input: if self.interactive {
                Input::Standard
            } else {
                Input::Empty
            },
            escaping: Escaping::unless(self.raw),
            afterwards: match (self.rm, self.detach) {
                (_, true) => Afterwards::Detach,
                // The volumes of a chosen name may be those of an earlier service.
                (true, _) if self.name.is_some() => Afterwards::Remove,
                (true, _) => Afterwards::RemoveWithVolumes,
                _ => Afterwards::Keep,
            },
        };
        let is_unnamed = self.name.is_none();
        let mut service = self.request()?;
        if is_unnamed && client.is_remote() {
            let user = client.own_user().await?.unwrap_or_default();
            if let (Some(stack), Some(name)) = (user.grants.stacks.first(), &mut service.name) {
                // The random part of the name is at its end.
                let excess = (stack.len() + 1 + name.len()).saturating_sub(NAME_CHARS_MAX);
                *name = format!("{stack}_{}", name.get(excess..).unwrap_or_default());
            }
        }
        warn(&misplaced_flags::<Run>(&service.image, &service.args));

        // From now on, a signal stops the task, but it does not end this program before the service
        // is removed.
        let mut signals = Signals::listen()?;
        let image = tokio::select! {
            image = ImageArgument::new(&service.image).resolve(client) => image?,
            code = signals.next() => return Err(Exit { code, reason: None }.into()),
        };
        service.image = image.image;
        service.image_name = image.name;
        tokio::select! {
            warnings = data_paths::warnings(client, &service.image, &service.mounts, &service.args) => warn(&warnings),
            code = signals.next() => return Err(Exit { code, reason: None }.into()),
        }

        one_off.run(client, service, signals).await
    }

    /// The request for the API. It contains the image as the user typed it.
    fn request(self) -> anyhow::Result<CreateService> {
        let mut change = self.resources.change();
        change.stop_grace_ms = self.stop_grace_period;
        change.restart.condition = Some(RestartCondition::None);

        let mut service = self.task.request(change)?;
        service.labels.insert(LABEL.to_owned(), "true".to_owned());
        Ok(CreateService {
            name: Some(self.name.unwrap_or_else(|| generated_name(&service.image))),
            mode: Mode::ReplicatedJob,
            foreground: true,
            console: !self.detach,
            ..service
        })
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::one_off::SUFFIX_CHARS;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        run: Run,
    }

    fn read(line: &str) -> CreateService {
        Line::try_parse_from(std::iter::once("run").chain(line.split(' ')))
            .unwrap()
            .run
            .request()
            .unwrap()
    }

    #[test]
    fn the_service_is_a_job_with_one_task_that_is_not_restarted() {
        let service = read("./build/Hello.wasm --all");
        assert_eq!(
            (
                service.mode,
                service.replicas,
                service.change.restart.condition
            ),
            (Mode::ReplicatedJob, None, Some(RestartCondition::None))
        );
        assert_eq!(
            (service.image.as_str(), service.args.as_slice()),
            ("./build/Hello.wasm", ["--all".to_owned()].as_slice())
        );
        assert!(service.foreground && service.labels.contains_key(LABEL));

        let name = service.name.unwrap();
        assert!(
            name.starts_with("hello-") && name.len() == "hello-".len() + SUFFIX_CHARS,
            "{name}"
        );
        assert_ne!(generated_name("a"), generated_name("a"));
        assert!(generated_name("127.0.0.1:5000/é:v1").starts_with("run-"));
    }

    #[test]
    fn every_flag_reaches_the_request() {
        let service = read(
            "--rm --name n --network a --network b -p 8000:80 -e A=1 --hostname h --mount source=data,target=/data \
             --constraint node.role==worker -l x=y --stop-grace-period 2s --limit-memory 64m --secret password \
             --config source=settings,target=/etc/web,mode=0400 redis",
        );
        assert_eq!(
            (
                service.name.as_deref(),
                service.networks.len(),
                service.ports.len()
            ),
            (Some("n"), 2, 1)
        );
        assert_eq!(
            (
                service.env["A"].as_str(),
                service.change.hostname.as_deref(),
                service.mounts.len()
            ),
            ("1", Some("h"), 1)
        );
        assert_eq!(
            (
                service.constraints.len(),
                service.labels["x"].as_str(),
                service.change.stop_grace_ms
            ),
            (1, "y", Some(2_000))
        );
        assert_eq!(service.change.limit_memory_bytes, Some(64 << 20));
        assert_eq!(
            (service.secrets[0].source.as_str(), service.configs[0].mode),
            ("password", Some(0o400))
        );
    }

    #[test]
    fn rm_and_detach_cannot_be_combined() {
        assert!(Line::try_parse_from(["run", "--rm", "-d", "rng"]).is_err());
    }
}

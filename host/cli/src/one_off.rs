//! Runs one task in the foreground, for `run`, `compose run` and `compose exec`.
//!
//! The task is a job that is never restarted, so `service ls` and `service ps` show it too.
mod console;
mod foreground;
mod outcome;
mod password;

use std::hash::{BuildHasher, RandomState};
use std::pin::pin;
use std::time::Duration;

use anyhow::bail;
use minicloud_client::Client;
use minicloud_client::types::{CreateService, ErrorKind, RemoveVolume};
use tokio::time::{sleep, timeout};

use crate::flags::service::WaitFlags;
use crate::rollout::progress::wait_for_removal;
use crate::terminal::exit::Exit;
use crate::terminal::interrupt::Signals;
use crate::terminal::output::{Closed, Escaping, say, warn};
pub(crate) use console::Input;
use foreground::Patience;
use outcome::NOT_RUN;

/// Label of the services of such tasks.
pub(crate) const LABEL: &str = "minicloud.run";
/// Maximum length of the image name in the name of the service, in characters.
const IMAGE_CHARS_MAX: usize = 40;

/// How long a request may still take after the user has asked to end this command.
const ANSWER_WAIT_AFTER_SIGNAL: Duration = Duration::from_secs(2);

/// Length of the random suffix in the name of the service, in characters.
pub(crate) const SUFFIX_CHARS: usize = 6;
const SUFFIX_ALPHABET: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";

#[derive(Clone, Copy)]
pub(crate) struct OneOff {
    pub input: Input,
    pub escaping: Escaping,
    pub afterwards: Afterwards,
}

/// What happens to the service.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Afterwards {
    Keep,
    Remove,
    /// Also removes the volumes that are named after the service. Only for a name from [`generated_name`].
    RemoveWithVolumes,
    /// This command prints its id, and does not wait.
    Detach,
}

impl OneOff {
    /// The exit code of the task is returned as an error.
    pub(crate) async fn run(
        self,
        client: &Client,
        service: CreateService,
        mut signals: Signals,
    ) -> anyhow::Result<()> {
        let OneOff {
            input,
            escaping,
            afterwards,
        } = self;

        // After a signal, the service may exist already, so the answer is still needed.
        let mut creating = pin!(client.create_service(&service));
        let (created, signal) = tokio::select! {
            created = &mut creating => (created?, None),
            code = signals.next() => match timeout(ANSWER_WAIT_AFTER_SIGNAL, creating).await {
                Ok(created) => (created?, Some(code)),
                Err(_) => {
                    let reason = "the cluster has not answered; see 'minicloud service ls' for whether the task runs";
                    return Err(Exit::new(code, reason).into());
                }
            },
        };
        warn(&created.warnings);
        if afterwards == Afterwards::Detach {
            say!("{}", created.id);
            return Ok(());
        }

        let name = &created.name;
        let (result, patience) =
            foreground::attach(client, name, input, escaping, &mut signals, signal).await;
        if afterwards == Afterwards::Keep {
            return result;
        }

        let removing = async {
            match client.remove_service(name).await {
                Err(error) if error.kind() != Some(ErrorKind::NotFound) => {
                    return Err(error.to_string());
                }
                _ if afterwards == Afterwards::RemoveWithVolumes => {
                    remove_volumes(client, name).await
                }
                _ => {}
            }
            Ok(())
        };
        let removed = tokio::select! {
            removed = removing => removed,
            () = sleep(ANSWER_WAIT_AFTER_SIGNAL), if patience == Patience::Over => Err("the cluster has not answered".to_owned()),
            _ = signals.next() => Err("interrupted".to_owned()),
        };
        match removed {
            Err(reason) if result.is_ok() => bail!("cannot remove service {name}: {reason}"),
            Err(_) => warn(&[format!(
                "service {name} may still exist; remove it with 'minicloud service rm {name}'"
            )]),
            Ok(()) => {}
        }
        result
    }
}

/// The node names the volume for a `VOLUME` after its service.
async fn remove_volumes(client: &Client, service: &str) {
    let request = RemoveVolume { purge: true };

    let prefix = format!("{service}-");
    let mut volumes = client.volumes().await.unwrap_or_default();
    volumes.retain(|volume| volume.name.starts_with(&prefix));

    for volume in volumes {
        let removing = async {
            // A volume is in use until its service is gone.
            wait_for_removal(client, service, WaitFlags::QUIET).await?;
            anyhow::Ok(client.remove_volume(&volume.name, &request).await?)
        };
        if let Err(error) = removing.await {
            warn(&[format!("cannot remove the volume {}: {error}", volume.name)]);
        }
    }
}

/// Gives an error of this command an exit code that differs from the usual ones of tasks.
pub(crate) fn with_exit_code(error: anyhow::Error) -> anyhow::Error {
    if error.is::<Exit>() || error.is::<Closed>() {
        error
    } else {
        Exit::new(NOT_RUN, format!("{error:#}")).into()
    }
}

/// A name for the service, such as `hello-x7k2p9`. It has a random suffix, because the same image
/// may run several times.
pub(crate) fn generated_name(image: &str) -> String {
    let file = image.rsplit('/').next().unwrap_or(image);
    let stem = file
        .split(['.', ':', '@'])
        .next()
        .unwrap_or(file)
        .to_ascii_lowercase();
    let name: String = stem
        .chars()
        .map(|c| if c.is_ascii_alphanumeric() { c } else { '-' })
        .take(IMAGE_CHARS_MAX)
        .collect();
    let name = match name.trim_matches('-') {
        "" => "run",
        name => name,
    };

    let mut random = RandomState::new().hash_one(image);
    let mut suffix = String::new();
    for _ in 0..SUFFIX_CHARS {
        suffix.push(char::from(SUFFIX_ALPHABET[(random % 36) as usize]));
        random /= 36;
    }
    format!("{name}-{suffix}")
}

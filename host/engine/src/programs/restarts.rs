//! Starts a program again when it ends, for the shell's `supervisord`. The shell itself can wait for only one program.
use minicloud_core::task::Exit;
use tokio::time::{Instant, sleep};

use super::{Programs, Streams};
use crate::guest::capability::programs::Program;
use crate::limits::{PROGRAM_EARLY_ENDS_MAX, PROGRAM_RESTART_DELAY, PROGRAM_STABLE_TIME};

/// Has the exit codes after which a program stays ended, with commas between them.
const VARIABLE: &str = "MINICLOUD_RESTART_UNLESS";

impl Programs {
    /// Returns the last exit code. The error ends the task.
    pub(super) async fn restarting(
        self,
        mut program: Program,
        streams: Streams,
    ) -> Result<u8, Exit> {
        let Some(index) = program.env.iter().position(|(name, _)| name == VARIABLE) else {
            return Ok(self.program(program, streams).await);
        };
        let (_, final_codes) = program.env.remove(index);
        let (command, context) = (program.args.join(" "), &self.context);

        let mut early_ends = 0;
        loop {
            let started = Instant::now();
            let code = self.clone().program(program.clone(), streams.clone()).await;
            let is_final = final_codes
                .split(',')
                .any(|it| it.trim().parse() == Ok(code));
            if is_final || context.lifecycle.is_stopping() {
                return Ok(code);
            }

            early_ends = match started.elapsed() < PROGRAM_STABLE_TIME {
                true => early_ends + 1,
                false => 0,
            };
            let ended = format!("minicloud: '{command:.100}' has ended with the exit code {code}");
            if early_ends >= PROGRAM_EARLY_ENDS_MAX {
                context.log_error(&format!("{ended} and keeps ending, so the task fails"));
                return Err(Exit::Failed {
                    code: code.max(1).into(),
                });
            }

            context.log_error(&format!("{ended}, and starts again"));
            sleep(PROGRAM_RESTART_DELAY).await;
            if context.lifecycle.is_stopping() {
                return Ok(code);
            }
        }
    }
}

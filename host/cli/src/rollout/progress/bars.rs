//! The progress on a terminal: the total, and below it a bar for each task.
use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressStyle};
use minicloud_client::types::{Progress, ProgressTask};
use minicloud_core::task::TaskState;

use super::TASKS_SHOWN_MAX;
use super::lines::{overall, update};
use crate::format::render::one_line;

/// Number of task states from `new` to `running`.
const STEPS: u64 = TaskState::Running as u64;

pub(super) struct Bars {
    screen: MultiProgress,
    overall: ProgressBar,
    tasks: Vec<ProgressBar>,
}

impl Default for Bars {
    fn default() -> Self {
        let screen = MultiProgress::with_draw_target(ProgressDrawTarget::stdout());
        let overall = screen.add(ProgressBar::new(1).with_style(style("{msg}")));
        Bars {
            screen,
            overall,
            tasks: Vec::new(),
        }
    }
}

impl Bars {
    pub(super) fn show(&mut self, progress: &Progress) {
        let has_many_tasks = progress.tasks.len() > TASKS_SHOWN_MAX;
        let shown: &[ProgressTask] = if has_many_tasks { &[] } else { &progress.tasks };

        self.overall.set_style(if has_many_tasks {
            style("{msg} [{bar:50}]").progress_chars("=> ")
        } else {
            style("{msg}")
        });
        let (done, total) = match progress.job {
            Some(job) => (job.completed, job.total),
            None => (progress.running, progress.desired),
        };
        self.overall.set_length(total.into());
        self.overall.set_position(done.into());

        let mut message = overall(progress);
        let update = update(progress);
        if !update.is_empty() {
            message = format!("{message}; {update}");
        }
        self.overall.set_message(one_line(&message));

        while self.tasks.len() > shown.len() {
            if let Some(bar) = self.tasks.pop() {
                self.screen.remove(&bar);
            }
        }
        while self.tasks.len() < shown.len() {
            self.tasks.push(self.screen.add(ProgressBar::new(STEPS)));
        }
        for (bar, task) in self.tasks.iter().zip(shown) {
            draw(bar, task);
        }
    }

    /// Stops updating the bars, and leaves them on the screen.
    pub(super) fn finish(self) {
        for bar in &self.tasks {
            bar.abandon();
        }
        self.overall.abandon();
    }
}

fn draw(bar: &ProgressBar, task: &ProgressTask) {
    bar.set_prefix(format!("{}: {:<9}", one_line(&task.name), task.state));
    if task.error.is_empty() {
        bar.set_style(style("{prefix} [{bar:50}]").progress_chars("=> "));
        bar.set_position((task.state as u64).min(STEPS));
    } else {
        bar.set_style(style("{prefix} {msg}"));
        bar.set_message(one_line(&task.error));
    }
}

fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).expect("the templates are constants")
}

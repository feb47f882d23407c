//! Decides which migrations a database needs. Pure, so whatever it refuses is refused before any change.

mod alembic;

use crate::history::{History, Record};
use crate::layout::{Entry, Layout, Tool};
use crate::name::{Form, Name};
use crate::tools::{Ledger, Verdict};

/// A longer number is a date, which tools sort correctly as text.
const COUNTER_MAX: u128 = 9_999_999;

#[derive(Default)]
pub struct Plan<'l> {
    /// The files that the database has without a record of the job, and who has applied them.
    pub adopted: Vec<(&'l Entry, &'static str)>,
    pub steps: Vec<Step<'l>>,
    pub warnings: Vec<String>,
    /// The number of files that the database has, including the adopted ones.
    pub applied: usize,
}

pub struct Step<'l> {
    pub entry: &'l Entry,
    /// The number of statements at its start that the database has already.
    pub skipped: usize,
    /// The digest in the record that this run replaces.
    pub replaces: Option<String>,
}

enum State<'l> {
    Recorded,
    AppliedBy(&'static str),
    Pending(Step<'l>),
    /// It need not run, and gets no record.
    Idle,
}

struct Planner<'l, 'h> {
    layout: &'l Layout,
    history: &'h History,
    /// The records of files that the image lacks. That alone is fine: the image is older.
    missing: Vec<(&'h str, Name, &'h Record)>,
    warnings: Vec<String>,
}

impl<'l> Plan<'l> {
    pub fn new(layout: &'l Layout, history: &History) -> Result<Self, String> {
        let mut planner = Planner::new(layout, history);
        let mut states = Vec::new();
        for entry in &layout.entries {
            states.push(planner.state(entry)?);
        }
        planner.choose_baseline(&mut states);
        planner.check_order(&states)?;

        let mut plan = Self::default();
        for (entry, state) in layout.entries.iter().zip(states) {
            plan.applied += usize::from(state.is_applied());
            match state {
                State::AppliedBy(tool) => plan.adopted.push((entry, tool)),
                State::Pending(step) => plan.steps.push(step),
                State::Recorded | State::Idle => {}
            }
        }
        planner.check_steps(&plan.steps)?;

        for (path, reason) in &layout.left_out {
            plan.warnings.push(format!("{path} does not run: {reason}"));
        }
        plan.warnings.extend(planner.warnings);
        Ok(plan)
    }
}

impl State<'_> {
    fn is_applied(&self) -> bool {
        matches!(self, Self::Recorded | Self::AppliedBy(_))
    }
}

impl<'l, 'h> Planner<'l, 'h> {
    fn new(layout: &'l Layout, history: &'h History) -> Self {
        let mut missing = Vec::new();
        for (path, record) in &history.records {
            if !layout.entries.iter().any(|entry| entry.path() == path) {
                missing.push((path.as_str(), Name::of(path), record));
            }
        }

        Self {
            layout,
            history,
            missing,
            warnings: Vec::new(),
        }
    }

    fn state(&mut self, entry: &'l Entry) -> Result<State<'l>, String> {
        let (path, record) = (entry.path(), self.history.records.get(entry.path()));
        // A user empties the digest to accept a change of the file.
        if record.is_some_and(|one| one.sha256 == entry.migration.sha256 || one.sha256.is_empty()) {
            return Ok(State::Recorded);
        }

        let pending = |skipped| {
            State::Pending(Step {
                entry,
                skipped,
                replaces: record.map(|record| record.sha256.clone()),
            })
        };
        if !entry.migration.script.revisions.is_empty() {
            self.check_no_failure()?;
            return Ok(match alembic::progress(entry, self.layout, self.history)? {
                Some(skipped) => pending(skipped),
                None => State::AppliedBy("Alembic"),
            });
        }
        match record {
            Some(_) if entry.name.form == Form::Repeatable => return Ok(pending(0)),
            Some(_) if entry.migration.sha256.is_empty() => {
                return Err(entry.objection.clone().unwrap_or_default());
            }
            Some(_) => return Err(changed(path, "it was applied")),
            None if entry.is_empty() => return Ok(State::Idle),
            None => self.check_no_failure()?,
        }

        if let Some(state) = self.ask_tools(entry)? {
            return Ok(state);
        }
        Ok(self.find_earlier_name(entry)?.unwrap_or_else(|| pending(0)))
    }

    fn check_no_failure(&self) -> Result<(), String> {
        for ledger in &self.history.ledgers {
            if let Some(key) = ledger.failed() {
                let (tool, table) = (ledger.table.tool, ledger.table.name);
                return Err(format!(
                    "{tool} has not finished its migration {key}: \
                     complete or undo it, and correct its row in the table {table}"
                ));
            }
        }
        Ok(())
    }

    fn ask_tools(&mut self, entry: &Entry) -> Result<Option<State<'l>>, String> {
        let (path, mut refusal) = (entry.path(), None);

        for ledger in &self.history.ledgers {
            let (tool, table) = (ledger.table.tool, ledger.table.name);
            match ledger.verdict(entry) {
                Verdict::Applied => return Ok(Some(State::AppliedBy(tool))),
                Verdict::PassedOver => {
                    self.warnings.push(format!(
                        "{path} does not run, because {tool} has passed over it and applied a later one"
                    ));
                    return Ok(Some(State::Idle));
                }
                Verdict::Changed => refusal = Some(changed(path, &format!("{tool} applied it"))),
                Verdict::Doubtful => {
                    refusal = Some(format!(
                        "{path} may be applied according to the table {table}, but it is not in the \
                         format of {tool}: remove it if it is applied, and otherwise give it a higher version"
                    ));
                }
                Verdict::Unknown => {}
            }
        }

        // If the job has migrated the database in spite of the table, that table is about other files.
        let is_first_run = self.history.records.is_empty();
        refusal.filter(|_| is_first_run).map_or(Ok(None), Err)
    }

    /// A file with a new name must not run a second time.
    fn find_earlier_name(&self, entry: &Entry) -> Result<Option<State<'l>>, String> {
        let (path, mut refusal) = (entry.path(), None);
        if entry.name.form == Form::Repeatable {
            return Ok(None);
        }

        for (old, name, record) in &self.missing {
            let has_content = record.sha256 == entry.migration.sha256 && !record.sha256.is_empty();
            let has_version = self.layout.is_same_version(name, &entry.name);
            if has_content && (has_version || name.has_version_of(&entry.name)) {
                return Ok(Some(State::AppliedBy("minicloud")));
            } else if has_content {
                refusal = Some(format!(
                    "{path} is applied under the name {old}: restore that name, \
                     or add a comment to the file if it must run again"
                ));
            } else if has_version && !name.has_undo_word() {
                refusal = Some(format!(
                    "{path} has the version of {old}, which is applied: \
                     restore that file, and give the new one a higher version"
                ));
            }
        }
        refusal.map_or(Ok(None), Err)
    }

    /// A new database begins with Flyway's last baseline. Any other ignores those that it has not run.
    fn choose_baseline(&self, states: &mut [State<'l>]) {
        let entries = &self.layout.entries;
        let is_baseline = |name: &&Name| name.form == Form::Baseline;
        let mut applied = Vec::from_iter(self.missing.iter().map(|(_, name, _)| name));
        let mut pending = Vec::new();
        for (entry, state) in entries.iter().zip(states.iter()) {
            match state {
                State::Pending(_) => pending.push(&entry.name),
                State::Idle => {}
                State::Recorded | State::AppliedBy(_) => applied.push(&entry.name),
            }
        }

        let is_new = applied.is_empty() && !self.history.ledgers.iter().any(Ledger::has_rows);
        let candidates = if is_new { pending } else { applied };
        let versions = candidates.into_iter().filter(is_baseline);
        let baseline = versions.map(|name| &name.version).max();

        for (Entry { name, .. }, state) in entries.iter().zip(states) {
            let is_idle = match name.form {
                Form::Baseline => !is_new || Some(&name.version) != baseline,
                Form::Versioned => Some(&name.version) <= baseline,
                _ => false,
            };
            if is_idle && matches!(state, State::Pending(_)) {
                *state = State::Idle;
            }
        }
    }

    /// Looks for a new file that precedes an applied one, as after the merge of two branches.
    fn check_order(&mut self, states: &[State<'l>]) -> Result<(), String> {
        let has_strict_tool = self.history.ledgers.iter().any(Ledger::needs_order);
        let is_strict = has_strict_tool || matches!(self.layout.tool, Tool::Flyway | Tool::Goose);

        let mut last_applied = None;
        for (entry, state) in self.layout.entries.iter().zip(states).rev() {
            let (path, name) = (entry.path(), &entry.name);
            if name.form == Form::Repeatable || name.version.is_empty() {
                continue;
            }

            match (state, last_applied) {
                (State::Pending(_), Some(_)) if entry.objection.is_some() => {}
                (State::Pending(_), Some(later)) if is_strict => {
                    return Err(format!(
                        "{path} is new, but the later {later} is applied: give it a higher version"
                    ));
                }
                (State::Pending(_), Some(later)) => self.warnings.push(format!(
                    "{path} runs after {later} here, but before it on a new database"
                )),
                (state, None) if state.is_applied() => last_applied = Some(path),
                _ => {}
            }
        }
        Ok(())
    }

    fn check_steps(&self, steps: &[Step<'l>]) -> Result<(), String> {
        for Step { entry, .. } in steps {
            if let Some(objection) = &entry.objection {
                return Err(objection.clone());
            }

            let is_twin = |other: &&Entry| {
                other.path() != entry.path()
                    && self.layout.is_same_version(&other.name, &entry.name)
            };
            if let Some(twin) = self.layout.entries.iter().find(is_twin) {
                let (path, twin) = (entry.path(), twin.path());
                return Err(format!(
                    "{path} has the same version as {twin}: give the newer one a higher version"
                ));
            }
        }

        if !matches!(self.layout.tool, Tool::Dbmate | Tool::Diesel | Tool::Prisma) {
            return Ok(());
        }
        let counter = |step: &Step| {
            let number = step.entry.name.diesel_version().parse::<u128>().ok();
            number.filter(|number| *number <= COUNTER_MAX)
        };
        for (first, second) in steps.iter().zip(steps.iter().skip(1)) {
            if counter(second).is_some() && counter(first) > counter(second) {
                let (first, second) = (first.entry.path(), second.entry.path());
                return Err(format!(
                    "their tool would run {first} before {second}: give all numbers the same length"
                ));
            }
        }
        Ok(())
    }
}

fn changed(path: &str, event: &str) -> String {
    format!("{path} has changed since {event}: restore it, and put the change in a new file")
}

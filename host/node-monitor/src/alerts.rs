//! Decides when the webhook hears of a problem, and of its end.
//!
//! A change counts only after [`ALERT_DELAY`], so a restart or a short flap sends nothing. The caller keeps the
//! set of alerts that the webhook knows.
use std::collections::{BTreeMap, BTreeSet};

use minicloud_client::types::Problem;
use minicloud_core::limits::ALERTS_MAX;
use minicloud_core::monitoring::Alert;
use minicloud_core::time::Timestamp;
use serde_json::{Value, json};

use crate::diagnosis::Kind;
use crate::limits::{ALERT_DELAY, ALERTS_PER_CHECK_MAX};

/// The alerts that are about to begin or to end, and since when.
#[derive(Default)]
pub struct Pending(BTreeMap<Alert, Timestamp>);

/// A message for the webhook.
#[derive(Debug, PartialEq)]
pub struct Notice {
    pub alert: Alert,
    /// `None` if the problem is over.
    pub problem: Option<Problem>,
}

impl Pending {
    /// Returns the messages that are due. They stay due until `known` reflects them. A hidden problem does not end.
    pub fn due(
        &mut self,
        problems: Vec<Problem>,
        known: &BTreeSet<Alert>,
        is_hidden: impl Fn(&Alert) -> bool,
        now: Timestamp,
    ) -> Vec<Notice> {
        let problems = problems
            .into_iter()
            .filter(|problem| needs_a_person(&problem.kind));
        let current = Vec::from_iter(problems.map(|problem| (alert_of(&problem), Some(problem))));
        let alerts = BTreeSet::from_iter(current.iter().map(|(alert, _)| alert.clone()));
        let ended = known
            .difference(&alerts)
            .filter(|alert| !is_hidden(alert))
            .map(|alert| (alert.clone(), None));

        let begun = current
            .into_iter()
            .filter(|(alert, _)| !known.contains(alert));
        let begun = begun.take(ALERTS_MAX.saturating_sub(known.len()));

        let (mut earlier, mut due) = (std::mem::take(&mut self.0), Vec::new());
        for (alert, problem) in begun.chain(ended) {
            let since = earlier.remove(&alert).unwrap_or(now).min(now);
            let is_new = self.0.insert(alert.clone(), since).is_none();
            if is_new && now.since(since) >= ALERT_DELAY && due.len() < ALERTS_PER_CHECK_MAX {
                due.push(Notice { alert, problem });
            }
        }
        due
    }

    /// Call this after a message was delivered, so that the opposite one has its own delay.
    pub fn delivered(&mut self, notice: Notice, known: &mut BTreeSet<Alert>) {
        self.0.remove(&notice.alert);
        match notice.problem {
            Some(_) => known.insert(notice.alert),
            None => known.remove(&notice.alert),
        };
    }
}

impl Notice {
    /// Slack and Mattermost show `text`, and Discord shows `content`. Neither may mention anyone, because
    /// a task chooses parts of the summary.
    pub fn body(&self, cluster: &str, now: Timestamp) -> Value {
        let Alert {
            kind,
            subject,
            name,
            ..
        } = &self.alert;
        let text = match &self.problem {
            Some(problem) => format!("{} {}", problem.summary, problem.advice),
            None => format!(
                "Resolved: {} ({}).",
                kind.replace('_', " "),
                format!("{subject} {name}").trim_end()
            ),
        };
        let escaped = text
            .replace('&', "&amp;")
            .replace('<', "&lt;")
            .replace('>', "&gt;");

        json!({
            "status": if self.problem.is_some() { "firing" } else { "resolved" },
            "cluster": cluster,
            "at_ms": now,
            "kind": kind,
            "subject": subject,
            "name": name,
            "severity": self.problem.as_ref().map(|problem| problem.severity),
            "summary": self.problem.as_ref().map(|problem| &problem.summary),
            "advice": self.problem.as_ref().map(|problem| &problem.advice),
            "text": escaped.replace('@', "@\u{200b}"),
            "content": format!("{text:.1900}"),
            "allowed_mentions": { "parse": [] },
        })
    }
}

/// Whether this is the problem that a manager reports although it does not lead.
pub fn is_about_quorum(kind: &str) -> bool {
    kind.parse() == Ok(Kind::NoQuorum)
}

fn needs_a_person(kind: &str) -> bool {
    kind.parse()
        .is_ok_and(|kind: Kind| kind <= Kind::BackupFailing)
}

fn alert_of(problem: &Problem) -> Alert {
    Alert {
        kind: problem.kind.clone(),
        subject: problem.subject.clone(),
        name: problem.name.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks every two seconds, with a problem of this kind during some seconds. Returns the messages.
    fn messages(kind: &str, during: impl Fn(u64) -> bool) -> Vec<(u64, bool)> {
        let (mut pending, mut known, mut sent) = (Pending::default(), BTreeSet::new(), Vec::new());
        for second in (0..100).step_by(2) {
            let problems = Vec::from_iter(during(second).then(|| Problem {
                kind: kind.to_owned(),
                ..Problem::default()
            }));
            for notice in pending.due(
                problems,
                &known,
                |_| (70..80).contains(&second),
                Timestamp(second * 1_000),
            ) {
                sent.push((second, notice.problem.is_some()));
                pending.delivered(notice, &mut known);
            }
        }
        sent
    }

    #[test]
    fn a_lasting_problem_is_reported_once_and_so_is_its_end() {
        assert_eq!(
            messages("node_down", |at| at < 50),
            [(10, true), (60, false)]
        );
        assert_eq!(
            messages("node_down", |at| at < 11),
            [(10, true), (22, false)]
        );
        assert_eq!(
            messages("disk_full", |at| at < 66),
            [(10, true), (90, false)]
        );
        assert_eq!(messages("crashing", |at| at % 20 != 18), [(10, true)]);
        assert_eq!(messages("node_down", |at| at % 10 < 6), []);
        assert_eq!(messages("bottleneck", |_| true), []);
    }

    #[test]
    fn a_task_cannot_mention_anyone() {
        let problem = Problem {
            summary: "<!channel> @all".to_owned(),
            ..Problem::default()
        };
        let notice = Notice {
            alert: alert_of(&problem),
            problem: Some(problem),
        };
        let body = notice.body("c", Timestamp(1));
        assert_eq!(body["text"], "&lt;!channel&gt; @\u{200b}all ");
        assert_eq!(body["summary"], "<!channel> @all");
    }
}

//! The names of the objects of a backup: which bases exist, and which are too old to keep.
use std::collections::BTreeMap;
use std::io;

use minicloud_core::time::Timestamp;

use super::Bucket;

/// What a bucket contains. Names that a backup does not create are ignored.
pub struct Catalog {
    runs: Vec<Run>,
    /// From the oldest to the newest.
    pub bases: Vec<BaseName>,
    /// The folders with pieces, also those of incomplete bases.
    folders: Vec<(Run, u64)>,
}

/// Runs are ordered by their numbers, so the clocks of the nodes do not matter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Run {
    number: u64,
    epoch: u64,
    /// It makes the name unique.
    began: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BaseName {
    pub run: Run,
    /// The base needs the log from this object on.
    pub first_log: u64,
    pub at: Timestamp,
}

impl Catalog {
    pub async fn read(bucket: &Bucket) -> io::Result<Catalog> {
        let runs = Catalog::runs(bucket).await?;
        let (mut bases, mut folders) = (Vec::new(), Vec::new());
        for run in &runs {
            let (inner, objects) = bucket.children(&run.name()).await?;
            bases.extend(
                objects
                    .iter()
                    .filter_map(|name| BaseName::parse(*run, name)),
            );
            for name in inner {
                let first_log = numbers(&name, "pieces-");
                folders.extend(first_log.map(|[first_log]| (*run, first_log)));
            }
        }

        bases.sort();
        folders.sort();
        Ok(Catalog {
            runs,
            bases,
            folders,
        })
    }

    pub async fn runs(bucket: &Bucket) -> io::Result<Vec<Run>> {
        let (folders, _) = bucket.children("").await?;
        let mut runs = Vec::from_iter(folders.iter().filter_map(|name| Run::parse(name)));
        runs.sort();
        Ok(runs)
    }

    pub fn next_run(&self, epoch: u64, began: Timestamp) -> Run {
        let last = self.runs.last().map_or(0, |run| run.number);
        Run {
            number: last.saturating_add(1),
            epoch,
            began,
        }
    }

    /// Returns the pieces of the last base and of a later attempt, each with its folder.
    pub async fn pieces(&self, bucket: &Bucket) -> io::Result<BTreeMap<String, String>> {
        let complete = self.bases.last().map(|base| (base.run, base.first_log));
        let attempt = self.folders.last().copied();

        let mut pieces = BTreeMap::new();
        for (run, first_log) in complete
            .into_iter()
            .chain(attempt.filter(|_| attempt != complete))
        {
            let folder = run.pieces(first_log);
            let (_, names) = bucket.children(&folder).await?;
            pieces.extend(names.into_iter().map(|name| (name, folder.clone())));
        }
        Ok(pieces)
    }

    /// Removes what no restore to `oldest` or later needs. `own` must have a base. Returns the time of the
    /// first base that remains.
    pub async fn prune(
        &self,
        bucket: &Bucket,
        own: Run,
        oldest: Timestamp,
    ) -> io::Result<Option<Timestamp>> {
        let old = self
            .bases
            .iter()
            .take_while(|base| base.at <= oldest && base.run <= own);
        let (expired, kept) = self.bases.split_at(old.count().saturating_sub(1));
        let Some(first) = kept.first() else {
            return Ok(None);
        };

        // No base may remain without its pieces.
        for base in expired {
            bucket.remove_one(&base.name()).await?;
        }
        for run in self.runs.iter().filter(|run| **run < own) {
            if !kept.iter().any(|base| base.run == *run) {
                bucket.remove(&run.name(), |_| true).await?;
            }
        }

        // The log goes first, because the folders of pieces show that this work is unfinished.
        let is_unused = |(run, first_log): &&(Run, u64)| {
            let mut bases = kept.iter().filter(|base| base.run == *run);
            *run <= own
                && bases.clone().next().is_some()
                && bases.all(|base| base.first_log != *first_log)
        };
        let unused = Vec::from_iter(self.folders.iter().filter(is_unused));
        if !expired.is_empty() || !unused.is_empty() {
            let first_log = first.first_log;
            let is_old = move |name: &str| numbers(name, "").is_some_and(|[log]| log < first_log);
            bucket.remove(&first.run.logs(), is_old).await?;
        }
        for (run, first_log) in unused {
            bucket.remove(&run.pieces(*first_log), |_| true).await?;
        }
        Ok(Some(first.at))
    }
}

impl Run {
    fn parse(name: &str) -> Option<Run> {
        let [number, epoch, began] = numbers(name, "run-")?;
        let began = Timestamp(began);
        let run = Run {
            number,
            epoch,
            began,
        };
        (run.name() == name).then_some(run)
    }

    pub fn name(self) -> String {
        format!("run-{:06}-{}-{}", self.number, self.epoch, self.began.0)
    }

    pub fn logs(self) -> String {
        format!("{}/log", self.name())
    }

    pub fn log(self, after: u64) -> String {
        format!("{}/{after:020}", self.logs())
    }

    pub fn pieces(self, first_log: u64) -> String {
        format!("{}/pieces-{first_log}", self.name())
    }
}

impl BaseName {
    pub fn new(run: Run, first_log: u64, at: Timestamp) -> BaseName {
        BaseName { run, first_log, at }
    }

    fn parse(run: Run, name: &str) -> Option<BaseName> {
        let [first_log, at] = numbers(name, "base-")?;
        let at = Timestamp(at);
        Some(BaseName { run, first_log, at })
    }

    pub fn name(self) -> String {
        format!("{}/base-{}-{}", self.run.name(), self.first_log, self.at.0)
    }
}

/// Parses a prefix and numbers with hyphens between them.
pub fn numbers<const N: usize>(name: &str, prefix: &str) -> Option<[u64; N]> {
    let parts = name.strip_prefix(prefix)?.split('-');
    let numbers: Option<Vec<u64>> = parts.map(|part| part.parse().ok()).collect();
    numbers?.try_into().ok()
}

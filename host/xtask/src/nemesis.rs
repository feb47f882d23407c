//! `cargo xtask nemesis`: causes faults on real nodes, and checks that no acknowledged
//! write is lost.
use anyhow::bail;

use crate::report::Report;
use crate::setup::{self, MissingPackages};
use crate::test::end_to_end;
use crate::test_programs::{self, Shown};

pub(crate) fn nemesis(args: &[String]) -> anyhow::Result<()> {
    let name = match args {
        [] => "",
        [name] => name.as_str(),
        _ => bail!("usage: cargo xtask nemesis [NAME]"),
    };
    MissingPackages::find()?.install()?;
    setup::guests()?;
    setup::sqlite()?;
    let programs = test_programs::build(".", &["--test=e2e"])?;

    // The scenarios run one after the other, because each needs the whole machine.
    Report::of(|report| {
        let scenarios = [&format!("nemesis::{name}"), "--include-ignored"];
        report.add(end_to_end(&programs)?.run(&scenarios, Shown::Everything)?);
        Ok(())
    })
}

//! `compose check`: lists the obstacles of all services at once. It needs no node, and builds nothing.
use anyhow::ensure;
use clap::Args;
use minicloud_compose::{Flavour, Loaded, Wanted};

use crate::local_node::data_dir::Choice;
use crate::project::check;
use crate::project::load::{ProjectArgs, print_warnings};
use crate::project::survey::{Depth, Survey};
use crate::runtime::block_on;
use crate::terminal::output::say;

#[derive(Args, Debug)]
pub(super) struct Check {
    /// Services to check, with their dependencies [default: all]
    #[arg(value_name = "SVC")]
    services: Vec<String>,
    #[command(flatten)]
    project: ProjectArgs,
}

impl Check {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let (args, data_dir) = (self.project.within(outer), choice.for_new()?);
        let (mut loaded, mut survey) = (args.load()?, Survey::new(None, &data_dir));
        loaded.share_builds();
        let wanted = Wanted {
            services: self.services,
            ..Wanted::default()
        };

        let mut project = loop {
            match args.translate(&loaded, Flavour::Compose, wanted.clone()) {
                Ok(project) => break project,
                Err(error) => match set_aside(&mut loaded, &error.to_string()) {
                    Some(key) => survey
                        .findings
                        .entry(key)
                        .or_default()
                        .obstacle(error.to_string()),
                    None => return Err(error),
                },
            }
        };
        print_warnings(&project);
        if let Err(error) = check::project(&loaded, &project) {
            let findings = survey.findings.entry("the project".to_owned()).or_default();
            findings.obstacle(format!("{error:#}"));
        }

        block_on(survey.examine(&loaded, &mut project, Depth::Full))?;
        survey.report()?;
        ensure!(
            !project.services.is_empty(),
            "no service was checked: name one, or enable its profile with --profile"
        );
        let unchecked = survey.unchecked();
        if unchecked.is_empty() {
            say!("Nothing stands in the way of project {}", project.name);
            return Ok(());
        }

        say!(
            "The check has found no obstacle in project {}, but has not checked:",
            project.name
        );
        for line in unchecked {
            say!("  {line}");
        }
        Ok(())
    }
}

/// Removes the health check or the env file that an error is about, so that the rest can be checked. Returns the key
/// of its service.
fn set_aside(loaded: &mut Loaded, error: &str) -> Option<String> {
    let is_meant = |at: &minicloud_compose::Place| error.starts_with(&format!("{at}:"));
    for (key, service) in &mut loaded.compose.services {
        let service = &mut service.value;
        let test = service
            .healthcheck
            .as_ref()
            .and_then(|check| check.value.test.as_ref());
        if test.is_some_and(|test| is_meant(&test.at)) {
            service.healthcheck = None;
            return Some(key.clone());
        }
        if service
            .env_file
            .extract_if(.., |file| is_meant(&file.path.at))
            .count()
            > 0
        {
            return Some(key.clone());
        }
    }
    None
}

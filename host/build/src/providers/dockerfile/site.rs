//! A last stage of nginx. The server `static` takes its place if it only serves files.
use anyhow::{Context, bail, ensure};
use minicloud_compose::split_words;
use minicloud_shell::path;

use crate::cache::Work;
use crate::dockerfile::Stage;
use crate::nginx::site::Site;
use crate::nginx::{self, Configuration, KEYS, rules};
use crate::providers::site;
use crate::{Findings, Job, Options, Output, Plan};

const ENTRYPOINT: &str = "/docker-entrypoint.sh";
/// The entry script runs the scripts in this folder.
const SCRIPTS: &str = "/docker-entrypoint.d";

/// The options of the command `nginx`.
#[derive(Default)]
struct Command {
    file: Option<String>,
    globals: String,
    /// Whether the entry script of the image prepares it.
    is_prepared: bool,
}

/// `at` is the place of its `FROM`.
pub(super) fn describe(plan: &mut Plan, stage: &Stage, at: &str) {
    let site = match read(stage, &plan.options, &mut plan.findings) {
        Ok(site) => site,
        Err(error) => return plan.findings.obstacle(format!("{at}: {error:#}")),
    };
    plan.steps.push(format!(
        "add the files in {} to the server 'static'",
        site.root
    ));
    plan.defaults.http_port.get_or_insert(site.port);
}

/// The steps of the build may have changed the configuration, so this reads it again.
pub(super) fn image(
    stage: &Stage,
    work: &Work,
    plan: &mut Plan,
    job: &Job,
) -> anyhow::Result<Output> {
    let mut findings = Findings::default();
    let Site {
        root, mut rules, ..
    } = read(stage, &plan.options, &mut findings)?;
    findings.check()?;

    let mut files = stage.files.tree.files(&root)?;
    files.retain(|name, _| !name.ends_with('/'));
    ensure!(
        !files.is_empty(),
        "the Dockerfile leaves no files in {root}: copy the site there"
    );

    rules.own_copies = files
        .keys()
        .filter(|name| rules::is_compressed(name))
        .cloned()
        .collect();
    let of_image = stage.process.env.clone().into_iter();
    (plan.defaults.env).extend(of_image.filter(|(name, _)| rules.variables.contains_key(name)));
    files.insert(rules::FILE.to_owned(), serde_json::to_vec(&rules)?);
    site::image_of_files(files, work, &mut plan.defaults, job)
}

fn read(stage: &Stage, options: &Options, findings: &mut Findings) -> anyhow::Result<Site> {
    let (start, tree) = (options.start.clone().unwrap_or_default(), &stage.files.tree);
    let args = stage.process.args(start.entrypoint.as_deref(), &start.args);
    let has_entrypoint = start.entrypoint.is_some() || !stage.process.entrypoint.is_empty();
    let command = command(&args, has_entrypoint.then(|| args.first()).flatten(), stage)?;

    let mut env = stage.process.env.clone();
    env.extend(start.env.clone());
    let env = command.is_prepared.then_some(&env);
    let configuration =
        Configuration::read(tree.clone(), command.file.as_deref(), &command.globals, env)?;
    let proxy = nginx::proxy::of(&configuration.directives);
    ensure!(!proxy.has_routes(), "nginx cannot run: {}", proxy.advice());

    let site = nginx::site::translate(&configuration, tree, findings, &options.skip);
    let site = site.context("the configuration of nginx has no server: add one")?;

    for script in tree.names(SCRIPTS).iter().filter(|_| command.is_prepared) {
        let remedy = "a site runs no scripts, so create its files with RUN";
        let obstacle = KEYS.refuse("entrypoint", &format!("{SCRIPTS}/{script}"), remedy);
        findings.refuse("the image", &obstacle, &options.skip);
    }

    let patterns = configuration.sources.iter().map(String::as_str);
    let sources = patterns.map(|it| {
        if it.contains(['*', '?', '[']) {
            path::parent(it)
        } else {
            it
        }
    });
    let sources = Vec::from_iter(
        sources
            .chain(site.folders.iter().map(String::as_str))
            .chain([SCRIPTS]),
    );
    for target in start.targets() {
        let overlaps = |it: &&str| {
            path::below(it, &target)
                .or(path::below(&target, it))
                .is_some()
        };
        if sources.iter().any(overlaps) {
            let remedy = "the image contains the site and its rules, so COPY these files, or mount a folder in the image 'static'";
            let obstacle = KEYS.refuse("mount", &format!("a mount at {target}"), remedy);
            findings.refuse("the service", &obstacle, &options.skip);
        }
    }
    Ok(site)
}

/// `entrypoint` is the program that replaces the entry script of the image.
fn command(args: &[String], entrypoint: Option<&String>, stage: &Stage) -> anyhow::Result<Command> {
    let has_script =
        entrypoint.is_none_or(|it| it == ENTRYPOINT) && stage.files.tree.get(ENTRYPOINT).is_none();
    let args = match args {
        [first, rest @ ..] if first == ENTRYPOINT && has_script => rest,
        _ => args,
    };
    let mut command = Command {
        is_prepared: has_script && args.first().is_none_or(|it| it == "nginx"),
        ..Command::default()
    };

    let words = match args {
        [shell, option, line] if shell.ends_with("sh") && option == "-c" => {
            split_words(line.trim_start_matches("exec ")).unwrap_or_default()
        }
        [] => return Ok(command),
        _ => args.to_vec(),
    };
    let refusal = || {
        format!(
            "nginx cannot run, and the server 'static' replaces only the plain command 'nginx': remove the rest of '{:.200}'",
            args.join(" ")
        )
    };
    let (program, options) = words.split_first().with_context(refusal)?;
    ensure!(path::file_name(program) == "nginx", refusal());

    for option in options.chunks(2) {
        match option {
            [name, file] if name == "-c" => command.file = Some(file.clone()),
            [name, globals] if name == "-g" => command.globals.clone_from(globals),
            _ => bail!(refusal()),
        }
    }
    Ok(command)
}

//! A project with a Dockerfile. Its last stage becomes an image with Python, Node.js, Go or Ruby, or a site.
mod last_stage;
mod managers;
mod site;
pub(super) mod steps;

use std::path::Path;

use anyhow::Context as _;
use minicloud_compose::{Place, health_of_image};
use minicloud_core::external::usual_port;
use minicloud_node_base::text_file;
use minicloud_shell::Process;

use super::python::{self, Report};
use super::{Project, Provider, Tools, go, javascript, node, ruby};
use crate::cache::Work;
use crate::dockerfile::{Base, Context, PYTHON_VERSION, Recipe, Source, Stage};
use crate::findings::SKIP;
use crate::plan::real;
use crate::programs::rehearsal::rehearse;
use crate::programs::size;
use crate::{Dockerfile, Job, Output, Plan, programs};
use steps::Steps;

/// BuildKit looks for these, in this order.
const USUAL: [&str; 2] = ["Dockerfile", "dockerfile"];

pub(super) struct Described;

impl Provider for Described {
    fn name(&self) -> &'static str {
        USUAL[0]
    }

    fn usual_sign(&self) -> Option<&'static str> {
        Some(USUAL[0])
    }

    fn detect(&self, project: &Project) -> anyhow::Result<Option<Plan>> {
        let read = |name: &Path| {
            let path = project.folder.join(name);
            let text = text_file::read(&path).with_context(|| {
                let path = path.display();
                format!("cannot read {path}; correct its name, or build without a Dockerfile")
            })?;
            let name = name.strip_prefix(".").unwrap_or(name);
            anyhow::Ok((name.display().to_string(), text))
        };
        let (name, text) = match &project.options.dockerfile {
            Dockerfile::Usual => match USUAL.into_iter().find(|name| project.has(name)) {
                Some(name) => read(name.as_ref())?,
                None => return Ok(None),
            },
            Dockerfile::Ignored => return Ok(None),
            Dockerfile::Path(path) => read(path)?,
            Dockerfile::Text(text) => ("dockerfile_inline".to_owned(), text.clone()),
        };

        let context = Context::for_dockerfile(&real(&project.folder)?, &name)?;
        let source = Source {
            name,
            text,
            context,
        };
        let plan = Plan::new(&Described, project, &source.name, &[]);
        Ok(Some(following(plan, source)))
    }

    fn survey(&self, plan: &mut Plan, job: &Job) -> anyhow::Result<()> {
        let (_, recipe) = described(plan);
        if recipe.stage.base == Base::Node {
            let tried = node::survey(&recipe.stage, plan);
            plan.findings.extend(&tried);
            return Ok(());
        }
        if is_go(recipe) {
            let tried = go::survey(recipe, plan);
            plan.findings.extend(&tried);
            return Ok(());
        }
        if is_ruby(recipe) {
            let found = ruby::survey(recipe, plan, job)?;
            plan.findings.extend(&found);
            return Ok(());
        }
        if !is_python(recipe) {
            return Ok(());
        }

        let (tools, work) = (self.install(plan, job)?, Work::open(&plan.folder, job)?);
        let checked = python::check_installs(&recipe.installs, &plan.options, &tools, &work, job);
        let report = match checked {
            // An index that does not answer must not hide the obstacles of the Dockerfile.
            Err(error) if !plan.findings.obstacles.is_empty() => {
                plan.findings.obstacle(format!("{error:#}"));
                return Ok(());
            }
            other => other?,
        };
        let files = &recipe.stage.files;
        let (note, size) = (
            python::own_code::note(&files.tree),
            size::check_planned(&files.tree),
        );
        let mut process = process(recipe, &report);
        python::accept_skipped(&mut process, plan);
        let mut tried = rehearse(&process, files.clone(), plan.options.start.as_ref());
        (tried.findings).extend(&python::check_uv_run(&process, &recipe.installs, plan));

        report.add_to(&mut plan.findings);
        plan.findings.extend(&tried.findings);
        if let Some(note) = note {
            plan.findings.note(note);
        }
        if let Err(error) = size {
            plan.findings.obstacle(error.to_string());
        }
        Ok(())
    }

    fn has_programs(&self, plan: &Plan) -> bool {
        let (_, recipe) = described(plan);
        has_programs(recipe)
    }

    fn install(&self, plan: &Plan, job: &Job) -> anyhow::Result<Tools> {
        match &described(plan).1 {
            recipe if is_python(recipe) => python::ADAPTER.ensure_tools(job),
            recipe if recipe.stage.base == Base::Node => javascript::ADAPTER.ensure_tools(job),
            recipe if is_go(recipe) => go::tools(job),
            recipe if is_ruby(recipe) => ruby::ADAPTER.ensure_tools(job),
            _ => Ok(Tools::default()),
        }
    }

    fn build(&self, plan: &mut Plan, tools: &Tools, job: &Job) -> anyhow::Result<Output> {
        let (work, (source, planned)) = (Work::open(&plan.folder, job)?, described(plan));
        let python = match is_python(planned) {
            true => Some(python::build_installs(
                &planned.installs,
                &plan.options,
                tools,
                &work,
                job,
            )?),
            false => None,
        };

        let mut steps = Steps::new(python.as_ref(), &work, job)?;
        let recipe = source.evaluate(&plan.options, Some(&mut steps));
        recipe.findings.check()?;
        if has_programs(planned) {
            last_stage::findings(source, &recipe.stage, &plan.options).check()?;
        }
        let commands =
            |recipe: &Recipe| Vec::from_iter(recipe.installs.iter().map(|it| it.args.clone()));
        anyhow::ensure!(
            commands(&recipe) == commands(planned),
            "the packages that {} installs depend on the result of another step: name them directly",
            source.name
        );

        if recipe.stage.base == Base::Node {
            let root = steps.folder_of(recipe.stage.index);
            return node::image(&recipe.stage, &root, plan, tools, &work, job);
        }
        if is_go(planned) {
            return go::image(&recipe, &planned.stage.process, plan, tools, &work, job);
        }
        if is_ruby(planned) {
            return ruby::image(&recipe, &planned.stage.process, plan, tools, &work, job);
        }
        let Some(python) = python else {
            return site::image(&recipe.stage, &work, plan, job);
        };
        let mut files = recipe.stage.files.tree.files("/")?;
        files.extend(python.support);
        programs::image(python.component, files, &process(&recipe, &python.report))
            .map(Output::Image)
    }
}

/// Makes a plan follow a Dockerfile.
pub(super) fn following(mut plan: Plan, source: Source) -> Plan {
    let mut recipe = source.evaluate(&plan.options, None);
    plan.steps = std::mem::take(&mut recipe.steps);
    plan.findings = std::mem::take(&mut recipe.findings);
    describe(&mut plan, &source, &recipe);

    plan.dockerfile = Some(Box::new((source, recipe)));
    plan
}

fn described(plan: &Plan) -> &(Source, Recipe) {
    plan.dockerfile.as_deref().expect("`detect` has set it")
}

fn is_python(recipe: &Recipe) -> bool {
    recipe.stage.base == Base::Python
        || recipe.stage.base == Base::System && !recipe.installs.is_empty()
}

fn is_go(recipe: &Recipe) -> bool {
    let has_only_go = matches!(recipe.stage.base, Base::Go | Base::System) && !is_python(recipe);
    has_only_go && !recipe.compiled().is_empty()
}

fn is_ruby(recipe: &Recipe) -> bool {
    let has_only_gems = !recipe.gems.is_empty() && !is_python(recipe) && !is_go(recipe);
    recipe.stage.base == Base::Ruby || recipe.stage.base == Base::System && has_only_gems
}

fn has_programs(recipe: &Recipe) -> bool {
    is_python(recipe) || is_go(recipe) || is_ruby(recipe) || recipe.stage.base == Base::Node
}

fn process(recipe: &Recipe, report: &Report) -> Process {
    let mut process = recipe.stage.process.clone();
    process.programs = report.programs();
    process
}

/// Adds what the last stage becomes.
fn describe(plan: &mut Plan, source: &Source, recipe: &Recipe) {
    add_health(plan, source, &recipe.stage);

    let (stage, defaults) = (&recipe.stage, &mut plan.defaults);
    let (image, line) = &stage.image;
    let at = format!("{}:{line}", source.name);
    if defaults.ports.is_empty() {
        defaults.ports.extend(&stage.ports);
    }

    if has_programs(recipe) {
        plan.findings
            .extend(&last_stage::findings(source, stage, &plan.options));
        defaults
            .volumes
            .extend(stage.volumes.keys().filter(|path| *path != "/").cloned());
    }

    if is_go(recipe) {
        go::describe(plan, recipe);
    } else if stage.base != Base::Other && !recipe.compiled().is_empty() {
        plan.findings.obstacle(format!(
            "{at}: an image cannot have both {image} and programs in Go: give each a service"
        ));
    } else if recipe.has_go && matches!(stage.base, Base::Go | Base::System) && !is_python(recipe) {
        // An obstacle has usually kept the program from being built.
        if plan.findings.obstacles.is_empty() {
            plan.findings.obstacle(format!(
                "{at}: the last stage has no program: add 'RUN go build', or copy its result there"
            ));
        }
    } else if is_ruby(recipe) {
        ruby::describe(plan, recipe, &at);
    } else if stage.base == Base::Node {
        plan.needs = Some(javascript::ADAPTER.requirement);
        plan.steps.push(node::STEP.to_owned());
        if !recipe.installs.is_empty() {
            plan.findings.obstacle(format!(
                "{at}: an image cannot have both Node.js and Python: give each a service"
            ));
        }
    } else if is_python(recipe) {
        plan.needs = Some(python::ADAPTER.requirement);
        plan.steps
            .push("add the files to a snapshot of Python with the packages".to_owned());
        if let Some(note) = size::doubt(&stage.files.tree) {
            plan.findings.note(note);
        }
        match stage.python_version() {
            Some(version) if version.starts_with('2') => {
                plan.findings.obstacle(format!(
                    "{at}: Python 2 cannot run: port the project to Python 3"
                ));
            }
            Some(version) if version != PYTHON_VERSION => {
                let own = PYTHON_VERSION;
                plan.findings.note(format!(
                    "{at}: the project asks for Python {version}, and runs on {own}"
                ));
            }
            _ => {}
        }
    } else if stage.base == Base::Nginx {
        site::describe(plan, stage, &at);
    } else if *line > 0 {
        // Its other lines would only repeat that.
        plan.findings = Default::default();
        plan.steps.clear();
        let remedy = match usual_port(image) {
            Some(port) => format!(
                "run that server outside the cluster, and give the service 'x-minicloud: {{external: \"HOST:{port}\"}}'"
            ),
            None => "the last stage must be Python, Node.js, Ruby, a program in Go, or nginx that only serves files; \
                     'minicloud build --help' lists the other kinds of projects"
                .to_owned(),
        };
        plan.findings.obstacle(format!(
            "{at}: the programs of {image} cannot run in WebAssembly: {remedy}"
        ));
    }
}

fn add_health(plan: &mut Plan, source: &Source, stage: &Stage) {
    let Some(health) = &stage.health else {
        return;
    };
    let at = Place {
        file: source.name.as_str().into(),
        line: health.line,
        column: 1,
    };

    match health_of_image(
        &health.test,
        &health.options,
        &Default::default(),
        &stage.process.env,
        &plan.options.skip,
        &at,
    ) {
        Ok(found) => {
            if let Some(check) = found.and_then(|it| it.check()) {
                plan.defaults.health = Some(check);
            }
        }
        // A service of a compose file can have its own check, and gets an obstacle otherwise.
        Err(_) if plan.options.start.is_some() => {}
        Err(error) => plan.findings.obstacle(format!(
            "{error}; to build without a health check, add {} to {SKIP}",
            health.line
        )),
    }
}

//! A last stage of nginx. The server `static` takes its place if it only serves files.
use minicloud_client::image::ImageDefaults;

use crate::cache::Work;
use crate::dockerfile::Stage;
use crate::nginx::Nginx;
use crate::providers::site;
use crate::{Job, Output, Plan};

const ROOT_DEFAULT: &str = "/usr/share/nginx/html";

fn configuration(stage: &Stage) -> Nginx {
    let (tree, mut text) = (&stage.files.tree, String::new());
    for (name, _) in tree.below("/etc/nginx") {
        if name.ends_with(".conf") || name.ends_with(".template") {
            text.extend(
                tree.text(&format!("/etc/nginx/{name}"))
                    .map(|text| text + "\n"),
            );
        }
    }
    Nginx::read(&text)
}

/// `at` is the place of its `FROM`.
pub fn describe(plan: &mut Plan, stage: &Stage, at: &str) {
    let (nginx, findings) = (configuration(stage), &mut plan.findings);
    let start = plan.options.start.clone().unwrap_or_default();
    let command = stage.process.args(start.entrypoint.as_deref(), &start.args);
    let program = command
        .first()
        .map(|it| minicloud_shell::path::file_name(it));
    let is_only_nginx = program.is_none_or(|it| it == "nginx")
        || command.last().is_some_and(|it| it.starts_with("nginx "));

    if nginx.proxy.has_routes() {
        findings.obstacle(format!("{at}: nginx cannot run: {}", nginx.proxy.advice()));
    } else if !is_only_nginx
        || start
            .mounts
            .keys()
            .any(|path| path.starts_with("/etc/nginx"))
    {
        findings.obstacle(format!(
            "{at}: nginx cannot run, and gets its settings only when it starts; if it is a proxy: {}",
            nginx.proxy.advice()
        ));
    } else if !nginx.proxy.essential().is_empty() || nginx.roots.len() > 1 {
        let roots = (nginx.roots.len() > 1).then_some("several roots");
        let features = Vec::from_iter(nginx.proxy.essential().into_iter().chain(roots)).join(", ");
        findings.obstacle(format!(
            "{at}: the server 'static' replaces nginx, but lacks {features}: use the rules of a route instead"
        ));
    }

    for name in &nginx.others {
        findings.list(
            "the server 'static' replaces nginx, and ignores these directives",
            name,
        );
    }
    let root = nginx.roots.first().map_or(ROOT_DEFAULT, String::as_str);
    plan.steps
        .push(format!("add the files in {root} to the server 'static'"));

    let defaults = &mut plan.defaults;
    defaults.http_port = defaults.http_port.or(nginx.port).or(stage
        .image
        .0
        .contains("unprivileged")
        .then_some(8080));
    let fallback = defaults.env.entry("STATIC_FALLBACK".to_owned());
    fallback.or_insert(u8::from(nginx.has_fallback).to_string());
}

pub fn image(
    stage: &Stage,
    work: &Work,
    defaults: &mut ImageDefaults,
    job: &Job,
) -> anyhow::Result<Output> {
    let root = configuration(stage)
        .roots
        .pop()
        .unwrap_or(ROOT_DEFAULT.to_owned());
    let mut files = stage
        .files
        .tree
        .files(&minicloud_shell::path::resolve("/", &root))?;
    files.retain(|name, _| !name.ends_with('/'));
    anyhow::ensure!(
        !files.is_empty(),
        "the Dockerfile leaves no files in {root}: copy the site there"
    );
    site::image_of_files(files, work, defaults, job)
}

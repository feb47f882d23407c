//! The first process of a task whose image has programs. It fills new volumes, and runs the command of the task.
//!
//! The language of the shell is in `host/shell`, which the build uses too.
mod task;
mod volumes;

use std::fs;

use minicloud_shell::{Process, Shell, System, Target};

use bindings::minicloud::shell::programs;
use task::Task;

mod bindings {
    wit_bindgen_rust_macro::generate!({
        path: ["../../wit", "programs.wit"],
        inline: "
            package minicloud:guest;
            world imports {
                import minicloud:shell/programs@0.1.0;
                import minicloud:task/lifecycle@0.1.0;
            }",
        world: "minicloud:guest/imports",
        runtime_path: "wasip3::wit_bindgen::rt",
        generate_all,
    });
}

/// Where the engine shows the unchanged image.
const IMAGE: &str = "/.image";
/// The exit code of Docker for a task that it cannot start.
const NOT_STARTED: u8 = 125;

fn main() {
    let mut task = Task::default();
    task.set_mask(minicloud_shell::USUAL_MASK);
    let code = run(&mut task).unwrap_or_else(|problem| {
        task.print(Target::Errors, format!("minicloud: {problem}\n").as_bytes());
        NOT_STARTED
    });
    wasip2::cli::exit::exit_with_code(code);
}

fn run(task: &mut Task) -> Result<u8, String> {
    let text = fs::read_to_string(format!("{IMAGE}/{}", Process::FILE));
    task.process = Process::decode(&text.map_err(|error| format!("invalid image: {error}"))?);
    let (settings, process) = (programs::task_settings(), task.process.clone());

    for target in &settings.volumes {
        let filled = volumes::fill(target.as_ref(), format!("{IMAGE}{target}").as_ref());
        filled
            .map_err(|error| format!("cannot copy the files of the image to {target}: {error}"))?;
    }

    let folder =
        minicloud_shell::path::resolve("/", &settings.folder.unwrap_or(process.folder.clone()));
    if task.kind(&folder).is_none() {
        fs::create_dir_all(&folder).map_err(|error| format!("cannot create {folder}: {error}"))?;
    }

    let given = Vec::from_iter(std::env::args().skip(1));
    let args = process.args(settings.entrypoint.as_deref(), &given);
    if args.is_empty() {
        return Err("the image has no command: give the service one".to_owned());
    }
    let env = process.env.into_iter().chain(std::env::vars()).collect();
    task.process.check_zone(task, &env)?;
    Ok(Shell::new(task, env, &folder).run(&args))
}

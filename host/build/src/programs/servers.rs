//! What the command line of a web server says, for `rehearsal`.
mod uwsgi;

use minicloud_shell::Program;

use super::tree::Tree;

/// Returns one line for each setting that a task would refuse.
pub fn obstacles(program: &Program, tree: &Tree) -> Vec<String> {
    match program.args[0].as_str() {
        "uwsgi" => uwsgi::obstacles(program, tree),
        "gunicorn" if binds_only_sockets(&program.args) => vec![
            "its command lets gunicorn listen only on a Unix socket: use --bind 0.0.0.0:8000"
                .to_owned(),
        ],
        _ => Vec::new(),
    }
}

fn binds_only_sockets(args: &[String]) -> bool {
    let apart = args
        .windows(2)
        .filter(|pair| pair[0] == "-b" || pair[0] == "--bind");
    let joined = args.iter().filter_map(|arg| arg.strip_prefix("--bind="));
    let addresses = Vec::from_iter(apart.map(|pair| pair[1].as_str()).chain(joined));
    !addresses.is_empty() && addresses.iter().all(|it| it.starts_with("unix:"))
}

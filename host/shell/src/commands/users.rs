//! The commands for users. A task has none, so the shell only remembers whom a script has asked for.
//!
//! Many entry scripts start again as another user if `id -u` prints 0. Without that memory, they would never end.
use super::{Options, Utility};
use crate::run::{Place, Ran, Shell};

/// The id of every named user and group but root, as in Python.
const NAMED_ID: &str = "1000";

pub(super) fn find(name: &str) -> Option<Utility> {
    Some(match name {
        "gosu" | "su-exec" => |shell, args, place| {
            let (user, command) = args.split_first()?;
            Some(run_as(shell, user, command, place))
        },
        "su" | "runuser" => switch_user,
        "whoami" => |shell, _, _| Some(shell.print(format!("{}\n", owners(shell).0))),
        "id" => id,
        _ => return None,
    })
}

/// These have no effect in a task. A build has them as programs, because it lists them in a note.
pub(crate) fn manages_users(name: &str) -> bool {
    "addgroup adduser groupadd groupmod useradd usermod"
        .split(' ')
        .any(|known| known == name)
}

fn run_as(shell: &mut Shell<'_>, user: &str, command: &[String], place: Place) -> Ran {
    let outer = shell.state.user.replace(user.to_owned());
    let ran = shell.execute(command, place);
    shell.state.user = outer;
    ran
}

/// A login shell keeps the variables and the folder, because no user has a profile or a home.
fn switch_user(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    let options = Options::parse(args, "c= command= s= shell= u= user= l m p")?;
    let operands = options.operands.strip_prefix(&["-"]);
    let operands = operands.unwrap_or(&options.operands);

    let (user, command) = match (options.value("u user"), options.value("c command")) {
        (Some(user), None) => (user, operands.to_vec()),
        (None, Some(script)) if operands.len() < 2 => {
            let interpreter = options.value("s shell").unwrap_or("bash");
            let user = operands.first().copied().unwrap_or("root");
            (user, vec![interpreter, "-c", script])
        }
        _ => return None,
    };
    let command = Vec::from_iter(command.into_iter().map(str::to_owned));
    Some(run_as(shell, user, &command, place))
}

fn id(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let (user, group) = owners(shell);
    let owner = match args {
        [option] if option == "-u" => user,
        [option] if option == "-g" => group,
        [option, name] if option == "-u" || option == "-g" => name,
        _ => return None,
    };
    Some(shell.print(format!("{}\n", number_of(owner))))
}

pub(crate) fn user_id<'a>(shell: &'a Shell<'_>) -> &'a str {
    number_of(owners(shell).0)
}

fn number_of(owner: &str) -> &str {
    match owner {
        "root" => "0",
        _ if owner.parse::<u32>().is_ok() => owner,
        _ => NAMED_ID,
    }
}

/// Returns the user and the group, each as a name or a number.
fn owners<'a>(shell: &'a Shell<'_>) -> (&'a str, &'a str) {
    let user = shell.state.user.as_deref().unwrap_or("root");
    user.split_once(':').unwrap_or((user, user))
}

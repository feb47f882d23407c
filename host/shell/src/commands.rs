//! The commands that the shell runs itself, and how they read their options.
mod builtins;
mod env_files;
mod files;
mod filters;
mod launchers;
mod modes;
mod node;
mod nodemon;
mod npm;
mod pm2;
mod search;
mod sed;
mod supervisor;
mod test;
mod text;
mod users;
mod waits;

use crate::Refusal;
use crate::run::{Place, Ran, Shell};
pub(crate) use modes::MASK_VARIABLE;
pub use modes::USUAL_MASK;
pub(crate) use test::extended_test;
pub use text::is_utc;
pub(crate) use users::{manages_users, user_id};

pub(crate) use node::program_of_package;

/// Returns `None` for a use that is not implemented.
type Utility = fn(&mut Shell<'_>, &[String], Place) -> Option<Ran>;

type Finder = fn(&str) -> Option<Utility>;

const OF_POSIX: [Finder; 8] = [
    builtins::find,
    filters::find,
    files::find,
    modes::find,
    search::find,
    sed::find,
    text::find,
    test::find,
];
/// The programs that images add, to start their servers.
const OF_IMAGES: [Finder; 4] = [launchers::find, supervisor::find, users::find, waits::find];

/// The options of a command, and its other arguments.
struct Options<'a> {
    given: Vec<(&'a str, &'a str)>,
    operands: Vec<&'a str>,
}

/// Returns `None` if the shell has no such command.
pub(crate) fn run(shell: &mut Shell<'_>, name: &str, args: &[String], place: Place) -> Option<Ran> {
    let finders = [
        npm::find,
        node::find,
        nodemon::find,
        pm2::find,
        env_files::find,
    ];
    let of_package = || finders.iter().find_map(|find| find(name));
    let of_package = shell.system.package().and_then(|_| of_package());
    let ran = of_package.or_else(|| find(name))?(shell, args, place);
    Some(ran.unwrap_or_else(|| match shell.system.has_program(name) {
        true if of_package.is_none() => shell.start(name, args, place),
        _ if launchers::TOOLS.contains(&name) => shell.refuse(Refusal::Program(name.to_owned())),
        _ => {
            let command = format!("{name} {}", args.join(" "));
            let command = format!("{:.120}", command.trim_end());
            shell.refuse(Refusal::Usage(name.to_owned(), command))
        }
    }))
}

/// Whether the shell's own command runs even if a project has a script with this name.
pub(crate) fn replaces_script(name: &str) -> bool {
    waits::SCRIPTS.contains(&name)
}

/// Whether this is a name that a project could give to a script of its own, such as `bin/test`.
pub(crate) fn is_of_posix(name: &str) -> bool {
    OF_POSIX.iter().any(|find| find(name).is_some())
}

fn find(name: &str) -> Option<Utility> {
    OF_POSIX
        .iter()
        .chain(&OF_IMAGES)
        .find_map(|find| find(name))
}

impl<'a> Options<'a> {
    /// `known` lists the options, such as `"p v parents m= mode="`. Those with `=` take a value.
    fn parse(args: &'a [String], known: &'a str) -> Option<Options<'a>> {
        let lookup = |name: &str| {
            let mut known = known.split(' ');
            let found = known.find(|known| known.trim_end_matches('=') == name)?;
            Some((found.trim_end_matches('='), found.ends_with('=')))
        };

        let (mut given, mut operands) = (Vec::new(), Vec::new());
        let mut args = args.iter().map(String::as_str);
        while let Some(arg) = args.next() {
            if arg == "--" {
                operands.extend(args.by_ref());
            } else if let Some(long) = arg.strip_prefix("--") {
                let (name, value) = long
                    .split_once('=')
                    .map_or((long, None), |it| (it.0, Some(it.1)));
                let (name, has_value) = lookup(name)?;
                given.push((
                    name,
                    if has_value {
                        value.or_else(|| args.next())?
                    } else {
                        ""
                    },
                ));
            } else if let Some(letters) = arg.strip_prefix('-').filter(|it| !it.is_empty()) {
                for (index, letter) in letters.char_indices() {
                    let (letter, rest) = letters[index..].split_at(letter.len_utf8());
                    match lookup(letter)? {
                        (name, false) => given.push((name, "")),
                        (name, true) => {
                            given.push((name, if rest.is_empty() { args.next()? } else { rest }));
                            break;
                        }
                    }
                }
            } else {
                operands.push(arg);
            }
        }
        Some(Options { given, operands })
    }

    /// `names` has the spellings of one option, such as `"p parents"`.
    fn value(&self, names: &str) -> Option<&'a str> {
        self.values(names).last().copied()
    }

    fn values(&self, names: &str) -> Vec<&'a str> {
        let given = self.given.iter();
        let wanted = given.filter(|(name, _)| names.split(' ').any(|it| it == *name));
        wanted.map(|(_, value)| *value).collect()
    }

    fn has(&self, names: &str) -> bool {
        self.value(names).is_some()
    }
}

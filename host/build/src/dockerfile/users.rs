//! The users of a stage. A task has no user of its own, but its variable `HOME` follows `USER`, as in Docker.
//!
//! `useradd` and similar programs write `/etc/passwd`, so `COPY --from` and `echo` can change that file too.
use super::{Base, Stage};
use crate::programs::tree::{Entry, Tree};

pub(super) const ROOT_HOME: &str = "/root";
const PASSWD: &str = "/etc/passwd";
/// The number of the first user that is not for the system.
const FIRST_ID: usize = 1000;
/// The options of `useradd`, `usermod` and both kinds of `adduser` that take a value, except those for the home folder.
const WITH_VALUE: &str = "-b -c -e -f -g -G -k -K -l -p -s -u --base-dir --comment --expiredate --firstuid --gecos --gid \
    --groups --ingroup --key --lastuid --login --password --shell --skel --uid";

struct User {
    name: String,
    id: String,
    home: String,
}

impl Stage {
    /// `user` is `NAME[:GROUP]` or `ID[:GROUP]`. Returns `None` for an unknown name.
    pub(crate) fn home_of(&self, user: &str) -> Option<String> {
        let user = user.split(':').next().filter(|it| !it.is_empty());
        let user = user.unwrap_or("root");
        let mut known = read(&self.files.tree).into_iter().chain(self.of_base());
        match known.find(|it| it.name == user || it.id == user) {
            Some(found) => Some(found.home),
            None => user.parse::<u32>().is_ok().then(|| "/".to_owned()),
        }
    }

    fn of_base(&self) -> impl Iterator<Item = User> {
        let is_alpine = self.image.0.contains("alpine");
        let users = [
            ("root", "0", ROOT_HOME),
            ("www-data", "33", "/var/www"),
            ("nonroot", "65532", "/home/nonroot"),
            (
                "nobody",
                "65534",
                if is_alpine { "/" } else { "/nonexistent" },
            ),
        ];
        let node = (self.base == Base::Node).then_some(("node", "1000", "/home/node"));
        users.into_iter().chain(node).map(|(name, id, home)| User {
            name: name.to_owned(),
            id: id.to_owned(),
            home: home.to_owned(),
        })
    }
}

/// Applies a command that creates or changes a user. Returns whether it was one.
pub(super) fn apply(args: &[String], tree: &mut Tree) -> bool {
    let program = args[0].as_str();
    if !matches!(program, "adduser" | "useradd" | "usermod") {
        return false;
    }
    let (options, names) = parse(program, &args[1..]);
    let value = |names: &[&str]| {
        let found = options
            .iter()
            .find(|(name, _)| names.contains(&name.as_str()));
        found.map(|(_, value)| value.clone())
    };
    // With a second name, `adduser` adds the user to a group.
    let [name] = &names[..] else {
        return true;
    };

    let mut users = read(tree);
    let old = users.iter().position(|it| it.name == *name);
    let old = old.map(|index| users.remove(index));
    let is_system = value(&["-r", "-S", "--system"]).is_some();
    let home = match (value(&["-d", "-h", "--home", "--home-dir"]), &old) {
        (Some(home), _) => home,
        (None, Some(old)) => old.home.clone(),
        (None, None) if program == "usermod" => return true,
        (None, None) if program == "adduser" && value(&["--system"]).is_some() => {
            "/nonexistent".to_owned()
        }
        (None, None) => {
            let parent = value(&["-b", "--base-dir"]).unwrap_or("/home".to_owned());
            format!("{parent}/{name}")
        }
    };
    let ids = (FIRST_ID..).map(|id| id.to_string());
    let mut free = ids.filter(|id| users.iter().all(|it| it.id != *id));
    let id = value(&["-u", "--uid"]).or(old.map(|it| it.id));
    let id = id.unwrap_or_else(|| match is_system {
        true => (FIRST_ID - 1).to_string(),
        false => free.next().unwrap_or_default(),
    });

    let has_home = match program {
        "adduser" => value(&["-H", "--no-create-home"]).is_none() && home != "/nonexistent",
        _ => value(&["-m", "--create-home", "--move-home"]).is_some(),
    };
    if has_home {
        let folder = minicloud_shell::path::resolve("/", &home);
        tree.insert(&folder, Entry::Folder).ok();
    }

    let name = name.clone();
    users.push(User { name, id, home });
    let lines = users
        .iter()
        .map(|User { name, id, home }| format!("{name}:x:{id}:{id}::{home}:/bin/sh\n"));
    let text = String::from_iter(lines);
    tree.insert(PASSWD, Entry::Memory(text.as_bytes().into()))
        .ok();
    true
}

/// Returns the options with their values, and the other words.
fn parse(program: &str, args: &[String]) -> (Vec<(String, String)>, Vec<String>) {
    let takes_value = |option: &str| match option {
        "--home" | "--home-dir" => true,
        "-d" => program != "adduser",
        "-h" => program == "adduser",
        "-l" => program == "usermod",
        _ => WITH_VALUE.split_whitespace().any(|it| it == option),
    };

    let (mut options, mut names, mut words) = (Vec::new(), Vec::new(), args.iter());
    while let Some(word) = words.next() {
        let mut add = |option: String, joined: &str| {
            let has_value = takes_value(&option);
            let value = match joined {
                "" if has_value => words.next().cloned().unwrap_or_default(),
                joined => joined.to_owned(),
            };
            options.push((option, value));
            has_value
        };

        if word.starts_with("--") {
            let (option, joined) = word.split_once('=').unwrap_or((word, ""));
            add(option.to_owned(), joined);
        } else if let Some(letters) = word.strip_prefix('-') {
            // Short options can share a word, as in `-ms /bin/sh`.
            for (at, letter) in letters.char_indices() {
                if add(format!("-{letter}"), &letters[at + letter.len_utf8()..]) {
                    break;
                }
            }
        } else {
            names.push(word.clone());
        }
    }
    (options, names)
}

fn read(tree: &Tree) -> Vec<User> {
    let mut users = Vec::new();
    for line in tree.text(PASSWD).unwrap_or_default().lines() {
        if let [name, _, id, _, _, home, ..] = Vec::from_iter(line.split(':'))[..] {
            let [name, id, home] = [name, id, home].map(str::to_owned);
            users.push(User { name, id, home });
        }
    }
    users
}

//! `find`, with the tests for names and kinds. Dockerfiles use it to remove caches, and scripts to change owners.
use regex_lite::Regex;

use super::Utility;
use crate::pattern::Field;
use crate::run::{Flow, Place, Ran, Shell};
use crate::{FileKind, path};

/// The most arguments, which also limits the depth of an expression.
const ARGS_MAX: usize = 200;
/// The most levels of folders.
const LEVELS_MAX: usize = 100;

enum Term<'a> {
    Any(Vec<Term<'a>>),
    All(Vec<Term<'a>>),
    Not(Box<Term<'a>>),
    Name(Regex),
    Path(Regex),
    Kind(FileKind),
    Prune,
    Print,
    Delete,
    Run(&'a [String]),
    /// Adds the path to the command with this index in `batches`.
    Batch(usize),
}

#[derive(Default)]
struct Search<'a> {
    /// The arguments that have not been parsed.
    rest: &'a [String],
    min_depth: usize,
    max_depth: Option<usize>,
    /// The content of a folder comes before the folder.
    is_depth_first: bool,
    has_action: bool,
    /// The commands of `-exec ... {} +`, each with the paths that it has got.
    batches: Vec<(&'a [String], Vec<String>)>,
    is_pruned: bool,
    code: u8,
}

pub(super) fn find(name: &str) -> Option<Utility> {
    (name == "find").then_some(search)
}

fn search(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let is_start = |arg: &&String| !arg.starts_with(['-', '!', '(']);
    let (starts, rest) = args.split_at(args.iter().take_while(is_start).count());
    if rest.len() > ARGS_MAX {
        return None;
    }

    let mut search = Search {
        rest,
        ..Search::default()
    };
    let mut term = search.any().filter(|_| search.rest.is_empty())?;
    if !search.has_action {
        term = Term::All(vec![term, Term::Print]);
    }
    Some(search.run(shell, &term, starts))
}

/// A link is neither a file nor a folder, and the search does not follow it.
fn kind(shell: &Shell<'_>, name: &str) -> Option<FileKind> {
    let path = shell.path(name);
    shell
        .system
        .kind(&path)
        .filter(|_| !shell.system.is_link(&path))
}

fn execute(shell: &mut Shell<'_>, args: &[String]) -> Ran {
    shell.subshell(shell.state.clone(), |shell| {
        shell.execute(args, Place::Inner)
    })
}

impl<'a> Search<'a> {
    fn run(&mut self, shell: &mut Shell<'_>, term: &Term<'_>, starts: &[String]) -> Ran {
        if starts.is_empty() {
            self.visit(shell, term, ".", 0)?;
        }
        for start in starts {
            let path = shell.operand(start);
            if path
                .as_ref()
                .is_ok_and(|it| shell.system.kind(it).is_some())
            {
                self.visit(shell, term, start, 0)?;
            } else if let Err(error) = path.and_then(|it| shell.system.list(&it)) {
                self.code = shell.complain(format_args!("find: {start}: {error}"));
            }
        }

        for (command, paths) in &self.batches {
            if !paths.is_empty() && execute(shell, &[command, &paths[..]].concat())? != 0 {
                self.code = 1;
            }
        }
        Ok(self.code)
    }

    fn visit(
        &mut self,
        shell: &mut Shell<'_>,
        term: &Term<'_>,
        name: &str,
        depth: usize,
    ) -> Result<(), Flow> {
        let (is_tested, is_folder) = (
            depth >= self.min_depth,
            kind(shell, name) == Some(FileKind::Folder),
        );
        self.is_pruned = false;
        if is_tested && !self.is_depth_first {
            self.test(shell, term, name)?;
        }

        if is_folder && !self.is_pruned && self.max_depth != Some(depth) {
            match shell.system.list(&shell.path(name)) {
                Ok(_) if depth == LEVELS_MAX => {
                    self.code =
                        shell.complain(format_args!("find: {name}: too many levels of folders"));
                }
                Ok(children) => {
                    let folder = name.strip_suffix('/').unwrap_or(name);
                    for child in children {
                        self.visit(shell, term, &format!("{folder}/{child}"), depth + 1)?;
                    }
                }
                Err(error) => self.code = shell.complain(format_args!("find: {name}: {error}")),
            }
        }

        if is_tested && self.is_depth_first {
            self.test(shell, term, name)?;
        }
        Ok(())
    }

    fn test(&mut self, shell: &mut Shell<'_>, term: &Term<'_>, name: &str) -> Result<bool, Flow> {
        Ok(match term {
            Term::Any(terms) | Term::All(terms) => {
                let deciding = matches!(term, Term::Any(_));
                for term in terms {
                    if self.test(shell, term, name)? == deciding {
                        return Ok(deciding);
                    }
                }
                !deciding
            }
            Term::Not(term) => !self.test(shell, term, name)?,
            Term::Name(regex) => regex.is_match(path::file_name(name)),
            Term::Path(regex) => regex.is_match(name),
            Term::Kind(wanted) => kind(shell, name) == Some(*wanted),
            Term::Prune => {
                self.is_pruned = true;
                true
            }
            Term::Print => shell.print(format!("{name}\n"))? == 0,
            Term::Delete => self.delete(shell, name),
            Term::Run(command) => {
                let args = Vec::from_iter(command.iter().map(|it| it.replace("{}", name)));
                execute(shell, &args)? == 0
            }
            Term::Batch(index) => {
                self.batches[*index].1.push(name.to_owned());
                true
            }
        })
    }

    fn delete(&mut self, shell: &mut Shell<'_>, name: &str) -> bool {
        let path = shell.path(name);
        let is_folder = kind(shell, name) == Some(FileKind::Folder);
        let removed = match () {
            () if name == "." => Ok(()),
            () if is_folder && shell.system.list(&path).is_ok_and(|it| !it.is_empty()) => {
                Err(std::io::ErrorKind::DirectoryNotEmpty.into())
            }
            () => shell.system.remove(&path),
        };
        if let Err(error) = &removed {
            self.code = shell.complain(format_args!("find: {name}: {error}"));
        }
        removed.is_ok()
    }

    fn any(&mut self) -> Option<Term<'a>> {
        let (mut alternatives, mut terms) = (Vec::new(), Vec::new());
        while let Some(next) = self.rest.first().filter(|it| *it != ")") {
            match next.as_str() {
                "-o" | "-or" if terms.is_empty() => return None,
                "-o" | "-or" => alternatives.push(Term::All(std::mem::take(&mut terms))),
                "-a" | "-and" => {}
                _ => {
                    terms.push(self.term()?);
                    continue;
                }
            }
            self.next();
        }
        if terms.is_empty() && !alternatives.is_empty() {
            return None;
        }
        alternatives.push(Term::All(terms));
        Some(Term::Any(alternatives))
    }

    fn term(&mut self) -> Option<Term<'a>> {
        let name = self.next()?;
        self.has_action |= matches!(name, "-print" | "-delete" | "-exec");
        self.is_depth_first |= matches!(name, "-depth" | "-delete");
        match name {
            "-mindepth" => self.min_depth = self.next()?.parse().ok()?,
            "-maxdepth" => self.max_depth = Some(self.next()?.parse().ok()?),
            _ => {}
        }

        Some(match name {
            "-depth" | "-mindepth" | "-maxdepth" => Term::All(Vec::new()),
            "(" => self.any().filter(|_| self.next() == Some(")"))?,
            "!" | "-not" => Term::Not(Box::new(self.term()?)),
            "-name" => Term::Name(self.pattern("")?),
            "-iname" => Term::Name(self.pattern("i")?),
            "-path" => Term::Path(self.pattern("")?),
            "-type" => match self.next()? {
                "f" => Term::Kind(FileKind::File),
                "d" => Term::Kind(FileKind::Folder),
                _ => return None,
            },
            "-prune" => Term::Prune,
            "-print" => Term::Print,
            "-delete" => Term::Delete,
            "-exec" => self.command()?,
            _ => return None,
        })
    }

    fn pattern(&mut self, flags: &str) -> Option<Regex> {
        let text = self.next().filter(|it| !it.contains('\\'))?;
        Regex::new(&format!(
            "(?s{flags})^{}$",
            Field::of(text, false).expression()
        ))
        .ok()
    }

    fn command(&mut self) -> Option<Term<'a>> {
        let args = self.rest;
        let is_end = |it: &[String]| it[1] == ";" || it == ["{}", "+"];
        let last = args.windows(2).position(is_end)?;
        self.rest = &args[last + 2..];

        if args[last + 1] == ";" {
            return Some(Term::Run(&args[..=last]));
        }
        self.batches.push((&args[..last], Vec::new()));
        (last > 0).then_some(Term::Batch(self.batches.len() - 1))
    }

    fn next(&mut self) -> Option<&'a str> {
        self.rest.split_off_first().map(String::as_str)
    }
}

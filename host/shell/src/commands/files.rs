//! The utilities for files and folders.
use std::io;

use super::modes::Notation;
use super::{Options, Utility};
use crate::run::{Place, Ran, Shell};
use crate::{FileKind, System, Write, path};

/// Which of the files that exist at the target are replaced.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Existing {
    Replace,
    Keep,
}

/// Whether a copy gets the whole mode of its original, or only what the mask allows.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Modes {
    Masked,
    Preserved,
}

pub(super) fn find(name: &str) -> Option<Utility> {
    Some(match name {
        "mkdir" => make_folders,
        "touch" => touch,
        "rm" => remove,
        "cp" => copy,
        "mv" => rename,
        "ls" => list,
        "pwd" => |shell, _, _| Some(shell.print(format!("{}\n", shell.state.folder))),
        "dirname" => |shell, args, _| with_operand(shell, args, |_, it| path::parent(it).into()),
        "basename" => {
            |shell, args, _| with_operand(shell, args, |_, it| path::file_name(it).into())
        }
        "realpath" => real_path,
        "readlink" => |shell, args, place| match args {
            [name] => (!shell.system.is_link(&shell.path(name))).then_some(Ok(1)),
            _ => real_path(shell, args, place),
        },
        _ => return None,
    })
}

/// The shell cannot read the target of a link.
fn real_path(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let path = shell.path(args.last()?);
    let mut ends = path
        .match_indices('/')
        .map(|(end, _)| end)
        .skip(1)
        .chain([path.len()]);
    if ends.any(|end| shell.system.is_link(&path[..end])) {
        return None;
    }
    with_operand(shell, args, |it, name| it.path(name))
}

fn with_operand(
    shell: &mut Shell<'_>,
    args: &[String],
    result: fn(&Shell<'_>, &str) -> String,
) -> Option<Ran> {
    let [operand] = Options::parse(args, "f")?.operands[..] else {
        return None;
    };
    Some(shell.print(result(shell, operand) + "\n"))
}

/// Does the work for each path, and reports the failures.
pub(super) fn for_each(
    shell: &mut Shell<'_>,
    utility: &str,
    names: &[&str],
    mut work: impl FnMut(&mut dyn System, &str, &str) -> io::Result<()>,
) -> Option<Ran> {
    let mut code = 0;
    for name in names {
        if let Err(error) = shell
            .operand(name)
            .and_then(|path| work(shell.system, &path, name))
        {
            code = shell.complain(format_args!("{utility}: {name}: {error}"));
        }
    }
    Some(Ok(code))
}

fn make_folders(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let options = Options::parse(args, "p parents v verbose m= mode=")?;
    let mode = match options.value("m mode") {
        Some(text) => Notation::parse(text, shell.state.mask())?.apply(0o777, FileKind::Folder),
        None => None,
    };

    for_each(shell, "mkdir", &options.operands, |system, path, _| {
        match options.has("p parents") {
            true if system.kind(path) == Some(FileKind::Folder) => return Ok(()),
            true => make_all(system, path)?,
            false => system.create_folder(path)?,
        }
        mode.map_or(Ok(()), |mode| system.set_mode(path, mode))
    })
}

fn make_all(system: &mut dyn System, path: &str) -> io::Result<()> {
    let ends = path.match_indices('/').map(|(end, _)| end).skip(1);
    for folder in ends.map(|end| &path[..end]).chain([path]) {
        if system.kind(folder) != Some(FileKind::Folder) {
            system.create_folder(folder)?;
        }
    }
    Ok(())
}

fn touch(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let names = Options::parse(args, "a m")?.operands;
    for_each(shell, "touch", &names, |system, path, _| {
        match system.kind(path) {
            Some(_) => Ok(()),
            None => system.write(path, &[], Write::Append),
        }
    })
}

fn remove(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let options = Options::parse(args, "r R recursive f force v verbose")?;
    let mut names = options.operands.clone();
    names.retain(|name| !options.has("f force") || shell.operand(name).is_ok());
    for_each(shell, "rm", &names, |system, path, name| {
        match system.kind(path) {
            // It can be a link without a target.
            None if options.has("f force") => system.remove(path).or(Ok(())),
            Some(FileKind::Folder) if !options.has("r R recursive") => {
                Err(io::ErrorKind::IsADirectory.into())
            }
            _ if path == "/" || matches!(path::file_name(name), "." | "..") => {
                Err(io::ErrorKind::InvalidInput.into())
            }
            _ => remove_all(system, path),
        }
    })
}

fn remove_all(system: &mut dyn System, path: &str) -> io::Result<()> {
    // This also removes a link to a folder, without following it.
    match system.remove(path) {
        Err(_) if system.kind(path) == Some(FileKind::Folder) => {}
        result => return result,
    }
    for name in system.list(path)? {
        remove_all(system, &path::resolve(path, &name))?;
    }
    system.remove(path)
}

fn copy(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let options = Options::parse(
        args,
        "r R a recursive archive f force p v verbose L n no-clobber",
    )?;
    // `cat` can do this.
    if options.operands.iter().any(|it| it.starts_with("/dev/std")) {
        return None;
    }

    let existing = if options.has("n no-clobber") {
        Existing::Keep
    } else {
        Existing::Replace
    };
    let modes = match options.has("p a archive") {
        true => Modes::Preserved,
        false => Modes::Masked,
    };

    transfer(shell, "cp", &options, |system, from, to| {
        match system.kind(from) {
            Some(FileKind::Folder) if !options.has("r R a recursive archive") => {
                Err(io::ErrorKind::IsADirectory.into())
            }
            _ => copy_all(system, (from, to), existing, modes),
        }
    })
}

fn rename(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    transfer(
        shell,
        "mv",
        &Options::parse(args, "f force v verbose")?,
        |system, from, to| {
            if system.kind(to) == Some(FileKind::Folder) && !system.list(to)?.is_empty() {
                return Err(io::ErrorKind::DirectoryNotEmpty.into());
            }
            if system.rename(from, to) {
                return Ok(());
            }
            copy_all(system, (from, to), Existing::Replace, Modes::Preserved)?;
            remove_all(system, from)
        },
    )
}

fn transfer(
    shell: &mut Shell<'_>,
    utility: &str,
    options: &Options<'_>,
    work: impl Fn(&mut dyn System, &str, &str) -> io::Result<()>,
) -> Option<Ran> {
    let (last, sources) = options.operands.split_last()?;
    let target = match shell.operand(last) {
        Ok(target) => target,
        Err(error) => {
            return Some(Ok(
                shell.complain(format_args!("{utility}: {last}: {error}"))
            ));
        }
    };
    let is_folder = shell.system.kind(&target) == Some(FileKind::Folder);

    for_each(shell, utility, sources, |system, from, name| {
        let to = match is_folder {
            true => path::resolve(&target, path::file_name(name)),
            false
                if sources.len() > 1
                    || last.ends_with('/') && system.kind(from) == Some(FileKind::File) =>
            {
                return Err(io::ErrorKind::NotADirectory.into());
            }
            false => target.clone(),
        };
        match path::below(&to, from) {
            Some(_) => Err(io::Error::other("the target is the source, or lies in it")),
            None => work(system, from, &to),
        }
    })
}

fn copy_all(
    system: &mut dyn System,
    (from, to): (&str, &str),
    existing: Existing,
    modes: Modes,
) -> io::Result<()> {
    let kind = system.kind(from);
    match (kind, system.kind(to)) {
        (Some(FileKind::Folder), Some(FileKind::Folder)) => {}
        (Some(FileKind::Folder), _) => {
            system.create_folder(to)?;
            copy_mode(system, (from, to), Modes::Masked)?;
        }
        (Some(_), Some(_)) if existing == Existing::Keep => return Ok(()),
        _ => system.copy(from, to)?,
    }
    if modes == Modes::Preserved {
        copy_mode(system, (from, to), modes)?;
    }

    if kind == Some(FileKind::Folder) {
        for name in system.list(from)? {
            let (from, to) = (path::resolve(from, &name), path::resolve(to, &name));
            copy_all(system, (&from, &to), existing, modes)?;
        }
    }
    Ok(())
}

fn copy_mode(system: &mut dyn System, (from, to): (&str, &str), modes: Modes) -> io::Result<()> {
    let (Some(original), Some(old)) = (system.mode(from)?, system.mode(to)?) else {
        return Ok(());
    };
    let new = match modes {
        Modes::Masked => original & old,
        Modes::Preserved => original,
    };
    if new == old {
        return Ok(());
    }
    system.set_mode(to, new)
}

/// It prints only names, whatever the options ask for.
fn list(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let mut options = Options::parse(args, "1 a A l h")?;
    if options.operands.is_empty() {
        options.operands.push(".");
    }

    options.operands.sort_unstable();
    let (mut files, mut sections) = (String::new(), Vec::new());
    let ran = for_each(shell, "ls", &options.operands, |system, path, name| {
        if system.kind(path) == Some(FileKind::File) {
            files += &format!("{name}\n");
            return Ok(());
        }

        let mut names = system.list(path)?;
        names.retain(|it| !it.starts_with('.') || options.has("a A"));
        names.sort();
        let heading = (options.operands.len() > 1).then(|| format!("{name}:"));
        let lines = heading.into_iter().chain(names).map(|line| line + "\n");
        sections.push(String::from_iter(lines));
        Ok(())
    })?;

    sections.splice(..0, Some(files).filter(|it| !it.is_empty()));
    Some(shell.print(sections.join("\n")).and(ran))
}

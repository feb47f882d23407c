//! `chmod` and `umask`, and the notation of modes. There are no setuid and setgid.
use std::io;

use super::Utility;
use super::files::for_each;
use crate::run::{Place, Ran, Shell};
use crate::{FileKind, System, path};

pub const USUAL_MASK: u32 = 0o022;
/// Tells the adapter of a program its mask, in octal.
pub(crate) const MASK_VARIABLE: &str = "MINICLOUD_UMASK";
const ALL_BITS: u32 = 0o777;
const STICKY: u32 = 0o1000;
/// A container has more below these folders than a task.
const OF_BASE_IMAGE: [&str; 6] = ["/etc", "/home", "/opt", "/run", "/usr", "/var"];

/// A mode such as `640` or `u+x,go=`.
#[derive(Clone, Copy)]
pub(super) struct Notation<'a> {
    text: &'a str,
    /// Limits the clauses that name nobody.
    mask: u32,
}

pub(super) fn find(name: &str) -> Option<Utility> {
    Some(match name {
        "chmod" => change_modes,
        "umask" => change_mask,
        _ => return None,
    })
}

/// A mode such as `-w` looks like an option.
fn change_modes(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let is_option = |arg: &&str| match arg.strip_prefix("--") {
        Some(name) => ["", "recursive", "silent", "quiet", "verbose", "changes"].contains(&name),
        None => arg.starts_with('-') && arg[1..].chars().all(|it| "Rfvc".contains(it)),
    };
    let (options, operands): (Vec<_>, Vec<_>) =
        args.iter().map(String::as_str).partition(is_option);
    let is_recursive = options
        .iter()
        .any(|it| it.contains('R') || *it == "--recursive");

    let (text, names) = operands.split_first()?;
    let notation = Notation::parse(text, shell.state.mask())?;
    for_each(
        shell,
        "chmod",
        names,
        |system, path, _| match is_recursive {
            true => notation.change_all(system, path),
            false => notation.change(system, path),
        },
    )
}

fn change_mask(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let mask = match args {
        [] => return Some(shell.print(format!("{:04o}\n", shell.state.mask()))),
        [text] if !text.starts_with('-') => parse_mask(text, shell.state.mask())?,
        _ => return None,
    };
    shell.state.mask = Some(mask);
    shell.system.set_mask(mask);
    Some(Ok(0))
}

/// Letters name the bits that a new file keeps, and digits those that it loses.
pub(super) fn parse_mask(text: &str, old: u32) -> Option<u32> {
    let kept = || Notation::parse(text, 0)?.apply(!old & ALL_BITS, FileKind::File);
    octal(text)
        .or_else(|| Some(!kept()?))
        .map(|mask| mask & ALL_BITS)
}

fn octal(text: &str) -> Option<u32> {
    let number = u32::from_str_radix(text, 8).ok()?;
    (number <= 0o7777 && !text.starts_with('+')).then_some(number & (ALL_BITS | STICKY))
}

impl<'a> Notation<'a> {
    pub(super) fn parse(text: &'a str, mask: u32) -> Option<Notation<'a>> {
        let notation = Notation { text, mask };
        notation.apply(0, FileKind::File).map(|_| notation)
    }

    /// Returns `None` if the text is invalid.
    pub(super) fn apply(self, mut mode: u32, kind: FileKind) -> Option<u32> {
        if let Some(number) = octal(self.text) {
            return Some(number);
        }

        for clause in self.text.split(',') {
            let (letters, mut actions) = clause.split_at(clause.find(['+', '-', '='])?);
            let mut users = 0;
            for letter in letters.chars() {
                users |= bits_of_user(letter)?;
            }
            let (cleared, limit) = match users {
                0 => (ALL_BITS | STICKY, ALL_BITS & !self.mask | STICKY),
                _ => (users, users),
            };

            while let Some((operator, rest)) = actions.split_at_checked(1) {
                let (letters, next) =
                    rest.split_at(rest.find(['+', '-', '=']).unwrap_or(rest.len()));
                let bits = rights(letters, mode, kind)? & limit;
                mode = match operator {
                    "+" => mode | bits,
                    "-" => mode & !bits,
                    _ => mode & !cleared | bits,
                };
                actions = next;
            }
        }
        Some(mode)
    }

    fn change(self, system: &mut dyn System, path: &str) -> io::Result<()> {
        let is_below = |folder| path::below(path, folder).is_some();
        let is_of_base =
            OF_BASE_IMAGE.into_iter().any(is_below) && !path::is_usual_for_project(path);
        let is_missing = system.kind(path).is_none() && is_of_base;
        if is_missing || is_below("/proc") || is_below("/dev") && !is_below("/dev/shm") {
            return Ok(());
        }

        let (Some(old), Some(kind)) = (system.mode(path)?, system.kind(path)) else {
            return Ok(());
        };
        match self.apply(old, kind) {
            Some(new) if new != old => system.set_mode(path, new),
            _ => Ok(()),
        }
    }

    fn change_all(self, system: &mut dyn System, path: &str) -> io::Result<()> {
        self.change(system, path)?;
        if system.kind(path) != Some(FileKind::Folder) {
            return Ok(());
        }

        // As `chmod`, it continues after a failure.
        let mut result = Ok(());
        for name in system.list(path)? {
            let inner = path::resolve(path, &name);
            if !system.is_link(&inner) {
                result = result.and(self.change_all(system, &inner));
            }
        }
        result
    }
}

fn bits_of_user(letter: char) -> Option<u32> {
    Some(match letter {
        'u' => 0o700,
        'g' => 0o070,
        'o' => 0o007 | STICKY,
        'a' => ALL_BITS | STICKY,
        _ => return None,
    })
}

/// Returns the bits for all three users.
fn rights(letters: &str, mode: u32, kind: FileKind) -> Option<u32> {
    let mut bits = 0;
    for letter in letters.chars() {
        bits |= match letter {
            'r' => 4,
            'w' => 2,
            'x' => 1,
            'X' => u32::from(kind == FileKind::Folder || mode & 0o111 != 0),
            's' | 't' => 0,
            'u' => mode >> 6 & 7,
            'g' => mode >> 3 & 7,
            'o' => mode & 7,
            _ => return None,
        };
    }
    Some((bits * 0o111) | (u32::from(letters.contains('t')) * STICKY))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;
    use std::process::Command;

    use super::*;

    #[test]
    fn modes_are_read_as_chmod_reads_them() {
        let file = std::env::temp_dir().join(format!("modes-{}", std::process::id()));
        let texts = "600 0750 2775 1777 +t u+t o+t +x -w +w =r u+x,go= a-r+x go=u o=g,u-r a+X ug=rwx g+s a= 8 u x+r u+q ,";
        for (old, text) in texts
            .split(' ')
            .flat_map(|text| [(0o664, text), (0o740, text)])
        {
            fs::write(&file, "").unwrap();
            fs::set_permissions(&file, fs::Permissions::from_mode(old)).unwrap();
            let script = format!("umask 027; chmod -- {text} \"$0\" 2>&1");
            let output = Command::new("sh").args(["-c", &script]).arg(&file).output();
            let is_valid = !String::from_utf8_lossy(&output.unwrap().stdout).contains("invalid");
            let expected = is_valid.then(|| file.metadata().unwrap().permissions().mode() & 0o1777);
            fs::remove_file(&file).unwrap();

            let found = Notation::parse(text, 0o027).and_then(|it| it.apply(old, FileKind::File));
            assert_eq!(found, expected, "{text} on {old:o}");
        }
    }
}

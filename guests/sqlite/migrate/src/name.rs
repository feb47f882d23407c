//! What the path of a file says: its form, its version, and whether it undoes a migration.

/// The words with which tools and people name the reverse of a migration.
const UNDO_WORDS: [&str; 8] = [
    "down",
    "downgrade",
    "dn",
    "undo",
    "rollback",
    "revert",
    "reverse",
    "backward",
];
/// Beside a migration of the same version, or without a version, a file with such a word is suspect.
const REMOVAL_WORDS: [&str; 6] = ["drop", "remove", "reset", "clean", "cleanup", "teardown"];
const FORWARD_WORDS: [&str; 6] = ["up", "upgrade", "do", "forward", "apply", "deploy"];

/// The numbers of a version such as `2.1`, without zeros at the end.
pub type Version = Vec<u128>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    /// `NAME.sql`
    File,
    /// `NAME.up.sql`, as in golang-migrate and sqlx.
    UpFile,
    /// `NAME/migration.sql`, as in Prisma and Drizzle 1.
    Folder,
    /// `NAME/up.sql`
    Diesel,
    /// Flyway's `V1__NAME.sql`. Its files can be in any folder.
    Versioned,
    /// Flyway's `B1__NAME.sql`, which stands for all versions up to its own.
    Baseline,
    /// Flyway's `R__NAME.sql`, which runs whenever it has changed.
    Repeatable,
    /// Flyway's `U1__NAME.sql`.
    Undo,
    /// Any other file in a folder.
    Nested,
}

#[derive(Clone, Debug)]
pub struct Name {
    pub form: Form,
    /// The name of the file without its extension, or that of the folder of one migration.
    pub stem: String,
    /// In lower case.
    pub extension: String,
    /// What precedes the first number, in lower case.
    pub prefix: String,
    /// Empty if the name has no number.
    pub version: Version,
    /// Those of the whole path without the extension, in lower case.
    words: Vec<String>,
    /// Whether a word such as `down` stands between dots, or is the whole name of a nested file.
    has_undo_part: bool,
}

pub enum Direction {
    Forward,
    Undo,
    /// The name is that of an undo file, but no migration belongs to it.
    Doubtful,
}

impl Name {
    pub fn of(path: &str) -> Self {
        let (folder, file) = path.rsplit_once('/').unwrap_or(("", path));
        let (base, extension) = file.rsplit_once('.').unwrap_or((file, ""));
        let lower = base.to_lowercase();

        let is_in_own_folder = !folder.is_empty() && !folder.contains('/');
        let (form, stem) = match flyway_form(base) {
            Some(form) => (form, base),
            None if folder.is_empty() && lower.ends_with(".up") => (Form::UpFile, base),
            None if folder.is_empty() => (Form::File, base),
            None if is_in_own_folder && lower == "migration" => (Form::Folder, folder),
            None if is_in_own_folder && lower == "up" => (Form::Diesel, folder),
            None => (Form::Nested, base),
        };

        let digit = stem.find(|one: char| one.is_ascii_digit());
        let (prefix, rest) = stem.split_at(digit.unwrap_or(stem.len()));
        let mut parts = lower.split('.').skip(usize::from(folder.is_empty()));

        Self {
            form,
            stem: stem.to_owned(),
            extension: extension.to_lowercase(),
            prefix: prefix.to_lowercase(),
            version: version(rest),
            words: words(&format!("{folder}/{base}")),
            has_undo_part: parts.any(|part| UNDO_WORDS.contains(&part)),
        }
    }

    /// The number at the start of the name. Most tools take it for the version.
    pub fn number(&self) -> Option<u128> {
        let first = self.version.first().copied();
        first.filter(|_| self.prefix.is_empty())
    }

    pub fn is_of_flyway(&self) -> bool {
        matches!(
            self.form,
            Form::Versioned | Form::Baseline | Form::Repeatable
        )
    }

    pub fn has_version_of(&self, other: &Self) -> bool {
        !self.version.is_empty() && self.version == other.version && self.prefix == other.prefix
    }

    /// The version in Diesel's table.
    pub fn diesel_version(&self) -> String {
        let before = self.stem.split('_').next().unwrap_or_default();
        before.replace('-', "")
    }

    /// `all` has the names of all SQL files. `5_scale_down.sql` can be a migration like any other, so only
    /// a file `5_scale.sql` or `5_scale_up.sql` proves that it is not.
    pub fn direction(&self, all: &[Self]) -> Direction {
        let mut others = all.iter().filter(|other| !other.has_undo_word());
        let doubtful_if = |is_doubtful| match is_doubtful {
            true => Direction::Doubtful,
            false => Direction::Forward,
        };
        let is_undo_word = |word: &String| UNDO_WORDS.contains(&word.as_str());

        match self.form {
            // For refinery, a `U` marks a migration that may run out of order.
            Form::Undo => {
                let is_partner =
                    |other: &Self| other.is_of_flyway() && other.version == self.version;
                match all.iter().any(is_partner) {
                    true => Direction::Undo,
                    false => Direction::Doubtful,
                }
            }
            Form::File | Form::Nested if self.has_undo_part => Direction::Undo,
            Form::Nested if self.has_undo_word() => Direction::Undo,
            Form::File if self.has_undo_word() => {
                let subject = self.subject();
                let is_partner = |other: &Self| {
                    other.subject() == subject && other.undo_words() < self.undo_words()
                };
                let mut ends = self.words.first().into_iter().chain(self.words.last());

                if all.iter().any(is_partner) {
                    Direction::Undo
                } else if ends.any(is_undo_word) || others.any(|other| self.has_version_of(other)) {
                    Direction::Doubtful
                } else {
                    Direction::Forward
                }
            }
            Form::File if self.has_removal_word() => {
                let is_suspect = |other: &Self| match self.version.is_empty() {
                    true => other.number().is_some(),
                    false => self.has_version_of(other) && !other.has_removal_word(),
                };
                doubtful_if(others.any(is_suspect))
            }
            Form::Folder | Form::Diesel if self.has_undo_word() => {
                doubtful_if(others.any(|other| self.has_version_of(other)))
            }
            _ => Direction::Forward,
        }
    }

    pub fn has_undo_word(&self) -> bool {
        self.undo_words() > 0
    }

    fn has_removal_word(&self) -> bool {
        let mut words = self.words.iter();
        words.any(|word| REMOVAL_WORDS.contains(&word.as_str()))
    }

    fn undo_words(&self) -> usize {
        let words = self.words.iter();
        words
            .filter(|word| UNDO_WORDS.contains(&word.as_str()))
            .count()
    }

    /// The words that a migration and its reverse have in common.
    fn subject(&self) -> Vec<&str> {
        let words = self.words.iter().map(String::as_str);
        words
            .filter(|word| !UNDO_WORDS.contains(word) && !FORWARD_WORDS.contains(word))
            .collect()
    }
}

/// Reads the numbers at the start of a text, between which stands one `.`, `_` or `-`.
pub fn version(text: &str) -> Version {
    let mut numbers = Vec::new();
    for part in text.split(['.', '_', '-']) {
        let digits = part.bytes().take_while(u8::is_ascii_digit).count();
        if digits == 0 || (digits < part.len() && !numbers.is_empty()) {
            break;
        }

        numbers.push(part[..digits].parse().unwrap_or(u128::MAX));
        if digits < part.len() {
            break;
        }
    }

    while numbers.len() > 1 && numbers.last() == Some(&0) {
        numbers.pop();
    }
    numbers
}

/// Splits a text into words in lower case. `1notesDown` has three.
fn words(text: &str) -> Vec<String> {
    let (mut spaced, mut last) = (String::new(), ' ');
    for next in text.chars() {
        if (last.is_lowercase() && next.is_uppercase()) || last.is_numeric() != next.is_numeric() {
            spaced.push(' ');
        }
        spaced.push(if next.is_alphanumeric() { next } else { ' ' });
        last = next;
    }
    spaced.split_whitespace().map(str::to_lowercase).collect()
}

fn flyway_form(base: &str) -> Option<Form> {
    let (head, _) = base.split_once("__")?;
    let (letter, version) = head.split_at_checked(1)?;
    let is_number = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());

    match (letter, version.split(['.', '_']).all(is_number)) {
        ("V", true) => Some(Form::Versioned),
        ("B", true) => Some(Form::Baseline),
        ("U", true) => Some(Form::Undo),
        ("R", _) if version.is_empty() => Some(Form::Repeatable),
        _ => None,
    }
}

//! The comments with which tools divide a file into a migration and its reverse.

/// Whose comments a file has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    Goose,
    Dbmate,
    /// Another tool whose comments cannot be mistaken for prose, such as sql-migrate.
    Other,
    /// `-- Up` and `-- Down`, as in the package `sqlite` of npm.
    Words,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Marker {
    Up(Style),
    Down(Style),
    /// Such as `-- Down payments`. It can be prose, or the heading of the reverse.
    PerhapsDown,
    /// Ends a statement, even without a semicolon.
    End,
    /// goose replaces variables in what follows.
    Variables,
    /// A step in the output of `alembic upgrade --sql`.
    Revision {
        parents: Vec<String>,
        id: String,
    },
}

impl Marker {
    pub fn of(comment: &str) -> Option<Self> {
        let text = comment.strip_prefix("--").or(comment.strip_prefix("/*"))?;
        let text = text.trim();
        if text == "> statement-breakpoint" {
            return Some(Self::End);
        }
        if let Some((parents, id)) = text
            .strip_prefix("Running upgrade ")
            .and_then(|step| step.split_once("->"))
        {
            let parents = parents
                .split(',')
                .map(str::trim)
                .filter(|id| !id.is_empty());
            let (parents, id) = (parents.map(str::to_owned).collect(), id.trim().to_owned());
            return Some(Self::Revision { parents, id });
        }

        let lower = text.to_lowercase();
        let words = lower.split(|one: char| !one.is_alphanumeric());
        let words = Vec::from_iter(words.filter(|word| !word.is_empty()).take(5));
        let has_plus = lower.starts_with('+') && !lower.starts_with("+ ");
        let has_colon = lower.starts_with("migrate:");

        Some(match words[..] {
            ["goose", "up", ..] if has_plus => Self::Up(Style::Goose),
            ["goose", "down", ..] if has_plus => Self::Down(Style::Goose),
            ["goose", "statementend"] => Self::End,
            ["goose", "envsub" | "envsubst", "on"] => Self::Variables,
            ["migrate", "up", ..] if has_colon => Self::Up(Style::Dbmate),
            ["migrate", "down", ..] if has_colon => Self::Down(Style::Dbmate),
            [_, "up", ..] if has_plus => Self::Up(Style::Other),
            [_, "down", ..] if has_plus => Self::Down(Style::Other),
            // tern, MyBatis and Alembic.
            ["create", "above", "drop", "below"] => Self::Down(Style::Other),
            ["undo"] if lower.contains('@') => Self::Down(Style::Other),
            ["running", "downgrade", ..] if text.contains("->") => Self::Down(Style::Other),

            ["up" | "ups"] | ["up", "migration"] | ["migrate" | "migration" | "goose", "up"] => {
                Self::Up(Style::Words)
            }
            ["down" | "downs"]
            | ["down", "migration"]
            | ["migrate" | "migration" | "goose", "down"] => Self::Down(Style::Words),
            ["down" | "downgrade", ..]
            | ["undo" | "rollback" | "revert" | "reverse"]
            | ["undo" | "rollback" | "revert" | "reverse", _]
            | [_, "down" | "undo" | "rollback" | "revert"] => Self::PerhapsDown,
            _ => return None,
        })
    }
}

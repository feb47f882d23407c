//! Classifies a statement by its first words, for what SQLite's interface does not report.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Keyword {
    Select,
    /// Begins a query or a change of rows.
    With,
    Insert,
    /// `UPDATE` or `DELETE`.
    Update,
    /// A `BEGIN` that takes no lock.
    BeginDeferred,
    /// libSQL's `BEGIN TRANSACTION READONLY`. For SQLite, `READONLY` is the name of the transaction.
    BeginReadOnly,
    /// Any other statement that begins or ends a transaction or a savepoint.
    Transaction,
    /// `CREATE`, `ALTER` or `DROP`.
    Schema,
    Vacuum,
    /// `PRAGMA foreign_keys`. The driver for Python sends it on most streams, so the server undoes it
    /// instead of opening another connection.
    ForeignKeys,
    Other,
}

const KEYWORDS: [(&str, Keyword); 17] = [
    ("SELECT", Keyword::Select),
    ("INSERT", Keyword::Insert),
    ("UPDATE", Keyword::Update),
    ("DELETE", Keyword::Update),
    ("BEGIN", Keyword::BeginDeferred),
    ("COMMIT", Keyword::Transaction),
    ("WITH", Keyword::With),
    ("VALUES", Keyword::Select),
    ("REPLACE", Keyword::Insert),
    ("END", Keyword::Transaction),
    ("ROLLBACK", Keyword::Transaction),
    ("SAVEPOINT", Keyword::Transaction),
    ("RELEASE", Keyword::Transaction),
    ("CREATE", Keyword::Schema),
    ("ALTER", Keyword::Schema),
    ("DROP", Keyword::Schema),
    ("VACUUM", Keyword::Vacuum),
];

impl Keyword {
    pub fn of(sql: &str) -> Self {
        let (first, rest) = word(skip_blank(sql));
        if is(first, "PRAGMA") && is(pragma_name(rest), "foreign_keys") {
            return Self::ForeignKeys;
        }

        let known = KEYWORDS.iter().find(|(name, _)| is(first, name));
        let keyword = known.map_or(Self::Other, |(_, keyword)| *keyword);
        if keyword != Self::BeginDeferred {
            return keyword;
        }

        let (second, rest) = word(rest.trim_start());
        let (third, _) = word(rest.trim_start());
        if is(second, "IMMEDIATE") || is(second, "EXCLUSIVE") {
            Self::Transaction
        } else if is(third, "READONLY") {
            Self::BeginReadOnly
        } else {
            Self::BeginDeferred
        }
    }

    /// Whether such a statement can change a connection beyond its transaction, as a pragma or a
    /// temporary table does.
    pub fn can_leave_state(self) -> bool {
        matches!(self, Self::Schema | Self::Vacuum | Self::Other)
    }

    /// A pragma can take effect when it is prepared.
    pub fn can_be_cached(self) -> bool {
        !self.can_leave_state() && self != Self::ForeignKeys
    }

    pub fn always_writes(self) -> bool {
        matches!(self, Self::Insert | Self::Update | Self::Schema)
    }
}

/// Skips the spaces, comments and semicolons before a statement.
pub fn skip_blank(mut sql: &str) -> &str {
    loop {
        sql = sql.trim_start_matches([' ', '\t', '\n', '\r', '\x0c', '\u{feff}', ';']);
        let (comment, end) = match sql.as_bytes() {
            [b'-', b'-', ..] => (&sql[2..], "\n"),
            [b'/', b'*', ..] => (&sql[2..], "*/"),
            _ => return sql,
        };
        sql = comment.split_once(end).map_or("", |(_, rest)| rest);
    }
}

fn word(sql: &str) -> (&str, &str) {
    sql.split_at(sql.bytes().take_while(u8::is_ascii_alphabetic).count())
}

fn pragma_name(sql: &str) -> &str {
    let mut parts = sql.trim_start().split([' ', '=', '(', ';']);
    parts.next().unwrap_or_default()
}

fn is(word: &str, keyword: &str) -> bool {
    word.eq_ignore_ascii_case(keyword)
}

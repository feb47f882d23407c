//! Reads a chapter of the book: converts Markdown to commands with their expected output.

/// A command as the reader types it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Step {
    /// Line number in the chapter, starting at 1.
    pub line: usize,
    pub command: String,
    /// The output that the book shows below the command.
    pub expected: Vec<String>,
    pub matching: Matching,
}

/// How the output of a block's commands is compared with the book.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Matching {
    /// Repeat the command until its output matches, for output that takes a moment to appear.
    pub eventually: bool,
    /// Accept the lines in any order, for output of several tasks.
    pub in_any_order: bool,
}

/// The line of the expected output at which the reader presses Ctrl-C.
pub(super) const INTERRUPT: &str = "^C";
/// The comments that can stand before a block, and their meaning.
const MARKS: &[(&str, Matching)] = &[
    (
        "<!-- eventually -->",
        Matching {
            eventually: true,
            in_any_order: false,
        },
    ),
    (
        "<!-- eventually, in any order -->",
        Matching {
            eventually: true,
            in_any_order: true,
        },
    ),
];
/// Tags of blocks that the test does not run: texts, and commands for other machines.
const OTHER_TAGS: &[&str] = &[
    "bash",
    "c",
    "compose",
    "go",
    "js",
    "json",
    "python",
    "rust",
    "text",
    "toml",
    "ts",
    "yaml",
    "Dockerfile",
];

impl Step {
    /// Whether the command must fail, because the book shows an error.
    pub(super) fn must_fail(&self) -> bool {
        self.expected
            .iter()
            .any(|line| line.starts_with("error: ") || line.starts_with("curl: ("))
    }

    pub(super) fn is_interrupted(&self) -> bool {
        self.expected.iter().any(|line| line == INTERRUPT)
    }
}

/// Returns all commands of a chapter in their order.
///
/// A block that names a file (```` ```yaml file=compose.yml ````) becomes a command that writes the
/// file. An error starts with the line number.
pub(super) fn steps(text: &str) -> Result<Vec<Step>, String> {
    let mut steps = Vec::new();
    let mut lines = (1..).zip(text.lines()).peekable();
    let mut matching = Matching::default();

    while let Some((number, line)) = lines.next() {
        let Some(tag) = line.strip_prefix("```") else {
            if !line.is_empty() {
                matching = matching_of(line);
            }
            continue;
        };

        let mut block = Vec::new();
        while let Some(line) = lines.next_if(|(_, line)| *line != "```") {
            block.push(line);
        }
        if lines.next().is_none() {
            return Err(format!(
                "{number}: the block has no end: add a line with ```"
            ));
        }

        if let Some((_, name)) = tag.split_once(" file=") {
            steps.push(write_file(number, name, &block));
        } else if tag == "console" {
            steps.extend(commands(&block, matching)?);
        } else {
            let has_commands = block.iter().any(|(_, line)| line.starts_with("$ "));
            if has_commands || !OTHER_TAGS.contains(&tag) {
                return Err(format!(
                    "{number}: invalid tag '{tag}': use console for commands, and one of {OTHER_TAGS:?} for other blocks"
                ));
            }
        }
        matching = Matching::default();
    }

    Ok(steps)
}

/// Returns the meaning of the line before a block. A line that is not a mark means the default.
fn matching_of(line: &str) -> Matching {
    MARKS
        .iter()
        .find(|(mark, _)| *mark == line)
        .map(|(_, matching)| *matching)
        .unwrap_or_default()
}

fn write_file(line: usize, name: &str, block: &[(usize, &str)]) -> Step {
    let text: String = block.iter().map(|(_, line)| format!("{line}\n")).collect();
    let command = format!(
        "mkdir -p \"$(dirname {name})\" && cat > {name} <<'END OF FILE'\n{text}END OF FILE"
    );

    Step {
        line,
        command,
        expected: Vec::new(),
        matching: Matching::default(),
    }
}

fn commands(block: &[(usize, &str)], matching: Matching) -> Result<Vec<Step>, String> {
    let mut steps: Vec<Step> = Vec::new();
    for (number, line) in block {
        if let Some(command) = line.strip_prefix("$ ") {
            steps.push(Step {
                line: *number,
                command: command.to_owned(),
                expected: Vec::new(),
                matching,
            });
            continue;
        }

        let Some(step) = steps.last_mut() else {
            return Err(format!(
                "{number}: the block must start with a command: add '$ '"
            ));
        };
        match line.strip_prefix('>') {
            Some(continuation) if step.expected.is_empty() => {
                step.command.push('\n');
                step.command
                    .push_str(continuation.strip_prefix(' ').unwrap_or(continuation));
            }
            _ => step.expected.push((*line).to_owned()),
        }
    }

    for step in &mut steps {
        while step.expected.last().is_some_and(|line| line.is_empty()) {
            step.expected.pop();
        }
    }
    Ok(steps)
}

/// Returns the links to other files and to headings, with their line numbers. Ignores blocks.
pub(super) fn links(text: &str) -> Vec<(usize, String)> {
    let mut links = Vec::new();
    for (number, line) in lines_outside_blocks(text) {
        for rest in line.split("](").skip(1) {
            let Some((target, _)) = rest.split_once(')') else {
                continue;
            };
            if !target.contains("://") {
                links.push((number, target.to_owned()));
            }
        }
    }
    links
}

/// Returns the arguments of every `minicloud ...` in the text, with line numbers. Ignores blocks.
pub(super) fn commands_in_text(text: &str) -> Vec<(usize, Vec<String>)> {
    let mut commands = Vec::new();
    for (number, line) in lines_outside_blocks(text) {
        // Every second part is between two backticks.
        for code in line.split('`').skip(1).step_by(2) {
            if let Some(arguments) = code.strip_prefix("minicloud ") {
                let words = arguments.split_whitespace().map(str::to_owned).collect();
                commands.push((number, words));
            }
        }
    }
    commands
}

/// Returns the anchors of the headings, in the format of GitHub.
pub(super) fn anchors(text: &str) -> Vec<String> {
    let mut anchors = Vec::new();
    for (_, line) in lines_outside_blocks(text) {
        if !line.starts_with('#') {
            continue;
        }
        let heading = line.trim_start_matches('#').trim().to_lowercase();
        let anchor = heading
            .chars()
            .filter(|c| c.is_alphanumeric() || "-_ ".contains(*c))
            .map(|c| if c == ' ' { '-' } else { c })
            .collect();
        anchors.push(anchor);
    }
    anchors
}

fn lines_outside_blocks(text: &str) -> Vec<(usize, &str)> {
    let mut found = Vec::new();
    let mut in_block = false;
    for (number, line) in (1..).zip(text.lines()) {
        if line.starts_with("```") {
            in_block = !in_block;
        } else if !in_block {
            found.push((number, line));
        }
    }
    found
}

#[test]
fn commands_have_their_output_and_marks() {
    let text = "# A\n```console\n$ one \\\n> two\nout\n> more out\n\n$ three\n```\ntext\n<!-- eventually -->\n\n```console\n$ ls\nerror: x\n```\n\
        ```yaml file=a/b.yml\na: 1\n```\n```text\nmore\n```\n<!-- eventually, in any order -->\n```console\n$ logs\nx\n```\n";
    let step = |line, command: &str, expected: &[&str], matching| Step {
        line,
        command: command.to_owned(),
        expected: expected.iter().map(|line| (*line).to_owned()).collect(),
        matching,
    };
    let once = Matching::default();
    let eventually = Matching {
        eventually: true,
        in_any_order: false,
    };
    let in_any_order = Matching {
        eventually: true,
        in_any_order: true,
    };

    let steps = steps(text).unwrap();

    let expected = vec![
        step(3, "one \\\ntwo", &["out", "> more out"], once),
        step(8, "three", &[], once),
        step(14, "ls", &["error: x"], eventually),
        step(
            17,
            "mkdir -p \"$(dirname a/b.yml)\" && cat > a/b.yml <<'END OF FILE'\na: 1\nEND OF FILE",
            &[],
            once,
        ),
        step(25, "logs", &["x"], in_any_order),
    ];
    assert_eq!(steps, expected);
    assert!(steps[2].must_fail());
    assert!(!steps[0].must_fail());
}

#[test]
fn blocks_that_no_test_would_run_are_errors() {
    for (text, error) in [
        ("```\n$ ls\n```\n", "1: invalid tag ''"),
        ("\n```sh\nls\n```\n", "2: invalid tag 'sh'"),
        ("```text\n$ ls\n```\n", "1: invalid tag 'text'"),
        ("```console\nls\n```\n", "2: the block must start with"),
        ("```console\n$ ls\n", "1: the block has no end"),
    ] {
        assert!(steps(text).unwrap_err().starts_with(error), "{text}");
    }
}

#[test]
fn links_commands_and_headings_are_found_outside_blocks() {
    assert_eq!(
        links("[a](b.md#c) [d](http://x)\n```text\n[e](f)\n```\n"),
        [(1, "b.md#c".to_owned())]
    );

    let commands = commands_in_text(
        "a `minicloud ps -q`, `x` and `minicloud ls`\n```console\n$ `minicloud no`\n```\n",
    );
    let words =
        |words: &[&str]| -> Vec<String> { words.iter().map(|word| (*word).to_owned()).collect() };
    assert_eq!(commands, [(1, words(&["ps", "-q"])), (1, words(&["ls"]))]);

    assert_eq!(
        anchors("# A `b`, c\n```text\n# no\n```\n## D-e\n"),
        ["a-b-c", "d-e"]
    );
}

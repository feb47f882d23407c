//! Finds the one command in the test of a health check, without the parts that only hide its output or
//! change its exit code.
use crate::words::{Token, tokens};

/// Returns the words of the command, or `None` if the text needs a shell.
pub(super) fn command(text: &str) -> Option<Vec<String>> {
    let text = text
        .replace("$(hostname -i)", "localhost")
        .replace("$(hostname)", "localhost");
    if text.contains('`') || text.contains("$(") {
        return None;
    }

    let mut command = Vec::new();
    // The commands after the first one, each beginning with its operator.
    let mut others: Vec<Vec<String>> = Vec::new();
    let mut tokens = tokens(&text)?.into_iter();

    while let Some(token) = tokens.next() {
        match token {
            Token::Word(word) => others.last_mut().unwrap_or(&mut command).push(word),
            Token::Operator(operator) if operator.contains('>') => {
                let Token::Word(target) = tokens.next()? else {
                    return None;
                };
                if !hides_output(&operator, &target) {
                    return None;
                }
            }
            Token::Operator(operator) => others.push(vec![operator]),
        }
    }
    others
        .iter()
        .all(|other| keeps_the_result(other))
        .then_some(command)
}

fn hides_output(operator: &str, target: &str) -> bool {
    matches!(
        (operator, target),
        (">" | ">>" | "&>" | ">&", "/dev/null") | (">&", "1" | "2")
    )
}

fn keeps_the_result(words: &[String]) -> bool {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    matches!(
        words.as_slice(),
        [";"]
            | ["||", "exit"]
            | ["||", "exit", _]
            | ["||", "false"]
            | ["&&", "exit", "0"]
            | ["|", "grep", "PONG"]
            | ["|", "grep", "-q" | "-i" | "-qi" | "-iq", "PONG"]
    )
}

//! A full-screen view on the terminal. It is redrawn without flicker, and the old content of the
//! terminal comes back when the view is closed.
use std::io::{self, IsTerminal, Read, Write};

use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcgetwinsize, tcsetattr};
use tokio::sync::mpsc;

use super::output;

/// Maximum number of key presses that wait to be handled.
const KEYS_MAX: usize = 16;
/// Columns and lines if the terminal does not report its size.
const SIZE_DEFAULT: (usize, usize) = (80, 24);

/// The alternate screen of the terminal. Keys are not echoed, and can be read one by one.
pub(crate) struct Screen {
    /// The terminal settings to restore when the view is closed.
    saved_settings: Option<Termios>,
}

impl Screen {
    pub(crate) fn open() -> anyhow::Result<Screen> {
        let screen = Screen {
            saved_settings: disable_echo(),
        };
        output::raw(b"\x1b[?1049h\x1b[?25l\x1b[2J")?;
        Ok(screen)
    }

    /// Size of the terminal in columns and lines.
    pub(crate) fn size() -> (usize, usize) {
        let size = tcgetwinsize(io::stdout())
            .map(|size| (usize::from(size.ws_col), usize::from(size.ws_row)));
        size.ok()
            .filter(|(columns, lines)| *columns > 0 && *lines > 0)
            .unwrap_or(SIZE_DEFAULT)
    }

    /// Width of the terminal in columns. If the output is not a terminal, the width is unlimited.
    pub(crate) fn width() -> usize {
        if io::stdout().is_terminal() {
            Screen::size().0
        } else {
            usize::MAX
        }
    }

    /// Cuts the lines to the width of the terminal, so that it does not wrap them.
    pub(crate) fn fitted(lines: &[String]) -> Vec<String> {
        let (columns, _) = Screen::size();
        lines.iter().map(|line| cut(line, columns)).collect()
    }

    /// Redraws the screen in a single write, which avoids flicker. The lines can contain colours, so
    /// the caller must escape what others have written.
    pub(crate) fn draw(&self, lines: &[String]) -> anyhow::Result<()> {
        output::raw(frame(lines, Screen::size()).as_bytes())
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        let mut stdout = io::stdout().lock();
        let _ = stdout
            .write_all(b"\x1b[?25h\x1b[?1049l")
            .and_then(|()| stdout.flush());

        if let Some(settings) = &self.saved_settings {
            let _ = tcsetattr(io::stdin(), OptionalActions::Now, settings);
        }
    }
}

/// The bytes that draw these lines. If they do not fit on the screen, the last line says how many
/// are missing.
fn frame(lines: &[String], (columns, rows): (usize, usize)) -> String {
    let mut shown: Vec<String> = lines
        .iter()
        .take(rows)
        .map(|line| cut(line, columns))
        .collect();
    if lines.len() > rows {
        let missing = lines.len() + 1 - rows;
        shown.pop();
        shown.push(cut(&format!("… {missing} more lines"), columns));
    }

    for line in &mut shown {
        // Clears the rest of the line.
        line.push_str("\x1b[K");
    }
    // Draws the frame as one synchronized update, and clears the screen below it.
    format!("\x1b[?2026h\x1b[H{}\x1b[J\x1b[?2026l", shown.join("\r\n"))
}

/// Cuts a line to at most `columns` characters. Escape codes for colours do not count.
fn cut(line: &str, columns: usize) -> String {
    let mut text = String::new();
    let mut width = 0;
    let mut in_code = false;
    let mut has_colour = false;

    for c in line.chars() {
        if c == '\x1b' {
            in_code = true;
            has_colour = true;
        } else if in_code {
            in_code = !c.is_ascii_alphabetic();
        } else if width == columns {
            break;
        } else {
            width += 1;
        }
        text.push(c);
    }

    if has_colour {
        text.push_str("\x1b[0m");
    }
    text
}

/// Turns off echo and line buffering; Ctrl-C still works. Returns the previous settings, or `None`
/// if standard input is not a terminal.
fn disable_echo() -> Option<Termios> {
    let before = tcgetattr(io::stdin()).ok()?;
    let mut modes = before.clone();
    modes.local_modes &= !(LocalModes::ICANON | LocalModes::ECHO);
    tcsetattr(io::stdin(), OptionalActions::Now, &modes).ok()?;
    Some(before)
}

/// Receives keys as they are pressed. The thread that reads them runs until the process ends.
pub(crate) fn keys() -> mpsc::Receiver<u8> {
    let (sender, keys) = mpsc::channel(KEYS_MAX);
    if io::stdin().is_terminal() {
        std::thread::spawn(move || {
            for key in io::stdin().lock().bytes().map_while(Result::ok) {
                if sender.blocking_send(key).is_err() {
                    return;
                }
            }
        });
    }
    keys
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_cut_to_the_width_and_colours_are_reset() {
        assert_eq!(cut("abcdef", 3), "abc");
        assert_eq!(cut("ünï", 3), "ünï");
        assert_eq!(cut("\x1b[1mabc\x1b[0mdef", 4), "\x1b[1mabc\x1b[0md\x1b[0m");
        assert_eq!(cut("\x1b[1mabc", 2), "\x1b[1mab\x1b[0m");
    }

    #[test]
    fn a_frame_fits_on_the_screen_and_says_how_many_lines_are_missing() {
        let lines: Vec<String> = (1..=5).map(|n| n.to_string()).collect();
        let drawn = frame(&lines, (80, 3));
        assert_eq!(
            drawn,
            "\x1b[?2026h\x1b[H1\x1b[K\r\n2\x1b[K\r\n… 3 more lines\x1b[K\x1b[J\x1b[?2026l"
        );
        assert_eq!(
            frame(&lines, (80, 5)).matches("\r\n").count(),
            4,
            "all lines are shown if they fit"
        );
    }
}

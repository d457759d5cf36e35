//! crm_mon's full-screen display. It uses raw mode and the alternate screen, and restores the terminal when it is
//! dropped.

use crate::tools::exit::{Exit, Problem};
use crossterm::cursor::{Hide, MoveTo, Show};
use crossterm::terminal::{self, Clear, ClearType, EnterAlternateScreen, LeaveAlternateScreen};
use signal_hook::consts::SIGTSTP;
use std::fmt::Write;

const HOME: MoveTo = MoveTo(0, 0);
const CLEAR_LINE: Clear = Clear(ClearType::UntilNewLine);
const CLEAR_BELOW: Clear = Clear(ClearType::FromCursorDown);

const TAB_WIDTH: usize = 8;
/// The size to assume for a terminal that does not report its own.
const DEFAULT_ROWS: usize = 24;
const DEFAULT_COLUMNS: usize = 80;

/// The terminal, while it is in raw mode and shows the alternate screen.
pub struct Screen(());

impl Screen {
    pub fn open() -> Result<Screen, Problem> {
        enter().map(Screen)
    }

    /// Draws as much of `text` as fits on the screen.
    pub fn draw(&mut self, text: &str) {
        let size = terminal::window_size().ok().filter(|size| size.rows > 0 && size.columns > 0);
        let (rows, columns) =
            size.map_or((DEFAULT_ROWS, DEFAULT_COLUMNS), |size| (size.rows.into(), size.columns.into()));
        write_to_terminal(&frame(text, rows, columns));
    }

    /// Gives the terminal back to the shell until the program is continued.
    pub fn suspend(&mut self) -> Result<(), Problem> {
        leave();
        let _ = signal_hook::low_level::raise(SIGTSTP);
        enter()
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        leave();
    }
}

fn enter() -> Result<(), Problem> {
    terminal::enable_raw_mode()
        .map_err(|error| Problem::new(Exit::Error, format!("cannot use the terminal: {error}")))?;
    let _ = crossterm::execute!(std::io::stdout(), EnterAlternateScreen, Hide);
    Ok(())
}

fn leave() {
    let _ = crossterm::execute!(std::io::stdout(), Show, LeaveAlternateScreen);
    let _ = terminal::disable_raw_mode();
}

fn write_to_terminal(text: &str) {
    use std::io::Write;
    let mut out = std::io::stdout().lock();
    let _ = out.write_all(text.as_bytes()).and_then(|()| out.flush());
}

/// Returns the text and escape sequences for one frame. It overwrites the previous frame without clearing it, to avoid
/// flicker.
fn frame(text: &str, rows: usize, columns: usize) -> String {
    let mut drawn = HOME.to_string();
    let lines: Vec<Line> = text.lines().map(Line::new).collect();
    let mut free_rows = rows;
    for (index, line) in lines.iter().enumerate() {
        let remaining = &lines[index..];
        let needed_rows: usize = remaining.iter().map(|line| line.height(columns)).sum();
        // If the rest does not fit, the last free row is reserved for a notice.
        if needed_rows > free_rows && line.height(columns) >= free_rows {
            let _ = write!(drawn, "... {} more lines{CLEAR_LINE}", remaining.len());
            break;
        }
        free_rows -= line.height(columns);
        // A line break after the bottom row would scroll the screen.
        let line_break = if free_rows > 0 && remaining.len() > 1 { "\r\n" } else { "" };
        let _ = write!(drawn, "{}{CLEAR_LINE}{line_break}", line.text);
    }
    format!("{drawn}{CLEAR_BELOW}")
}

/// A line that is ready to be drawn.
struct Line {
    text: String,
    /// The number of columns, which excludes colour codes.
    width: usize,
}

impl Line {
    /// Expands tabs to spaces. A tab only moves the cursor, so it would leave the previous frame visible.
    fn new(source: &str) -> Line {
        let (mut text, mut width) = (String::new(), 0);
        let mut in_colour_code = false;
        for c in source.chars() {
            if c == '\t' {
                let blanks = TAB_WIDTH - width % TAB_WIDTH;
                text.extend(std::iter::repeat_n(' ', blanks));
                width += blanks;
                continue;
            }
            text.push(c);
            // A colour code runs from the escape character to the next `m`.
            match c {
                '\x1b' => in_colour_code = true,
                'm' if in_colour_code => in_colour_code = false,
                _ if in_colour_code => {}
                _ => width += 1,
            }
        }
        Line { text, width }
    }

    /// Returns the number of rows that the line takes when the terminal wraps it.
    fn height(&self, columns: usize) -> usize {
        self.width.div_ceil(columns.max(1)).max(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str, rows: usize, columns: usize) -> Vec<String> {
        let drawn = frame(text, rows, columns)
            .replace(&HOME.to_string(), "")
            .replace("\x1b[K", "")
            .replace("\x1b[J", "");
        drawn.split("\r\n").map(str::to_owned).collect()
    }

    #[test]
    fn tabs_are_expanded_to_spaces() {
        let coloured = Line::new("\x1b[32m* a\tb\x1b[0m");
        assert_eq!((coloured.text.as_str(), coloured.width), ("\x1b[32m* a     b\x1b[0m", 9));
        assert_eq!(lines("12345678\tb", 3, 80), ["12345678        b"]);
    }

    #[test]
    fn lines_that_do_not_fit_are_counted() {
        assert_eq!(lines("a\nb\nc", 3, 80), ["a", "b", "c"]);
        assert_eq!(lines("a\nb\nc\nd", 3, 80), ["a", "b", "... 2 more lines"]);
        assert_eq!(lines("a\n1234567890\nc", 3, 5), ["a", "... 2 more lines"]);
    }
}

//! crm_mon's full-screen display. It uses raw mode and the alternate screen, and restores the terminal when it is
//! dropped.

use crate::compat::exit::{Exit, Problem};
use crossterm::cursor::{Hide, MoveTo, Show};
use crossterm::terminal::{self, Clear, ClearType, EnterAlternateScreen, LeaveAlternateScreen};
use signal_hook::consts::SIGTSTP;
use std::fmt::Write;

const HOME: MoveTo = MoveTo(0, 0);
const CLEAR_LINE: Clear = Clear(ClearType::UntilNewLine);
const CLEAR_BELOW: Clear = Clear(ClearType::FromCursorDown);

pub struct Screen(());

impl Screen {
    pub fn open() -> Result<Screen, Problem> {
        enter().map(Screen)
    }

    /// Draws as much of `text` as fits on the screen.
    pub fn draw(&mut self, text: &str) {
        // Some terminals do not report their size.
        let size = terminal::window_size().ok().filter(|size| size.rows > 0 && size.columns > 0);
        let (rows, columns) = size.map_or((24, 80), |size| (size.rows.into(), size.columns.into()));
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
    let lines: Vec<(String, usize)> = text.lines().map(expand_tabs).collect();
    let height = |(_, width): &(String, usize)| width.div_ceil(columns.max(1)).max(1);
    let mut free_rows = rows;
    for (i, line) in lines.iter().enumerate() {
        let needed_rows: usize = lines[i..].iter().map(height).sum();
        if needed_rows > free_rows && height(line) >= free_rows {
            let _ = write!(drawn, "... {} more lines{CLEAR_LINE}", lines.len() - i);
            return format!("{drawn}{CLEAR_BELOW}");
        }
        free_rows -= height(line);
        let _ = write!(
            drawn,
            "{}{CLEAR_LINE}{}",
            line.0,
            if free_rows > 0 && i + 1 < lines.len() { "\r\n" } else { "" }
        );
    }
    format!("{drawn}{CLEAR_BELOW}")
}

/// Returns the line with tabs expanded to spaces, and its width without colour codes. A tab only moves the cursor, so
/// it would leave the previous frame visible.
fn expand_tabs(line: &str) -> (String, usize) {
    let (mut text, mut width, mut in_colour) = (String::new(), 0, false);
    for c in line.chars() {
        if c == '\t' {
            let blanks = 8 - width % 8;
            text.extend(std::iter::repeat_n(' ', blanks));
            width += blanks;
            continue;
        }
        text.push(c);
        match c {
            '\x1b' => in_colour = true,
            'm' if in_colour => in_colour = false,
            _ if in_colour => {}
            _ => width += 1,
        }
    }
    (text, width)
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
        assert_eq!(expand_tabs("\x1b[32m* a\tb\x1b[0m"), ("\x1b[32m* a     b\x1b[0m".to_owned(), 9));
        assert_eq!(lines("12345678\tb", 3, 80), ["12345678        b"]);
    }

    #[test]
    fn lines_that_do_not_fit_are_counted() {
        assert_eq!(lines("a\nb\nc", 3, 80), ["a", "b", "c"]);
        assert_eq!(lines("a\nb\nc\nd", 3, 80), ["a", "b", "... 2 more lines"]);
        assert_eq!(lines("a\n1234567890\nc", 3, 5), ["a", "... 2 more lines"]);
    }
}

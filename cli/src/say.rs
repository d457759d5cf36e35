//! Printing to whoever may have gone: `crm_mon | grep -q` closes the pipe early, and that is
//! nobody's error (`println!` would panic). Control characters are escaped on the way; see
//! [`rhapsody_text::printable`].

use rhapsody_text::printable;
use std::io::Write;

pub fn to_stdout(text: &str) {
    let _ = std::io::stdout().write_all(printable::for_stdout(text).as_bytes());
}

pub fn to_stderr(text: &str) {
    let _ = std::io::stderr().write_all(printable::lines(text).as_bytes());
}

macro_rules! say {
    () => { $crate::say::to_stdout("\n") };
    ($($arg:tt)*) => { $crate::say::to_stdout(&(format!($($arg)*) + "\n")) };
}

/// Without the end of line.
macro_rules! say_part {
    ($($arg:tt)*) => { $crate::say::to_stdout(&format!($($arg)*)) };
}

/// Warns of a form that pcs is going to remove. Rhapsody keeps them all, so only the name `pcs` warns.
macro_rules! deprecated {
    ($($arg:tt)*) => {
        if $crate::version::is_called_pcs() {
            $crate::say::to_stderr(&format!("Deprecation Warning: {}\n", format_args!($($arg)*)));
        }
    };
}

/// In place of std's in the whole program: that one panics when nobody can be told.
macro_rules! eprintln {
    () => { $crate::say::to_stderr("\n") };
    ($($arg:tt)*) => { $crate::say::to_stderr(&(format!($($arg)*) + "\n")) };
}

/// Without the end of line.
macro_rules! eprint {
    ($($arg:tt)*) => { $crate::say::to_stderr(&format!($($arg)*)) };
}

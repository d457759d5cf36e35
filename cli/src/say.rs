//! Print macros that ignore write errors. `crm_mon | grep -q` closes the pipe early, and `println!` would then panic.
//! They also escape control characters; see [`rhapsody_text::printable`].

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

/// Like `say!`, without the newline.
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

/// Shadows std's macro in the whole program, because that one panics if stderr cannot be written.
macro_rules! eprintln {
    () => { $crate::say::to_stderr("\n") };
    ($($arg:tt)*) => { $crate::say::to_stderr(&(format!($($arg)*) + "\n")) };
}

/// Like `eprintln!`, without the newline.
macro_rules! eprint {
    ($($arg:tt)*) => { $crate::say::to_stderr(&format!($($arg)*)) };
}

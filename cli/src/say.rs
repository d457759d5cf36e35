//! Print macros that leave write errors to the exit code. `crm_mon | grep -q` closes the pipe early, and `println!` would then panic.
//! They also escape control characters; see [`rhapsody_text::printable`].

use rhapsody_text::printable;
use std::io::Write;

pub fn to_stdout(text: &str) {
    rhapsody_crm::say::note_output(std::io::stdout().write_all(printable::for_stdout(text).as_bytes()));
}

pub fn to_stderr(text: &str) {
    let _ = std::io::stderr().write_all(printable::lines(text).as_bytes());
}

/// Like `println!`, but does not panic if stdout is closed.
macro_rules! say {
    () => { $crate::say::to_stdout("\n") };
    ($($arg:tt)*) => { $crate::say::to_stdout(&(format!($($arg)*) + "\n")) };
}

/// Like `say!`, without the newline.
macro_rules! say_part {
    ($($arg:tt)*) => { $crate::say::to_stdout(&format!($($arg)*)) };
}

/// Warns of a syntax that pcs is going to remove. Rhapsody will keep supporting it, so the warning is printed only if
/// the program was started as `pcs`.
macro_rules! deprecated {
    ($($arg:tt)*) => {
        if $crate::version::is_called_pcs() {
            $crate::say::to_stderr(&format!("Deprecation Warning: {}\n", format_args!($($arg)*)));
        }
    };
}

/// Shadows `std::eprintln!` in the whole program, because std's version panics if stderr cannot be written.
macro_rules! eprintln {
    () => { $crate::say::to_stderr("\n") };
    ($($arg:tt)*) => { $crate::say::to_stderr(&(format!($($arg)*) + "\n")) };
}

/// Like `eprintln!`, without the newline.
macro_rules! eprint {
    ($($arg:tt)*) => { $crate::say::to_stderr(&format!($($arg)*)) };
}

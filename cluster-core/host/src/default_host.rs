//! The variable that points the command `rhapsody` at another cluster.

use std::os::unix::process::CommandExt;
use std::process::Command;
use std::{env, io};

pub const VARIABLE: &str = "RHAPSODY_HOST";

/// Keeps the variable from everything that this program starts. If it is set, the program begins again without it,
/// because a running process cannot change its environment safely.
pub fn restart_without() -> io::Result<()> {
    if env::var_os(VARIABLE).is_none() {
        return Ok(());
    }
    let mut words = env::args_os();
    let name = words.next().unwrap_or_default();
    let error = match env::current_exe() {
        Ok(program) => Command::new(program).arg0(name).args(words).env_remove(VARIABLE).exec(),
        Err(error) => error,
    };
    Err(io::Error::other(format!("unset {VARIABLE}, because this program cannot drop it: {error}")))
}

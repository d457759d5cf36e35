//! `rhapsody lab`: passes the whole command line to the `rhapsody_lab` crate.

use std::ffi::OsString;

pub fn run(words: &[String]) -> std::process::ExitCode {
    if let Err(error) = rhapsody_host::default_host::restart_without() {
        eprintln!("Error: {error}");
        return std::process::ExitCode::FAILURE;
    }
    let program = OsString::from("rhapsody lab");
    rhapsody_lab::main(std::iter::once(program).chain(words.iter().map(OsString::from)))
}

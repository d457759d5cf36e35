//! The lab as a standalone program, for tests and for building only this crate. Users run it as `rhapsody lab`.

use std::process::ExitCode;

fn main() -> ExitCode {
    rhapsody_lab::main(std::env::args_os())
}

//! Shell completion.
//!
//! The scripts for bash, zsh and fish run `rhapsody completion words -- WORDS...`, where the last word is the one being
//! typed ([`candidates`]). They treat the output as text and never as code, because names come from a CIB that other
//! users may have written. `completions/` holds copies of the scripts for the packages.

mod arguments;
mod candidates;
mod line;
mod objects;
mod parameters;
mod synopsis;
mod tables;

use objects::Source;
use rhapsody_requests::names::{Kind, NamesOf};
use std::time::Duration;

/// The limit for a request on this machine. The user is waiting at the prompt.
const TIMEOUT: Duration = Duration::from_millis(800);
/// The limit for all requests to remote hosts together. The parameters of a resource take six round trips.
const REMOTE_TIMEOUT: Duration = Duration::from_secs(2);

const BASH: &str = include_str!("completion/rhapsody.bash");
const ZSH: &str = include_str!("completion/rhapsody.zsh");
const FISH: &str = include_str!("completion/rhapsody.fish");

/// Runs `rhapsody completion ...` and returns the exit code.
pub fn run(words: &[String]) -> u8 {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    match words.as_slice() {
        ["bash"] => say_part!("{}", bash_script()),
        ["zsh"] => say_part!("{ZSH}"),
        ["fish"] => say_part!("{FISH}"),
        ["words", rest @ ..] => candidates::print(rest.strip_prefix(&["--"]).unwrap_or(rest)),
        ["names", kind] => return print_names(kind, None),
        ["names", kind, "-f", file] => return print_names(kind, Some(file)),
        ["--help" | "-h"] => say_part!("{}", crate::help::text::help(&["completion"])),
        _ => {
            eprint!("{}", crate::help::text::help(&["completion"]));
            return 1;
        }
    }
    0
}

fn bash_script() -> String {
    format!("{BASH}{}", tables::bash())
}

/// Prints the names of one kind of object. Errors are silent, so that they do not disturb the user's command line.
fn print_names(kind: &str, file: Option<&str>) -> u8 {
    let request = NamesOf::new(&[Kind::from_argument(kind)], None);
    let Some(found) = Source::new(&line::Line { file, ..Default::default() }).names(&request) else {
        return 1;
    };
    for name in found.names.values().flatten().filter(|name| is_safe_to_print(name)) {
        say!("{name}");
    }
    0
}

/// Returns whether `word` is free of control characters. A line break or a tab would forge a candidate, and an escape
/// sequence would reach the terminal.
fn is_safe_to_print(word: &str) -> bool {
    !word.contains(char::is_control)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn the_checked_in_scripts_are_current() {
        let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/../completions");
        for (name, text) in [("bash", bash_script().as_str()), ("zsh", ZSH), ("fish", FISH)] {
            let path = format!("{directory}/rhapsody.{name}");
            if std::env::var_os("UPDATE").is_some() {
                std::fs::write(&path, text).unwrap();
            }
            let checked_in = std::fs::read_to_string(&path).unwrap_or_default();
            assert!(checked_in == text, "completions/rhapsody.{name} is old; write it with: make reference");
        }
    }

    /// Creates a directory with a fake `rhapsody` that prints its arguments as a candidate.
    fn fake_program() -> tempfile::TempDir {
        program_of("shift 3\necho \"asked-$(echo $* | tr ' ' '-')\tall words\"")
    }

    /// Creates a directory in which `rhapsody` is this shell script.
    fn program_of(script: &str) -> tempfile::TempDir {
        use std::os::unix::fs::PermissionsExt;
        let directory = tempfile::tempdir().unwrap();
        let program = directory.path().join("rhapsody");
        std::fs::write(&program, format!("#!/bin/sh\n{script}\n")).unwrap();
        std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
        directory
    }

    /// Returns the path of the script for `shell`, after checking its syntax. Returns `None` if the shell is missing.
    fn checked_script(shell: &str) -> Option<String> {
        if Command::new(shell).arg("--version").output().is_err() {
            rhapsody_test_support::missing(&format!("{shell} is not installed"));
            return None;
        }
        let path = format!("{}/src/completion/rhapsody.{shell}", env!("CARGO_MANIFEST_DIR"));
        let checked = Command::new(shell).arg("-n").arg(&path).output().unwrap();
        assert!(checked.status.success(), "{}", String::from_utf8_lossy(&checked.stderr));
        Some(path)
    }

    fn stdout_of(command: &mut Command) -> String {
        String::from_utf8_lossy(&command.output().unwrap().stdout).into_owned()
    }

    #[test]
    #[ignore = "needs zsh and fish: make test-system"]
    fn zsh_loads_the_script_and_asks_the_program() {
        let Some(path) = checked_script("zsh") else { return };
        let directory = fake_program();
        // `_describe` and related functions work only inside the line editor, so stubs that print replace them.
        let script = format!(
            "path=({} $path); compdef() {{ : }}; _describe() {{ print -l -- \"${{(@P)2}}\" }}; \
             _files() {{ print files }}\n\
             source {path}\nwords=(rhapsody resource upd); CURRENT=3; _rhapsody\n",
            directory.path().display()
        );
        let output = stdout_of(Command::new("zsh").args(["-f", "-c", &script]));
        assert!(output.contains("asked-resource-upd:all words"), "{output}");
    }

    #[test]
    #[ignore = "needs zsh and fish: make test-system"]
    fn zsh_takes_the_host_that_is_assigned_before_the_command() {
        let Some(path) = checked_script("zsh") else { return };
        let script =
            "compdef() { : }; _describe() { print ${${(P)2}%%:*} }; rhapsody() { print $RHAPSODY_HOST }
            source $1; RHAPSODY_HOST=n1; LBUFFER=\"$2 rhapsody n\"; words=(rhapsody n); CURRENT=2; _rhapsody";
        for (before, host) in [("RHAPSODY_HOST='n4'", "n4\n"), ("RHAPSODY_HOST=n4 true;", "n1\n")] {
            assert_eq!(stdout_of(Command::new("zsh").args(["-fc", script, "zsh", &path, before])), host);
        }
    }

    #[test]
    #[ignore = "needs zsh and fish: make test-system"]
    fn fish_loads_the_script_and_asks_the_program() {
        let Some(path) = checked_script("fish") else { return };
        let directory = fake_program();
        let script = format!(
            "set -x PATH {} $PATH; source {path}; complete -C 'rhapsody resource asked'",
            directory.path().display()
        );
        let output = stdout_of(
            Command::new("fish").args(["--no-config", "-c", &script]).env("HOME", directory.path()),
        );
        assert!(output.contains("asked-resource-asked\tall words"), "{output}");
    }

    #[test]
    #[ignore = "needs zsh and fish: make test-system"]
    fn completion_for_pcs_ignores_the_remote_host() {
        let directory = program_of("echo \"host-${RHAPSODY_HOST:-none}\"");
        let path = format!("{}:{}", directory.path().display(), std::env::var("PATH").unwrap());
        for (shell, load, tab) in [
            (
                "bash",
                "source ./rhapsody.bash",
                "COMP_WORDS=(NAME h); COMP_CWORD=1; _rhapsody; echo $COMPREPLY",
            ),
            (
                "zsh",
                "compdef() { : }; _describe() { print ${${(P)2}%%:*} }; source ./rhapsody.zsh",
                "words=(NAME h); CURRENT=2; _rhapsody",
            ),
            ("fish", "set fish_complete_path; source ./pcs.fish", "complete -C 'NAME h'"),
        ] {
            if checked_script(shell).is_none() {
                continue;
            }
            let tabs = ["pcs", "/usr/sbin/pcs", "rhapsody"].map(|name| tab.replace("NAME", name));
            let output = stdout_of(
                Command::new(shell)
                    .args(["-c", &format!("{load}\n{}", tabs.join("\n"))])
                    .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../completions"))
                    .env("HOME", directory.path())
                    .env("PATH", &path)
                    .env("RHAPSODY_HOST", "n2"),
            );
            assert_eq!(output, "host-none\nhost-none\nhost-n2\n", "{shell}");
        }
    }
}

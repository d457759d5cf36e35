//! Shell completion.
//!
//! The scripts for bash, zsh and fish run `rhapsody completion words -- WORDS...`, where the last word is the one being
//! typed ([`candidates`]). They treat the output as text and never as code, because names come from a CIB that other
//! users may have written. `completions/` holds copies of the scripts for the packages.

mod arguments;
mod candidates;
mod parameters;
mod synopsis;
mod tables;

use crate::live::Live;
use rhapsody_api::core::{Request, Response};
use rhapsody_cib::Cib;
use rhapsody_engine::session::Session;
use rhapsody_rest as rest;
use rhapsody_rest::state::CibOf;
use std::collections::BTreeSet;
use std::time::Duration;

/// The limit for a request to the cluster. It is short because the user is waiting at the prompt.
const TIMEOUT: Duration = Duration::from_millis(800);

const BASH: &str = include_str!("completion/rhapsody.bash");
const ZSH: &str = include_str!("completion/rhapsody.zsh");
const FISH: &str = include_str!("completion/rhapsody.fish");

/// Runs `rhapsody completion ...` and returns the exit code.
pub fn run(words: &[String]) -> u8 {
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    match words.as_slice() {
        ["bash"] => {
            say_part!("{}", bash());
            0
        }
        ["zsh"] => {
            say_part!("{ZSH}");
            0
        }
        ["fish"] => {
            say_part!("{FISH}");
            0
        }
        ["words", rest @ ..] => {
            candidates::print(rest.strip_prefix(&["--"]).unwrap_or(rest));
            0
        }
        ["names", kind] => print_names(kind, None),
        ["names", kind, "-f", file] => print_names(kind, Some(file)),
        ["--help" | "-h"] => {
            say_part!("{}", crate::help::text::help(&["completion"]));
            0
        }
        _ => {
            eprint!("{}", crate::help::text::help(&["completion"]));
            1
        }
    }
}

fn bash() -> String {
    format!("{BASH}{}", tables::bash())
}

/// Prints the names of one kind of object. Errors are silent, so that they do not disturb the user's command line.
fn print_names(kind: &str, file: Option<&str>) -> u8 {
    let Some(cib) = cib(file) else { return 1 };
    for name in names(&cib, kind).iter().filter(|name| is_one_line(name)) {
        say!("{name}");
    }
    0
}

/// A line break or a tab would forge a candidate, and an escape sequence would reach the terminal.
fn is_one_line(word: &str) -> bool {
    !word.contains(char::is_control)
}

/// Reads the CIB from the file given with `-f`, or else from the live cluster.
fn cib(file: Option<&str>) -> Option<Cib> {
    Cib::parse(&file.map_or_else(live, |path| rhapsody_host::text_file::read(path.as_ref()).ok())?).ok()
}

/// Reads the live CIB. The engine's socket is faster than pcsd, but only root may use it.
fn live() -> Option<String> {
    if crate::live::is_root()
        && let Ok(mut core) = Session::connect("rhapsody completion")
    {
        core.set_timeout(TIMEOUT).ok()?;
        if let Ok(Response::Snapshot { cib }) = core.request(Request::Snapshot) {
            return Some(cib);
        }
    }
    let response = Live::local().ok()?.run_for(rest::CLUSTER_CIB, &CibOf::default(), TIMEOUT).ok()?;
    rest::CLUSTER_CIB.answer(response.result).ok()
}

/// Returns the names of all objects of a kind: one of the plural names below, or an element name of the CIB.
fn names(cib: &Cib, kind: &str) -> BTreeSet<String> {
    let id = |e| cib.attr(e, "id").map(str::to_owned);
    if kind == "nodes" {
        let nodes = cib.nodes().into_iter().flat_map(|nodes| cib.children_named(nodes, "node"));
        return nodes.filter_map(|node| cib.attr(node, "uname").map(str::to_owned)).collect();
    }
    if let "tags" | "constraints" = kind {
        let sections = cib.descendants(cib.root()).filter(|e| cib.name(*e) == kind);
        return sections.flat_map(|section| cib.children(section)).filter_map(id).collect();
    }
    if !matches!(kind, "groups" | "stonith" | "resources") {
        let elements = cib.configuration().into_iter().flat_map(|section| cib.descendants(section));
        return elements.filter(|e| cib.name(*e) == kind).filter_map(id).collect();
    }
    let elements = cib.resources().into_iter().flat_map(|resources| cib.descendants(resources));
    elements
        .filter(|e| {
            let stonith = cib.attr(*e, "class") == Some("stonith");
            match (kind, cib.name(*e)) {
                ("groups", name) => name == "group",
                ("stonith", "primitive") => stonith,
                ("resources", "primitive") => !stonith,
                ("resources", "group" | "clone" | "master" | "bundle") => true,
                _ => false,
            }
        })
        .filter_map(id)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::process::Command;

    #[test]
    fn the_checked_in_scripts_are_current() {
        let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/../completions");
        for (name, text) in [("bash", bash().as_str()), ("zsh", ZSH), ("fish", FISH)] {
            let path = format!("{directory}/rhapsody.{name}");
            if std::env::var_os("UPDATE").is_some() {
                std::fs::write(&path, text).unwrap();
            }
            let checked_in = std::fs::read_to_string(&path).unwrap_or_default();
            assert!(
                checked_in == text,
                "completions/rhapsody.{name} is old; write it with: make completions"
            );
        }
    }

    /// Creates a directory with a fake `rhapsody` that prints its arguments as a candidate.
    fn fake_program() -> tempfile::TempDir {
        use std::os::unix::fs::PermissionsExt;
        let directory = tempfile::tempdir().unwrap();
        let program = directory.path().join("rhapsody");
        std::fs::write(&program, "#!/bin/sh\nshift 3\necho \"asked-$(echo $* | tr ' ' '-')\tall words\"\n")
            .unwrap();
        std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
        directory
    }

    #[test]
    fn zsh_loads_the_script_and_asks_the_program() {
        if Command::new("zsh").arg("--version").output().is_err() {
            eprintln!("no zsh here: completion was not tried");
            return;
        }
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/src/completion/rhapsody.zsh");
        let checked = Command::new("zsh").args(["-n", path]).output().unwrap();
        assert!(checked.status.success(), "{}", String::from_utf8_lossy(&checked.stderr));
        let directory = fake_program();
        // `compadd` and related functions work only inside the line editor, so the script replaces them with stubs that
        // print.
        let script = format!(
            "path=({} $path); compdef() {{ : }}; _describe() {{ print -l -- \"${{(@P)2}}\" }}; _files() {{ print files }}\n\
             source {path}\nwords=(rhapsody resource upd); CURRENT=3; _rhapsody\n",
            directory.path().display()
        );
        let out = Command::new("zsh").args(["-f", "-c", &script]).output().unwrap();
        let out = String::from_utf8_lossy(&out.stdout).into_owned();
        assert!(out.contains("asked-resource-upd:all words"), "{out}");
    }

    #[test]
    fn fish_loads_the_script_and_asks_the_program() {
        if Command::new("fish").arg("--version").output().is_err() {
            eprintln!("no fish here: completion was not tried");
            return;
        }
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/src/completion/rhapsody.fish");
        let checked = Command::new("fish").args(["-n", path]).output().unwrap();
        assert!(checked.status.success(), "{}", String::from_utf8_lossy(&checked.stderr));
        let directory = fake_program();
        let script = format!(
            "set -x PATH {} $PATH; source {path}; complete -C 'rhapsody resource asked'",
            directory.path().display()
        );
        let out = Command::new("fish")
            .args(["--no-config", "-c", &script])
            .env("HOME", directory.path())
            .output()
            .unwrap();
        let out = String::from_utf8_lossy(&out.stdout).into_owned();
        assert!(out.contains("asked-resource-asked\tall words"), "{out}");
    }

    #[test]
    fn names_are_filtered_by_kind() {
        let cib = Cib::parse(
            "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources>
             <primitive id='fence' class='stonith'/><primitive id='vip' class='ocf'/>
             <group id='g'><primitive id='a' class='ocf'/></group></resources></configuration></cib>",
        )
        .unwrap();
        let all = |kind| names(&cib, kind).into_iter().collect::<Vec<_>>().join(" ");
        assert_eq!(all("nodes"), "n1");
        assert_eq!(all("resources"), "a g vip");
        assert_eq!(all("stonith"), "fence");
        assert_eq!(all("groups"), "g");
    }
}

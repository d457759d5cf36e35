//! Commands that examine a past transition by running the scheduler on its stored input.

use super::inputs::{InputRef, find, text};
use crate::scratch::Scratch;
use crate::shell::{CommandResult, Failure, Shell, code};
use crate::{configure, difference, say, shadow, status};
use rhapsody_cib::Cib;
use rhapsody_cib::time::format_local;
use std::process::Command;

/// `transition [<what>] [<input>] [<option> ...]`.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let rest = &words[1..];
    let (what, rest) = match rest.split_first() {
        Some((first, rest)) if matches!(first.as_str(), "showdot" | "log" | "save" | "tags") => {
            (first.as_str(), rest)
        }
        _ => ("", rest),
    };
    let input = rest.first().map(String::as_str).filter(|word| option(word).is_none());
    let rest = &rest[usize::from(input.is_some())..];
    match (what, rest) {
        ("", options) => {
            let mut given = vec!["-S"];
            for word in options {
                let known = option(word).ok_or_else(|| {
                    format!(
                        "history.transition: Expected nograph, scores, utilization or actions, not {word}"
                    )
                })?;
                given.extend(known);
            }
            simulate(shell, input, &given)
        }
        ("showdot", []) => dot(shell, input),
        ("log", []) => log(shell, input),
        ("save", [] | [_]) => save(shell, input, rest.first()),
        ("tags", []) => Err("tags are not there yet; 'transition log' shows what happened".into()),
        (what, _) => Err(format!("history.transition: Expected {what} [<input>]").into()),
    }
}

/// Translates an argument into options of `simulate`. Returns `None` if it is not an option.
fn option(word: &str) -> Option<&'static [&'static str]> {
    match word {
        "scores" => Some(&["-s"]),
        "utilization" => Some(&["-U"]),
        // Accepted and ignored: this command draws no graph, and always lists the actions.
        "nograph" | "actions" => Some(&[]),
        word if !word.is_empty() && word.bytes().all(|letter| letter == b'v') => Some(&["-V"]),
        _ => None,
    }
}

fn copy(shell: &mut Shell, input: Option<&str>) -> Result<Scratch, Failure> {
    let place = find(shell, input)?;
    Scratch::new(&text(shell, &place)?, "xml")
}

fn simulate(shell: &mut Shell, input: Option<&str>, options: &[&str]) -> CommandResult {
    let copy = copy(shell, input)?;
    let file = copy.path().to_string_lossy();
    let words: Vec<&str> = ["simulate", "-x", &file].into_iter().chain(options.iter().copied()).collect();
    code(shell.host.command(&words))
}

/// Prints the log from this transition to the next.
fn log(shell: &mut Shell, input: Option<&str>) -> CommandResult {
    crate::delegated::ensure_live_cluster(shell)?;
    let InputRef::Stored(found, at) = find(shell, input)? else {
        return Err("a file does not say when its transition was; name one that 'peinputs' lists".into());
    };
    let since = format_local(found[at].seconds());
    let until = found.get(at + 1).map(|next| format_local(next.seconds()));
    let mut words = vec!["log", "--all", "--since", &since];
    words.extend(until.iter().flat_map(|until| ["--until", until]));
    code(shell.host.command(&words))
}

/// Saves an input as a shadow CIB, which by default is named after the input.
fn save(shell: &mut Shell, input: Option<&str>, name: Option<&String>) -> CommandResult {
    let place = find(shell, input)?;
    let own = match &place {
        InputRef::Stored(found, at) => found[*at].name.clone(),
        InputRef::File(file) => file.file_name().unwrap_or_default().to_string_lossy().into_owned(),
    };
    let own = own.trim_end_matches(".bz2").trim_end_matches(".xml").to_owned();
    let cib = Cib::parse(&text(shell, &place)?).map_err(|error| error.to_string())?;
    let name = name.unwrap_or(&own);
    shadow::write(name, &cib)?;
    say::info(format!("{name} shadow CIB created; 'cib use {name}' works on it"));
    Ok(())
}

/// `graph [<input>] [dot [<file> [<format>]]]`.
pub fn graph(shell: &mut Shell, words: &[String]) -> CommandResult {
    let rest: Vec<&str> = words[1..].iter().map(String::as_str).collect();
    let (input, rest) = match rest.split_first() {
        Some((first, more)) if *first != "dot" => (Some(*first), more),
        _ => (None, &rest[..]),
    };
    match rest {
        [] | ["dot"] => dot(shell, input),
        ["dot", file] => simulate(shell, input, &["-S", "-Q", "-D", file]),
        ["dot", file, format] => {
            let dot_file = dot_file(shell, input)?;
            let mut program = Command::new("dot");
            match program.arg(format!("-T{format}")).arg("-o").arg(file).arg(dot_file.path()).status() {
                Ok(done) if done.success() => Ok(()),
                Ok(_) => Err(Failure::Reported),
                Err(error) => {
                    Err(format!("dot cannot be run: {error}; it is in the package graphviz").into())
                }
            }
        }
        _ => Err("history.graph: Expected [<input>] [dot [<file> [<format>]]]".into()),
    }
}

/// Prints the transition graph in Graphviz's format.
fn dot(shell: &mut Shell, input: Option<&str>) -> CommandResult {
    say::line(dot_file(shell, input)?.read()?.trim());
    Ok(())
}

fn dot_file(shell: &mut Shell, input: Option<&str>) -> Result<Scratch, Failure> {
    let dot_file = Scratch::new("", "dot")?;
    simulate(shell, input, &["-S", "-Q", "-D", &dot_file.path().to_string_lossy()])?;
    Ok(dot_file)
}

/// `show <input> [status]`: runs `configure show` or `status` on an input.
pub fn show(shell: &mut Shell, words: &[String]) -> CommandResult {
    let of_status = match words.get(2).map(String::as_str) {
        None => false,
        Some("status") => true,
        Some(word) => return Err(format!("history.show: Expected status, not {word}").into()),
    };
    let copy = if words[1] == "live" { None } else { Some(copy(shell, Some(&words[1]))?) };
    let before = shell.host.file();
    let work = shell.work.take();
    shell.host.act_on(copy.as_ref().map(Scratch::path));
    let done = match of_status {
        true => status::run(shell, &["status".to_owned()]),
        false => configure::show_all(shell),
    };
    shell.host.act_on(before.as_deref());
    shell.work = work;
    done
}

/// `diff <input> <input>`: compares two configurations in the format of `configure show`.
pub fn diff(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut texts = Vec::new();
    for word in &words[1..] {
        let cib = match word.as_str() {
            "live" => shell.host.read()?,
            word => {
                let place = find(shell, Some(word))?;
                Cib::parse(&text(shell, &place)?).map_err(|error| error.to_string())?
            }
        };
        texts.push((word.clone(), configure::text_of(cib).into_bytes()));
    }
    difference::print(&texts, false)
}

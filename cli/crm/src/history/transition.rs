//! Commands that examine a past transition by running the scheduler on its stored input.

use super::inputs::{InputRef, find, text};
use crate::scratch::Scratch;
use crate::shell::{CommandResult, Failure, Shell, code};
use crate::{configure, difference, say, shadow, status};
use rhapsody_cib::Cib;
use rhapsody_cib::time::format_local;
use std::process::Command;

/// `transition [showdot|log|save] [<input>] [<option> ...]`.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let rest = &words[1..];
    let (subcommand, rest) = match rest.split_first() {
        Some((first, rest)) if matches!(first.as_str(), "showdot" | "log" | "save" | "tags") => {
            (first.as_str(), rest)
        }
        _ => ("", rest),
    };
    let input = rest.first().map(String::as_str).filter(|word| simulate_options(word).is_none());
    let rest = &rest[usize::from(input.is_some())..];
    match (subcommand, rest) {
        ("", options) => {
            let mut arguments = vec!["-S"];
            for word in options {
                let translated = simulate_options(word).ok_or_else(|| {
                    format!(
                        "history.transition: Expected nograph, scores, utilization or actions, not {word}"
                    )
                })?;
                arguments.extend(translated);
            }
            simulate(shell, input, &arguments)
        }
        ("showdot", []) => dot(shell, input),
        ("log", []) => log(shell, input),
        ("save", [] | [_]) => save(shell, input, rest.first()),
        ("tags", []) => Err("tags are not there yet; 'transition log' shows what happened".into()),
        (subcommand, _) => Err(format!("history.transition: Expected {subcommand} [<input>]").into()),
    }
}

/// Translates an argument into options of `simulate`. Returns `None` if it is not an option.
fn simulate_options(word: &str) -> Option<&'static [&'static str]> {
    match word {
        "scores" => Some(&["-s"]),
        "utilization" => Some(&["-U"]),
        // Accepted and ignored: this command draws no graph, and always lists the actions.
        "nograph" | "actions" => Some(&[]),
        word if !word.is_empty() && word.bytes().all(|letter| letter == b'v') => Some(&["-V"]),
        _ => None,
    }
}

/// Writes the CIB of an input to a temporary file.
fn copy_to_scratch(shell: &mut Shell, input: Option<&str>) -> Result<Scratch, Failure> {
    let reference = find(shell, input)?;
    Scratch::new(&text(shell, &reference)?, "xml")
}

fn simulate(shell: &mut Shell, input: Option<&str>, options: &[&str]) -> CommandResult {
    let copy = copy_to_scratch(shell, input)?;
    let file = copy.path().to_string_lossy();
    let words: Vec<&str> = ["simulate", "-x", &file].into_iter().chain(options.iter().copied()).collect();
    code(shell.host.command(&words))
}

/// Prints the log from this transition to the next.
fn log(shell: &mut Shell, input: Option<&str>) -> CommandResult {
    crate::delegated::ensure_live_cluster(shell)?;
    let InputRef::Stored(inputs, at) = find(shell, input)? else {
        return Err("a file does not say when its transition was; name one that 'peinputs' lists".into());
    };
    let since = format_local(inputs[at].seconds());
    let until = inputs.get(at + 1).map(|next| format_local(next.seconds()));
    let mut words = vec!["log", "--all", "--since", &since];
    words.extend(until.iter().flat_map(|until| ["--until", until]));
    code(shell.host.command(&words))
}

/// Saves an input as a shadow CIB, which by default is named after the input.
fn save(shell: &mut Shell, input: Option<&str>, name: Option<&String>) -> CommandResult {
    let reference = find(shell, input)?;
    let default_name = match &reference {
        InputRef::Stored(inputs, at) => inputs[*at].name.clone(),
        InputRef::File(file) => file.file_name().unwrap_or_default().to_string_lossy().into_owned(),
    };
    let default_name = default_name.trim_end_matches(".bz2").trim_end_matches(".xml").to_owned();
    let cib = Cib::parse(&text(shell, &reference)?).map_err(|error| error.to_string())?;
    let name = name.unwrap_or(&default_name);
    shadow::write(name, &cib)?;
    say::info(format!("{name} shadow CIB created; 'cib use {name}' works on it"));
    Ok(())
}

/// `graph [<input>] [dot [<file> [<format>]]]`.
pub fn graph(shell: &mut Shell, words: &[String]) -> CommandResult {
    let rest: Vec<&str> = words[1..].iter().map(String::as_str).collect();
    let (input, rest) = match rest.split_first() {
        Some((first, tail)) if *first != "dot" => (Some(*first), tail),
        _ => (None, &rest[..]),
    };
    match rest {
        [] | ["dot"] => dot(shell, input),
        ["dot", file] => simulate(shell, input, &["-S", "-Q", "-D", file]),
        ["dot", file, format] => {
            let dot_file = dot_file(shell, input)?;
            let mut program = Command::new("dot");
            match program.arg(format!("-T{format}")).arg("-o").arg(file).arg(dot_file.path()).status() {
                Ok(exit) if exit.success() => Ok(()),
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
    let shows_status = match words.get(2).map(String::as_str) {
        None => false,
        Some("status") => true,
        Some(word) => return Err(format!("history.show: Expected status, not {word}").into()),
    };
    let copy = if words[1] == "live" { None } else { Some(copy_to_scratch(shell, Some(&words[1]))?) };
    let previous_file = shell.host.file();
    let work = shell.work.take();
    shell.host.act_on(copy.as_ref().map(Scratch::path));
    let result =
        if shows_status { status::run(shell, &["status".to_owned()]) } else { configure::show_all(shell) };
    shell.host.act_on(previous_file.as_deref());
    shell.work = work;
    result
}

/// `diff <input> <input>`: compares two configurations in the format of `configure show`.
pub fn diff(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut texts = Vec::new();
    for word in &words[1..] {
        let cib = match word.as_str() {
            "live" => shell.host.read()?,
            word => {
                let reference = find(shell, Some(word))?;
                Cib::parse(&text(shell, &reference)?).map_err(|error| error.to_string())?
            }
        };
        texts.push((word.clone(), configure::text_of(cib).into_bytes()));
    }
    difference::print(&texts, false)
}

//! Commands that examine a past transition by means of its stored scheduler input.
//!
//! An `input` parameter is the user's argument for [`resolve`], and `None` stands for the latest input.

use super::inputs::{InputRef, read_cib, resolve};
use crate::delegated::{ensure_live_cluster, simulate};
use crate::scratch::Scratch;
use crate::shell::{CommandResult, Failure, Shell, code};
use crate::{configure, difference, say, shadow, status};
use rhapsody_cib::Cib;
use rhapsody_cib::time::format_local;
use std::process::Command;

const SUBCOMMANDS: [&str; 4] = ["showdot", "log", "save", "tags"];

/// `transition [showdot|log|save] [<input>] [<option> ...]`.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let arguments: Vec<&str> = words[1..].iter().map(String::as_str).collect();
    let (subcommand, rest) = split_first_if(&arguments, |word| SUBCOMMANDS.contains(&word));
    let (input, rest) = split_first_if(rest, |word| simulate_options(word).is_none());
    match (subcommand, rest) {
        (None, options) => replay(shell, input, options),
        (Some("showdot"), []) => print_graph(shell, input),
        (Some("log"), []) => print_log(shell, input),
        (Some("save"), [] | [_]) => save_as_shadow(shell, input, rest.first().copied()),
        (Some("tags"), []) => Err("tags are not implemented; 'transition log' shows what happened".into()),
        (Some(subcommand), _) => Err(format!("history.transition: Expected {subcommand} [<input>]").into()),
    }
}

/// Splits off an optional first argument, which is present if it satisfies `accepts`.
fn split_first_if<'a>(words: &'a [&'a str], accepts: fn(&str) -> bool) -> (Option<&'a str>, &'a [&'a str]) {
    match words.split_first() {
        Some((first, rest)) if accepts(first) => (Some(*first), rest),
        _ => (None, words),
    }
}

/// Translates an argument into options of `simulate`. Returns `None` if it is not an option.
fn simulate_options(word: &str) -> Option<&'static [&'static str]> {
    match word {
        "scores" => Some(&[simulate::SHOW_SCORES]),
        "utilization" => Some(&[simulate::SHOW_UTILIZATION]),
        // Accepted and ignored: this command draws no graph, and always lists the actions.
        "nograph" | "actions" => Some(&[]),
        // `v`, `vv` and so on.
        _ if !word.is_empty() && word.bytes().all(|letter| letter == b'v') => Some(&[simulate::VERBOSE]),
        _ => None,
    }
}

fn read_input(shell: &mut Shell, input: Option<&str>) -> Result<String, Failure> {
    let reference = resolve(shell, input)?;
    read_cib(shell, &reference)
}

fn parse_cib(text: &str) -> Result<Cib, String> {
    Cib::parse(text).map_err(|error| error.to_string())
}

/// Runs the scheduler on an input, and prints the transition.
fn replay(shell: &mut Shell, input: Option<&str>, arguments: &[&str]) -> CommandResult {
    let mut options: Vec<&str> = Vec::new();
    for word in arguments {
        let Some(translated) = simulate_options(word) else {
            let expected = "nograph, scores, utilization or actions";
            return Err(format!("history.transition: Expected {expected}, not {word}").into());
        };
        options.extend_from_slice(translated);
    }
    let cib = read_input(shell, input)?;
    simulate::run(shell, &cib, &options)
}

/// Prints the log from this transition to the next.
fn print_log(shell: &mut Shell, input: Option<&str>) -> CommandResult {
    ensure_live_cluster(shell)?;
    let InputRef::Stored { input, next } = resolve(shell, input)? else {
        return Err("a file does not say when its transition was; name one that 'peinputs' lists".into());
    };
    let since = format_local(input.seconds());
    let until = next.map(|next| format_local(next.seconds()));
    let mut words = vec!["log", "--all", "--since", &since];
    words.extend(until.iter().flat_map(|until| ["--until", until]));
    code(shell.host.command(&words))
}

/// Saves an input as a shadow CIB, which by default is named after the input.
fn save_as_shadow(shell: &mut Shell, input: Option<&str>, name: Option<&str>) -> CommandResult {
    let reference = resolve(shell, input)?;
    let file_name = match &reference {
        InputRef::Stored { input, .. } => input.name.clone(),
        InputRef::File(file) => file.file_name().unwrap_or_default().to_string_lossy().into_owned(),
    };
    let name = name.unwrap_or_else(|| file_name.trim_end_matches(".bz2").trim_end_matches(".xml"));
    let cib = parse_cib(&read_cib(shell, &reference)?)?;
    shadow::write(name, &cib)?;
    say::info(format!("{name} shadow CIB created; 'cib use {name}' works on it"));
    Ok(())
}

/// `graph [<input>] [dot [<file> [<format>]]]`.
pub fn graph(shell: &mut Shell, words: &[String]) -> CommandResult {
    let arguments: Vec<&str> = words[1..].iter().map(String::as_str).collect();
    let (input, rest) = split_first_if(&arguments, |word| word != "dot");
    match rest {
        [] | ["dot"] => print_graph(shell, input),
        ["dot", file] => save_graph(shell, input, file),
        ["dot", file, format] => draw_graph(shell, input, file, format),
        _ => Err("history.graph: Expected [<input>] [dot [<file> [<format>]]]".into()),
    }
}

/// Prints the transition graph in Graphviz's format.
fn print_graph(shell: &mut Shell, input: Option<&str>) -> CommandResult {
    say::line(save_graph_temporarily(shell, input)?.read()?.trim());
    Ok(())
}

/// Has Graphviz draw the transition graph into `file`, in a format such as `svg`.
fn draw_graph(shell: &mut Shell, input: Option<&str>, file: &str, format: &str) -> CommandResult {
    let dot_file = save_graph_temporarily(shell, input)?;
    let exit = Command::new("dot")
        .arg(format!("-T{format}"))
        .args(["-o", file])
        .arg(dot_file.path())
        .status()
        .map_err(|error| format!("dot cannot be run: {error}; it is in the package graphviz"))?;
    if exit.success() { Ok(()) } else { Err(Failure::Reported) }
}

fn save_graph(shell: &mut Shell, input: Option<&str>, file: &str) -> CommandResult {
    let cib = read_input(shell, input)?;
    simulate::save_graph(shell, &cib, file)
}

fn save_graph_temporarily(shell: &mut Shell, input: Option<&str>) -> Result<Scratch, Failure> {
    let dot_file = Scratch::new("", "dot")?;
    save_graph(shell, input, &dot_file.path().to_string_lossy())?;
    Ok(dot_file)
}

/// `show <input>|live [status]`: runs `configure show` or `status` on an input.
pub fn show(shell: &mut Shell, words: &[String]) -> CommandResult {
    let shows_status = match words.get(2).map(String::as_str) {
        None => false,
        Some("status") => true,
        Some(word) => return Err(format!("history.show: Expected status, not {word}").into()),
    };
    let input_file = match words[1].as_str() {
        "live" => None,
        input => Some(Scratch::new(read_input(shell, Some(input))?, "xml")?),
    };
    // Switch to the input for this one command, and set any uncommitted changes aside.
    let previous_file = shell.host.file();
    let previous_work = shell.work.take();
    shell.host.act_on(input_file.as_ref().map(Scratch::path));
    let result =
        if shows_status { status::run(shell, &["status".to_owned()]) } else { configure::show_all(shell) };
    shell.host.act_on(previous_file.as_deref());
    shell.work = previous_work;
    result
}

/// `diff <input>|live <input>|live`: compares two configurations in the format of `configure show`.
pub fn diff(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut configurations = Vec::new();
    for word in &words[1..] {
        let cib = match word.as_str() {
            "live" => shell.host.read()?,
            input => parse_cib(&read_input(shell, Some(input))?)?,
        };
        configurations.push((word.clone(), configure::render_configuration(cib).into_bytes()));
    }
    difference::print_diffs(&configurations)
}

//! Each command in a message, the help or the manual is one that our grammar accepts.

use super::{Sandbox, split, tree};
use std::collections::BTreeMap;
use std::fs;

/// Stands for a part that a message fills in.
const BLANK: &str = "BLANK";
/// No command that could leave the sandbox takes this option, so it is refused after its words and options are checked.
const STOPPER: &str = "--nodesc";
const SYNTAX_ERRORS: &[&str] = &[
    "unknown command",
    "not recognized",
    "not supported in this command",
    "is not there yet",
    "' has been removed",
    "is not understood here",
    "missing value of",
    "Unknown value",
];

/// The files below `path` that have texts for users, relative to the tree.
fn sources(path: &str) -> Vec<String> {
    let Ok(entries) = fs::read_dir(tree().join(path)) else {
        let has_text = [".rs", ".md", ".txt"].iter().any(|ending| path.ends_with(ending));
        return Vec::from_iter(has_text.then(|| path.to_owned()));
    };
    let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
    // The last two are generated from the help and the explanations.
    let skipped = ["tests", "tests.rs", "testdata", "target", "commands.md", "report-codes.md"];
    let names = names.filter(|name| !skipped.iter().any(|ending| name.ends_with(ending)));
    names.flat_map(|name| sources(&format!("{path}/{name}"))).collect()
}

/// The commands in a file, without the program's name.
fn commands(path: &str, text: &str) -> Vec<String> {
    let is_code = path.ends_with(".rs");
    let lines = text.split("\nmod tests {").next().unwrap().lines().map(str::trim_start);
    let text = Vec::from_iter(lines.filter(|line| !line.starts_with("//"))).join("\n").replace("\\\n", "");
    let mut found = Vec::new();
    for (start, name) in text.match_indices("rhapsody ") {
        let (before, rest) = (text[..start].rsplit('\n').next().unwrap(), &text[start + name.len()..]);
        let begins_command = ["", "# ", "$ ", "% ", "& ", "> "].contains(&before)
            || ["sudo ", "| ", "&& ", "-- "].iter().any(|word| before.ends_with(word));
        let end = match before.chars().last() {
            // These are bytes, and pieces of an export.
            _ if before.ends_with("b\"") || rest.starts_with("-- ") => continue,
            Some(quote @ ('\'' | '`' | '"')) => quote,
            _ if begins_command || (is_code && before.ends_with(": ")) => '\n',
            _ => continue,
        };
        found.extend(rest.split([end, if is_code { '"' } else { end }]).next());
    }
    if path.ends_with(".md") {
        // The manual often omits the program's name.
        let is_noun = |word: &str| tree().join(format!("cli/help/{word}.txt")).exists();
        let spans = text.split("```").step_by(2).flat_map(|prose| prose.split('`').skip(1).step_by(2));
        found.extend(spans.filter(|span| span.split_once(' ').is_some_and(|(first, _)| is_noun(first))));
    }
    found.into_iter().map(|command| with_blanks(command.split("\\n").next().unwrap())).collect()
}

fn with_blanks(command: &str) -> String {
    let mut text = command.replace("...", BLANK);
    for (open, close) in [('{', '}'), ('<', '>'), ('[', ']')] {
        while let Some((before, rest)) = text.split_once(open)
            && let Some((_, after)) = rest.split_once(close)
        {
            text = format!("{before}{BLANK}{after}");
        }
    }
    text
}

/// The grammar's objection to a command. A text may name a command without any of its arguments.
fn objection(sandbox: &Sandbox, words: &[String]) -> Option<String> {
    let own_parser = words
        .iter()
        .take(3)
        .position(|word| ["lab", "simulate", "crm", "tools", "man", "completion"].contains(&word.as_str()));
    if let Some(start) = own_parser.filter(|start| *start == 0 || words[0].starts_with('-')) {
        return missing_in_help(sandbox, &words[start..]);
    }
    let stopper = sandbox.could_escape(words).then(|| STOPPER.to_owned());
    let errors = sandbox.run(&Vec::from_iter(stopper.into_iter().chain(words.iter().cloned()))).1;
    let mut lines = errors.lines().filter(|line| !line.contains(&format!("option '{STOPPER}' is")));
    let is_wrong = |line: &&str| match line.strip_prefix("Usage: ") {
        // A blank may stand for any number of words.
        Some(_) if words.iter().any(|word| word.contains(BLANK)) => false,
        Some(usage) => {
            words.iter().take_while(|word| !word.starts_with('-')).any(|word| !usage.contains(word))
        }
        None => SYNTAX_ERRORS.iter().any(|error| line.contains(error)) && !line.contains(BLANK),
    };
    lines.find(is_wrong).map(str::to_owned)
}

/// `lab` and `simulate` must not run, so their help has to know their verb and their long options.
fn missing_in_help(sandbox: &Sandbox, words: &[String]) -> Option<String> {
    let topic = match words[0].as_str() {
        "lab" => words.get(..2).filter(|topic| !topic[1].contains(BLANK))?,
        "simulate" => &words[..1],
        _ => return None,
    };
    let (help, errors, _) = sandbox.run(&[topic, &["--help".to_owned()]].concat());
    let options = words.iter().take_while(|word| *word != "--").filter(|word| word.starts_with("--"));
    let mut names = options.filter_map(|option| option.split('=').next());
    let unknown = names.find(|name| *name != "--help" && !help.contains(name));
    errors.lines().next().or(unknown).map(str::to_owned)
}

#[test]
fn every_printed_command_is_parsed() {
    let excused = fs::read_to_string(tree().join("cli/tests/advice/not-commands.txt")).unwrap();
    let mut places = BTreeMap::new();
    for path in ["README.md", "docs", "agents", "cli", "cluster-core", "pcsd"].into_iter().flat_map(sources) {
        for command in commands(&path, &fs::read_to_string(tree().join(&path)).unwrap()) {
            let place = format!("{path}: {command}");
            if !excused.lines().any(|line| !line.is_empty() && place.starts_with(line)) {
                places.insert(split(&command), place);
            }
        }
    }
    assert!(places.len() > 700, "only {} commands were found", places.len());
    let sandbox = Sandbox::new();
    let wrong = places
        .iter()
        .filter_map(|(words, place)| Some(format!("{place}\n  {}", objection(&sandbox, words)?)));
    let wrong: Vec<String> = wrong.collect();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn wrong_commands_are_noticed() {
    let sandbox = Sandbox::new();
    for (path, text) in [
        ("a.rs", "format!(\"run 'rhapsody resource \\\n    clean {id}'\")"),
        ("a.md", "Run `cluster start --now`."),
        ("a.md", "```sh\nrhapsody resource move web to n2\n```"),
        ("a.md", "Run `rhapsody lab up --large`."),
        ("a.txt", "% rhapsody resource debug-start web --all"),
    ] {
        assert!(objection(&sandbox, &split(&commands(path, text)[0])).is_some(), "{text}");
    }
}

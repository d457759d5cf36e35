//! The command tables. Each noun is a module, and each verb is a row of that module's table.
//!
//! [`dispatch`] finds the longest match (`resource op defaults update`), checks the options, and calls the verb. Help,
//! completion and the errors for unknown commands use the same tables.

pub mod acl;
pub mod alert;
pub mod batch;
pub mod booth;
pub mod cib;
pub mod client;
pub mod cluster;
pub mod config;
pub mod confirm;
pub mod constraint;
pub mod dr;
pub mod explain;
pub mod host;
pub mod lab;
pub mod log;
pub mod missing;
pub mod node;
pub mod pcsd;
pub mod permission;
pub mod plan;
pub mod property;
pub mod qdevice;
pub mod quorum;
pub mod resource;
pub mod simulate;
pub mod status;
pub mod stonith;
pub mod tag;
pub mod token;
pub mod wait;

use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use crate::help::{Topic, text};
use crate::suggest;

/// One command. Its synopsis, description and examples are in `cli/help/NOUN.txt`, under `## WORDS`.
pub struct Verb {
    /// The words after the noun, separated by blanks; empty for the noun alone. The last one may have
    /// several spellings: `delete|remove`.
    pub words: &'static str,
    /// The options that this command accepts, besides those that every command accepts.
    pub options: &'static [&'static str],
    pub run: fn(&mut Context, &[String]) -> Done,
}

impl Verb {
    /// Returns the verb's words once for each spelling.
    pub fn spellings(&self) -> impl Iterator<Item = Vec<&'static str>> + use<> {
        let (before, last) = self.words.rsplit_once(' ').unwrap_or(("", self.words));
        last.split('|').map(|last| before.split_whitespace().chain(last.split_whitespace()).collect())
    }
}

/// All commands that begin with the same word.
pub struct Noun {
    pub name: &'static str,
    pub verbs: &'static [Verb],
}

/// Every noun that has commands.
pub const NOUNS: &[Noun] = &[
    acl::NOUN,
    alert::NOUN,
    plan::APPLY,
    batch::NOUN,
    booth::NOUN,
    cib::NOUN,
    client::NOUN,
    cluster::NOUN,
    config::NOUN,
    constraint::NOUN,
    dr::NOUN,
    explain::NOUN,
    host::NOUN,
    log::NOUN,
    node::NOUN,
    pcsd::NOUN,
    permission::NOUN,
    plan::PLAN,
    property::NOUN,
    qdevice::NOUN,
    quorum::NOUN,
    resource::NOUN,
    status::NOUN,
    stonith::NOUN,
    tag::NOUN,
    token::NOUN,
];

/// Nouns that have no verbs. The words after them are arguments.
const NOUNS_WITHOUT_VERBS: &[&str] = &["apply", "batch", "explain", "log", "plan"];

/// Runs the command that the words name.
pub fn dispatch(context: &mut Context, words: &[String]) -> Done {
    if context.options.has("--version") {
        crate::version::print(context);
        return Ok(());
    }
    let help = context.options.has("--help") || words.first().is_some_and(|word| word == "help");
    if help {
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let words = words.strip_prefix(&["help"]).unwrap_or(&words);
        context.line(text::help(words).trim_end());
        return Ok(());
    }
    let Some(name) = words.first() else {
        return Err(Failure::Usage { problem: None, usage: text::help(&[]) });
    };
    let Some(noun) = NOUNS.iter().find(|noun| noun.name == name) else {
        return Err(missing::error(words));
    };
    let Some((verb, used)) = longest_match(noun, &words[1..]) else {
        return Err(missing::error(words));
    };
    let unsupported: Vec<String> =
        context.options.unsupported(verb.options).map(|option| format!("'{option}'")).collect();
    if !unsupported.is_empty() {
        let (s, are) = if unsupported.len() == 1 { ("", "is") } else { ("s", "are") };
        let text =
            format!("Specified option{s} {} {are} not supported in this command", unsupported.join(", "));
        return Err(Failure::Message(text));
    }
    let words = &words[1 + used..];
    // A command that changes corosync.conf takes no `-f`, and handles `--dry-run` itself.
    let result = match context.options.has("--dry-run") && verb.options.contains(&"-f") {
        true => crate::dry_run::run(context, verb, words),
        false => (verb.run)(context, words),
    };
    result.map_err(|failure| match failure {
        Failure::Usage { problem, usage } if usage.is_empty() => {
            let problem = problem.or_else(|| missing::suggest_longer_command(noun, verb, words));
            Failure::Usage { problem, usage: text::usage(&Topic::of(noun, verb)) }
        }
        other => other,
    })
}

/// Returns the failure for invalid arguments. [`dispatch`] fills in the command's usage.
pub fn usage() -> Failure {
    Failure::Usage { problem: None, usage: String::new() }
}

/// The verb that the words name, if there is one.
pub fn find(words: &[String]) -> Option<&'static Verb> {
    let noun = NOUNS.iter().find(|noun| Some(noun.name) == words.first().map(String::as_str))?;
    longest_match(noun, &words[1..]).map(|(verb, _)| verb)
}

/// Returns the longest verb that `words` begin with, and its number of words.
fn longest_match<'a>(noun: &'a Noun, words: &[String]) -> Option<(&'a Verb, usize)> {
    noun.verbs
        .iter()
        .flat_map(|verb| verb.spellings().map(move |words| (verb, words)))
        .filter_map(|(verb, verb_words)| {
            let fits = verb_words.len() <= words.len()
                && verb_words.iter().zip(words).all(|(verb, word)| verb == word);
            // The empty verb must not match an unknown verb.
            let fits = fits
                && (!verb_words.is_empty() || words.is_empty() || NOUNS_WITHOUT_VERBS.contains(&noun.name));
            fits.then_some((verb, verb_words.len()))
        })
        .max_by_key(|(_, used)| *used)
}

/// Returns the noun's verb that is most similar to `word`.
fn nearest_verb(noun: &Noun, word: &str) -> Option<&'static str> {
    suggest::nearest(
        word,
        noun.verbs.iter().flat_map(Verb::spellings).filter_map(|words| words.first().copied()),
    )
}

//! Checks that the help texts are complete, agree with the command tables, and are formatted correctly.

use super::*;
use crate::commands::NOUNS;
use crate::options::{OPTIONS, Options};
use std::io::Write;
use std::process::{Command, Stdio};

/// Returns every command of the tables with its help.
fn commands() -> impl Iterator<Item = (&'static Noun, &'static Verb, Topic)> {
    NOUNS.iter().flat_map(|noun| noun.verbs.iter().map(move |verb| (noun, verb, Topic::of(noun, verb))))
}

fn is_sentence(text: &str) -> bool {
    text.ends_with('.') && !text.contains(". ") && text.starts_with(|first: char| first.is_ascii_uppercase())
}

#[test]
fn every_command_has_a_summary_described_terms_and_an_example() {
    let standalone = self_parsing_commands().into_iter().chain(programs()).map(|(_, topic)| topic);
    let mut problems = Vec::new();
    for topic in commands().map(|(_, _, topic)| topic).chain(standalone) {
        if !is_sentence(topic.summary()) {
            problems.push(format!("{}: the summary is not one sentence", topic.command));
        }
        if topic.examples.is_empty() {
            problems.push(format!("{}: no example", topic.command));
        }
        for (term, _) in topic.arguments.iter().chain(&topic.options).filter(|(_, text)| text.is_empty()) {
            problems.push(format!("{}: {term} is not described", topic.command));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn help_describes_nothing_that_does_not_exist() {
    let mut problems = Vec::new();
    for noun in NOUNS {
        for entry in &File::named(noun.name).entries {
            let Some(verb) = noun.verbs.iter().find(|verb| verb.words == entry.words) else {
                problems.push(format!("{} {}: no such command", noun.name, entry.words));
                continue;
            };
            for (term, _) in &entry.terms {
                if !verb.options.contains(&name_of(term)) && !entry.synopsis.contains(term) {
                    problems.push(format!("{} {}: does not take {term}", noun.name, entry.words));
                }
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn every_option_is_described() {
    let missing: Vec<&str> =
        OPTIONS.iter().map(|(name, ..)| *name).filter(|name| option(name).is_none()).collect();
    assert!(missing.is_empty(), "not in cli/help/common.txt: {missing:?}");
}

/// This also covers the examples that need a cluster, which no test runs.
#[test]
fn every_example_calls_its_command_with_options_that_it_takes() {
    let mut problems = Vec::new();
    for (_, verb, topic) in commands().filter(|(_, _, topic)| topic.same_as.is_none()) {
        for example in &topic.examples {
            // An example may begin with other commands of a pipeline.
            let call = example.rsplit_once("rhapsody ").map_or("", |(_, call)| call);
            let words = crate::shell::commands(call).unwrap().remove(0).words;
            let (options, words) = Options::parse(words).unwrap();
            let is_same_verb = crate::commands::find(&words).is_some_and(|called| called.words == verb.words);
            if !is_same_verb || options.unsupported(&verb.accepted()).next().is_some() {
                problems.push(format!("{}: {example}", topic.command));
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn help_fits_a_terminal() {
    let mut texts = vec![text::help(&[])];
    for (noun, verb, topic) in commands() {
        let words = [vec![noun.name], verb.spellings().next().unwrap()].concat();
        let help = text::help(&words);
        assert!(help.contains(&format!("Usage: {}", topic.command)), "{help}");
        texts.extend([help, text::usage(&topic), text::help(&[noun.name])]);
    }
    let too_long: Vec<&str> =
        texts.iter().flat_map(|text| text.lines()).filter(|line| line.len() > text::WIDTH).collect();
    assert!(too_long.is_empty(), "{too_long:#?}");
}

#[test]
fn the_overview_lists_every_first_word_once_with_a_sentence() {
    let overview = text::help(&[]);
    for (name, about) in first_words() {
        assert_eq!(overview.matches(&format!("\n  {name}  ")).count(), 1, "{name}");
        assert!(is_sentence(&format!("{about}.")), "{name}: {about}");
    }
}

#[test]
fn a_long_list_begins_with_ten_commands_and_groups_all_others() {
    for noun in NOUNS.iter().filter(|noun| ["resource", "cluster"].contains(&noun.name)) {
        let words =
            topics(noun).into_iter().filter_map(|it| Some(it.command.splitn(3, ' ').nth(2)?.to_owned()));
        let groups = groups::sort(noun, words.map(|words| (words, String::new())).collect());
        assert_eq!(groups[&groups::Heading::EveryDay].len(), 10, "{}", noun.name);
        assert_eq!(groups.get(&groups::Heading::Commands), None, "{}", noun.name);
    }
}

#[test]
fn a_wrapped_example_is_the_same_command() {
    let example =
        "rhapsody constraint location www rule score=-INFINITY 'not_defined pingd or pingd lt 1' --force";
    let lines = text::example_lines(example, 50);
    assert!(lines.len() > 1);
    let words = |text: &str| crate::shell::commands(text).unwrap().remove(0).words;
    assert_eq!(words(&lines.join("\n")), words(example));
}

#[test]
fn there_is_one_manual_page_for_each_noun_and_daemon() {
    let names: Vec<String> =
        man::pages().iter().map(|page| format!("{}.{}", page.name, page.section)).collect();
    let noun_pages = NOUNS.iter().map(|noun| format!("rhapsody-{}.8", noun.name));
    let other_pages = ["rhapsody.8", "rhapsody-core.8", "rhapsody-lab.8", "pcsd.toml.5"].map(str::to_owned);
    for expected in noun_pages.chain(other_pages) {
        assert_eq!(names.iter().filter(|name| **name == expected).count(), 1, "{expected}");
    }
}

#[test]
#[ignore = "needs groff: make test-system"]
fn groff_accepts_every_manual_page() {
    for page in man::pages() {
        // `-ww` enables all warnings, and `-z` discards the formatted page.
        let groff = Command::new("groff")
            .args(["-man", "-Tutf8", "-ww", "-z"])
            .stdin(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn();
        let Ok(mut groff) = groff else { return rhapsody_test_support::missing("groff") };
        groff.stdin.take().unwrap().write_all(page.text.as_bytes()).unwrap();
        let output = groff.wait_with_output().unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stderr), "", "{}", page.name);
        assert!(output.status.success());
    }
}

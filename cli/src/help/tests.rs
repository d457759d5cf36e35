//! Checks that the help texts are complete, agree with the command tables, and are formatted correctly.

use super::*;
use crate::options::{OPTIONS, Options};
use std::process::{Command, Stdio};

fn commands() -> impl Iterator<Item = (&'static Noun, &'static Verb, Topic)> {
    NOUNS.iter().flat_map(|noun| noun.verbs.iter().map(move |verb| (noun, verb, Topic::of(noun, verb))))
}

fn is_sentence(text: &str) -> bool {
    text.ends_with('.') && !text.contains(". ") && text.starts_with(|first: char| first.is_ascii_uppercase())
}

#[test]
fn every_command_has_a_summary_described_terms_and_an_example() {
    let standalone = others().into_iter().chain(programs()).map(|(_, topic)| topic);
    let mut wrong = Vec::new();
    for topic in commands().map(|(_, _, topic)| topic).chain(standalone) {
        if !is_sentence(topic.summary()) {
            wrong.push(format!("{}: the summary is not one sentence", topic.command));
        }
        if topic.examples.is_empty() {
            wrong.push(format!("{}: no example", topic.command));
        }
        for (term, _) in topic.arguments.iter().chain(&topic.options).filter(|(_, text)| text.is_empty()) {
            wrong.push(format!("{}: {term} is not described", topic.command));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn help_describes_nothing_that_does_not_exist() {
    let mut wrong = Vec::new();
    for noun in NOUNS {
        for entry in &File::of(noun.name).entries {
            let Some(verb) = noun.verbs.iter().find(|verb| verb.words == entry.words) else {
                wrong.push(format!("{} {}: no such command", noun.name, entry.words));
                continue;
            };
            for (term, _) in &entry.terms {
                if !verb.options.contains(term) && !entry.synopsis.contains(term) {
                    wrong.push(format!("{} {}: does not take {term}", noun.name, entry.words));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_option_is_described() {
    let missing: Vec<&str> = OPTIONS.iter().map(|row| row.0).filter(|name| option(name).is_none()).collect();
    assert_eq!(missing, [""; 0]);
}

/// This also covers the examples that need a cluster, which no test runs.
#[test]
fn every_example_calls_its_command_with_options_that_it_takes() {
    let mut wrong = Vec::new();
    for (_, verb, topic) in commands().filter(|(_, _, topic)| topic.same_as.is_none()) {
        for example in &topic.examples {
            let call = example.rsplit_once("rhapsody ").map_or("", |(_, call)| call);
            let words = crate::shell::commands(call).unwrap().remove(0).words;
            let (options, words) = Options::parse(words).unwrap();
            let found = crate::commands::find(&words).map(|found| found.words);
            if found != Some(verb.words) || options.unsupported(verb.options).next().is_some() {
                wrong.push(format!("{}: {example}", topic.command));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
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
    let long: Vec<&str> =
        texts.iter().flat_map(|text| text.lines()).filter(|line| line.len() > text::WIDTH).collect();
    assert_eq!(long, [""; 0]);
}

#[test]
fn the_overview_lists_every_first_word_with_a_capital() {
    let overview = text::help(&[]);
    for (name, about) in first_words() {
        assert_eq!(overview.matches(&format!("\n  {name}  ")).count(), 1, "{name}");
        assert!(is_sentence(&format!("{about}.")), "{name}: {about}");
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
fn there_is_a_manual_page_for_each_noun_and_daemon_and_groff_accepts_it() {
    let pages = man::pages();
    let names: Vec<String> = pages.iter().map(|page| format!("{}.{}", page.name, page.section)).collect();
    let nouns = NOUNS.iter().map(|noun| format!("rhapsody-{}.8", noun.name));
    for name in
        nouns.chain(["rhapsody.8", "rhapsody-core.8", "rhapsody-lab.8", "pcsd.toml.5"].map(str::to_owned))
    {
        assert_eq!(names.iter().filter(|known| **known == name).count(), 1, "{name}");
    }
    for page in pages {
        let groff = Command::new("groff")
            .args(["-man", "-Tutf8", "-ww", "-z"])
            .stdin(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn();
        let Ok(mut groff) = groff else { return rhapsody_needs::missing("groff") };
        std::io::Write::write_all(&mut groff.stdin.take().unwrap(), page.text.as_bytes()).unwrap();
        let out = groff.wait_with_output().unwrap();
        assert_eq!(String::from_utf8_lossy(&out.stderr), "", "{}", page.name);
        assert!(out.status.success());
    }
}

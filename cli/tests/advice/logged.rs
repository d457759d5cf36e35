//! A line of the log, typed again, sends the request that it stands for.

use super::{Sandbox, split, tree};
use rhapsody_requests::words::{Detail, of_command};
use serde_json::Value;
use std::fs;

/// The command and its parameters, also if the request is the preview that precedes it.
fn command_of(request: &Value) -> (&str, &Value) {
    match request["command_name"].as_str().unwrap() {
        "rhapsody.preview" => (request["params"]["command"].as_str().unwrap(), &request["params"]["params"]),
        name => (name, &request["params"]),
    }
}

#[test]
fn a_logged_command_sends_the_same_request() {
    let sandbox = Sandbox::new();
    let help = fs::read_dir(tree().join("cli/help")).unwrap().map(|file| file.unwrap().path());
    // These two describe the commands that have parsers of their own, and send no request.
    let help = help.filter(|path| !path.ends_with("others.txt") && !path.ends_with("programs.txt"));
    let files = help.chain([tree().join("cli/tests/advice/logged.txt")]);
    let text: String = files.map(|path| fs::read_to_string(path).unwrap()).collect();
    let examples =
        text.lines().filter_map(|line| line.strip_prefix(['$', '%', '&'])?.strip_prefix(" rhapsody "));
    let (mut compared, mut wrong) = (0, Vec::new());
    for words in examples.map(split).filter(|words| !sandbox.could_escape(words)) {
        let Some(request) = sandbox.run(&words).2 else { continue };
        let (name, params) = command_of(&request);
        let Some(command) = rhapsody_requests::declaration(name).filter(|command| command.audited) else {
            continue;
        };
        let logged = of_command(command, params, Detail::Values);
        // A request does not say whether the user was asked.
        let consent = words.iter().filter(|word| *word == "--yes").cloned();
        let (_, errors, again) = sandbox.run(&Vec::from_iter(split(&logged).into_iter().chain(consent)));
        let is_same = again.as_ref().map(command_of).is_some_and(|again| {
            again.0 == name && (again.1 == params || logged.contains(rhapsody_cib::secrets::HIDDEN))
        });
        compared += 1;
        if !is_same {
            wrong.push(format!("{words:?}\n  logged as: {logged}\n  from: {params}\n  {}", errors.trim()));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(compared > 170, "only {compared} commands were compared");
}

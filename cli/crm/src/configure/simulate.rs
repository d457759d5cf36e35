//! `ptest` and `graph`: simulate the transition that committing the working copy would cause.

use crate::scratch::Scratch;
use crate::shell::{CommandResult, Shell, code};

/// `ptest [nograph] [scores] [utilization] [actions] [vv]`.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut options = vec!["-S"];
    for word in &words[1..] {
        match word.as_str() {
            "scores" => options.push("-s"),
            "utilization" => options.push("-U"),
            // Accepted and ignored: `ptest` draws no graph, and always lists the actions.
            "nograph" | "actions" => {}
            word if word.bytes().all(|letter| letter == b'v') => {}
            word => {
                return Err(format!(
                    "configure.ptest: Expected nograph, scores, utilization or actions, not {word}"
                )
                .into());
            }
        }
    }
    simulate_working_copy(shell, &options)
}

/// `graph dot FILE`.
pub fn graph(shell: &mut Shell, words: &[String]) -> CommandResult {
    let file = match &words[1..] {
        [] => return Err("dotty not found: 'graph dot <file>' writes the graph to a file".into()),
        [word] if word == "dot" || word == "exportsettings" => {
            return Err(format!(
                "'graph {word}' is not supported; 'graph dot <file>' writes the graph to a file"
            )
            .into());
        }
        [file] => file,
        [kind, file, ..] if kind == "dot" => file,
        [kind, ..] => {
            return Err(format!(
                "only dot can be written here, not {kind}: 'dot -T{kind} <file>' makes it of that"
            )
            .into());
        }
    };
    simulate_working_copy(shell, &["-S", "-Q", "-D", file])
}

/// Runs `rhapsody simulate` with `options` on a temporary file that holds the working copy.
fn simulate_working_copy(shell: &mut Shell, options: &[&str]) -> CommandResult {
    let copy = Scratch::new(shell.work()?.cib.to_xml(), "xml")?;
    let path = copy.path().to_string_lossy();
    let words: Vec<&str> = ["simulate", "-x", &path].into_iter().chain(options.iter().copied()).collect();
    code(shell.host.command(&words))
}

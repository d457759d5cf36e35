//! `ptest` and `graph`: simulate the transition that committing the working copy would cause.

use crate::delegated::simulate;
use crate::shell::{CommandResult, Shell};

/// `ptest [nograph] [scores] [utilization] [actions] [vv]`.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut options = Vec::new();
    for word in &words[1..] {
        match word.as_str() {
            "scores" => options.push(simulate::SHOW_SCORES),
            "utilization" => options.push(simulate::SHOW_UTILIZATION),
            // Accepted and ignored: `ptest` draws no graph, and always lists the actions.
            "nograph" | "actions" => {}
            // The verbosity (`v`, `vv` and so on) is ignored too.
            _ if word.bytes().all(|letter| letter == b'v') => {}
            _ => {
                let expected = "nograph, scores, utilization or actions";
                return Err(format!("configure.ptest: Expected {expected}, not {word}").into());
            }
        }
    }
    let cib = shell.work()?.cib.to_xml();
    simulate::run(shell, &cib, &options)
}

/// `graph [dot] FILE`.
pub fn graph(shell: &mut Shell, words: &[String]) -> CommandResult {
    let file = graph_file(&words[1..])?;
    let cib = shell.work()?.cib.to_xml();
    simulate::save_graph(shell, &cib, file)
}

/// Returns the file that the arguments of `graph` name. crmsh's other forms, which open a viewer, export its settings
/// or choose another format, are rejected.
fn graph_file(arguments: &[String]) -> Result<&str, String> {
    const HINT: &str = "'graph dot <file>' writes the graph to a file";
    match arguments {
        [] => Err(format!("dotty not found: {HINT}")),
        [word] if word == "dot" || word == "exportsettings" => {
            Err(format!("'graph {word}' is not supported; {HINT}"))
        }
        [file] => Ok(file.as_str()),
        [format, file, ..] if format == "dot" => Ok(file.as_str()),
        [format, ..] => {
            Err(format!("only dot can be written, not {format}; 'dot -T{format} <file>' converts it"))
        }
    }
}

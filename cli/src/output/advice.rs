//! Makes advice work where it is read. pcsd words its commands for a node, and a reader with `--host` is elsewhere.

use crate::context::Context;
use rhapsody_api::{Report, messages};

fn prefix(option: &str) -> String {
    format!("rhapsody {option} ")
}

/// Adds the reader's `--host` or `--context` to the commands of the problems and fixes in `text`.
pub fn for_reader(context: &Context, text: &str) -> String {
    match context.remote.as_ref().and_then(|remote| remote.option()) {
        Some(option) => with_option(text, &option),
        None => text.to_owned(),
    }
}

fn with_option(text: &str, option: &str) -> String {
    let line = |line: &str| match line.get(.."  next: ".len()) {
        Some("  next: ") => line.replacen("rhapsody ", &prefix(option), 1),
        _ if line.starts_with("  then: ") || line.trim_start().starts_with("fix: ") => {
            ["'", ": "].iter().fold(line.to_owned(), |line, before| {
                line.replace(&format!("{before}rhapsody "), &format!("{before}{}", prefix(option)))
            })
        }
        _ => line.to_owned(),
    };
    text.split_inclusive('\n').map(line).collect()
}

/// A start without a node's name acts on one host, so it must name the host that has answered.
pub fn name_stopped_host(context: &Context, report: &mut Report) {
    if super::reports::is_for_a_person() && report.message.message == messages::cluster_not_running().message
    {
        report.message.message = "the cluster is not running on this node; start all nodes with \
            'rhapsody cluster start --all', or only this one with 'rhapsody cluster start'"
            .to_owned();
    }
    let Some(remote) = context.remote.as_ref().filter(|_| report.message.code == "CLUSTER_NOT_RUNNING")
    else {
        return;
    };
    let host = remote
        .chosen()
        .filter(|_| remote.is_list())
        .map_or_else(|| remote.list().to_owned(), |host| host.name());
    let text = &mut report.message.message;
    *text = text.replace("'rhapsody cluster ", &format!("'rhapsody --host {host} cluster "));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_commands_of_problems_get_the_hosts() {
        let text = "Stack: rhapsody (embedded)\n  next: rhapsody log\n  then: If so, run 'rhapsody node unstandby n2'\n";
        let expected = "Stack: rhapsody (embedded)\n  next: rhapsody --host a,b log\n  \
                        then: If so, run 'rhapsody --host a,b node unstandby n2'\n";
        assert_eq!(with_option(text, "--host a,b"), expected);
        assert_eq!(
            with_option("    fix: rhapsody log", "--context web"),
            "    fix: rhapsody --context web log"
        );
    }
}

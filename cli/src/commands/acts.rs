//! Where a command acts, and what follows from that for `--host` and `RHAPSODY_HOST`.

use crate::Done;
use crate::client::Remote;
use crate::failure::Failure;
use crate::options::Options;

/// The place on which a command acts.
#[derive(Clone, Copy)]
pub enum Acts {
    /// The cluster. Any of its hosts can answer.
    Cluster,
    /// The nodes that its arguments or `--all` name, and otherwise the node that answers.
    Nodes,
    /// The node that answers. That includes spreading its files, and overriding quorum or fencing in its partition.
    Node,
    /// The node on which it is typed, without pcsd.
    Machine,
    /// Only the user's own files, and its output.
    Own,
    /// One of the others, according to its options and arguments.
    Depends(fn(&Options, &[String]) -> Acts),
}

impl Acts {
    /// Where the command with these words acts: the cluster, the node that answers, the machine, or the user's files.
    pub fn of_line(words: &str) -> Acts {
        let (options, words) =
            shlex::split(words).and_then(|words| Options::parse(words).ok()).unwrap_or_default();
        let verb =
            words.split_first().and_then(|(noun, rest)| super::longest_match(super::find_noun(noun)?, rest));
        verb.map_or(Acts::Cluster, |(verb, arguments)| verb.acts.given(&options, arguments))
    }

    fn given(self, options: &Options, arguments: &[String]) -> Acts {
        match self {
            Acts::Depends(decide) => decide(options, arguments).given(options, arguments),
            Acts::Nodes if !arguments.is_empty() || options.has("--all") => Acts::Cluster,
            Acts::Nodes => Acts::Node,
            _ => self,
        }
    }

    /// Refuses a command that would act on another place than the user has chosen.
    pub fn check(self, command: &str, remote: &Remote, options: &Options, arguments: &[String]) -> Done {
        let source = remote.source();
        let refuse = |reason: String| Err(Failure::Message(format!("'{command}' {reason}")));
        let needs_node = |remedy: &str| {
            refuse(format!("depends on the node that answers, and {source} does not choose one; {remedy}"))
        };
        match self {
            Acts::Cluster | Acts::Own => Ok(()),
            Acts::Nodes | Acts::Node if remote.names_one_node() => Ok(()),
            Acts::Nodes if !arguments.is_empty() || options.has("--all") => Ok(()),
            Acts::Nodes => needs_node("name the node, or give one --host"),
            Acts::Node => needs_node("give one --host"),
            Acts::Machine => refuse(format!(
                "acts only on the machine where it is typed; run it on the node, without {source}"
            )),
            Acts::Depends(decide) => decide(options, arguments).check(command, remote, options, arguments),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::{NOUNS, find_noun, longest_match};

    /// Whether a command line is accepted with one `--host`, with a list, and with one host in the variable.
    fn accepted(line: &str) -> [bool; 3] {
        let (options, words) = Options::parse(line.split_whitespace().map(str::to_owned).collect()).unwrap();
        let (verb, arguments) = longest_match(find_noun(&words[0]).unwrap(), &words[1..]).unwrap();
        [(Some("n1"), None), (Some("n1,n2"), None), (None, Some("n1"))].map(|(option, variable)| {
            verb.acts.check(line, &Remote::new(option, variable).unwrap(), &options, arguments).is_ok()
        })
    }

    #[test]
    fn the_arguments_decide_whether_a_list_will_do() {
        for line in
            ["cluster stop n2", "node standby --all", "cluster destroy --all", "cluster copy /a --from n1"]
        {
            assert_eq!(accepted(line), [true; 3], "{line}");
        }
        for line in
            ["cluster copy /a", "config restore a --local", "stonith confirm n2", "cluster stop --force"]
        {
            assert_eq!(accepted(line), [true, false, false], "{line}");
        }
        for line in ["stonith sbd watchdog test --yes", "resource debug-start vip --force"] {
            assert_eq!(accepted(line), [false; 3], "{line}");
        }
    }

    /// With `UPDATE` in the environment, this test writes the page.
    #[test]
    fn the_page_of_remote_commands_is_current() {
        let (mut anywhere, mut one_host, mut refused) = (0, Vec::new(), Vec::new());
        for (noun, verb) in NOUNS.iter().flat_map(|noun| noun.verbs.iter().map(move |verb| (noun, verb))) {
            let command = verb.command(noun);
            let mark = if matches!(verb.acts, Acts::Nodes | Acts::Depends(_)) { " \\*" } else { "" };
            let item = format!("- `{command}`{mark}\n");
            match accepted(&command) {
                [true, true, true] => anywhere += 1,
                [true, false, false] => one_host.push(item),
                [false, false, false] => refused.push(item),
                other => panic!("{command}: {other:?}"),
            }
        }
        let page = format!(
            "# Commands with a remote host\n\n<!-- Generated by `make reference`; do not edit. -->\n\n\
             Of all commands, {anywhere} work with any [remote hosts](../remote.md), {} need one node, and {} are \
             refused.\nA command with \\* works with any hosts if you name its nodes, its ticket or its files.\n\n\
             ## These need one `--host`\n\n{}\nSo does `config restore --local`.\n\n\
             ## These must be typed on the node\n\n{}",
            one_host.len(),
            refused.len(),
            one_host.concat(),
            refused.concat(),
        );
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/remote-commands.md");
        if std::env::var_os("UPDATE").is_some() {
            std::fs::write(path, &page).unwrap();
        }
        assert_eq!(std::fs::read_to_string(path).unwrap(), page, "regenerate it with: make reference");
    }
}

//! The options of `crm_resource`, and the command that they select.

use crate::tools::args::{Arg, Args, NO_LETTER, Opt};
use crate::tools::exit::Problem;

pub const OPTIONS: &[Opt] = &[
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('L', "list", Arg::No),
    ('l', "list-raw", Arg::No),
    ('O', "list-operations", Arg::No),
    ('o', "list-all-operations", Arg::No),
    ('q', "query-xml", Arg::No),
    ('w', "query-xml-raw", Arg::No),
    ('g', "get-parameter", Arg::Yes),
    ('S', "set-property", Arg::Yes),
    ('G', "get-property", Arg::Yes),
    ('W', "locate", Arg::No),
    ('a', "constraints", Arg::No),
    ('A', "stack", Arg::No),
    ('Y', "why", Arg::No),
    (NO_LETTER, "digests", Arg::No),
    ('C', "cleanup", Arg::No),
    ('R', "refresh", Arg::No),
    ('p', "set-parameter", Arg::Yes),
    ('d', "delete-parameter", Arg::Yes),
    ('D', "delete", Arg::No),
    ('M', "move", Arg::No),
    ('B', "ban", Arg::No),
    ('U', "clear", Arg::No),
    ('e', "expired", Arg::No),
    ('u', "lifetime", Arg::Yes),
    (NO_LETTER, "promoted", Arg::No),
    (NO_LETTER, "master", Arg::No),
    ('F', "fail", Arg::No),
    (NO_LETTER, "restart", Arg::No),
    (NO_LETTER, "force-start", Arg::No),
    (NO_LETTER, "force-stop", Arg::No),
    (NO_LETTER, "force-check", Arg::Maybe),
    (NO_LETTER, "force-promote", Arg::No),
    (NO_LETTER, "force-demote", Arg::No),
    (NO_LETTER, "wait", Arg::No),
    ('N', "node", Arg::Yes),
    ('H', "host", Arg::Yes),
    ('t', "resource-type", Arg::Yes),
    ('v', "parameter-value", Arg::Yes),
    ('m', "meta", Arg::No),
    ('z', "utilization", Arg::No),
    (NO_LETTER, "element", Arg::No),
    (NO_LETTER, "recursive", Arg::No),
    ('n', "operation", Arg::Yes),
    ('I', "interval", Arg::Yes),
    ('s', "set-name", Arg::Yes),
    ('i', "nvpair", Arg::Yes),
    ('T', "timeout", Arg::Yes),
    ('f', "force", Arg::No),
    ('V', "verbose", Arg::No),
    ('Q', "quiet", Arg::No),
    ('r', "resource", Arg::Yes),
    (NO_LETTER, "list-options", Arg::Yes),
    (NO_LETTER, "all", Arg::No),
    (NO_LETTER, "list-agents", Arg::Yes),
    (NO_LETTER, "list-ocf-providers", Arg::No),
    (NO_LETTER, "list-ocf-alternatives", Arg::Yes),
    (NO_LETTER, "list-standards", Arg::No),
    (NO_LETTER, "show-metadata", Arg::Yes),
    (NO_LETTER, "validate", Arg::Maybe),
    (NO_LETTER, "class", Arg::Yes),
    (NO_LETTER, "provider", Arg::Yes),
    (NO_LETTER, "agent", Arg::Yes),
    (NO_LETTER, "option", Arg::Yes),
    ('h', "help", Arg::No),
    ('$', "version", Arg::No),
];

pub const HELP: &str = "Usage: crm_resource COMMAND [OPTIONS] [--output-as=text|xml]

Queries:
    -L, --list    -l, --list-raw    -O, --list-operations    -o, --list-all-operations
    -r RESOURCE   -W, --locate   -q, --query-xml   -Y, --why [-N NODE]
                  -a, --constraints   -A, --stack (also those of colocated resources)
                  --digests -N NODE [NAME=VALUE]... (the hashes of its parameters)
Settings of a resource (-m: meta attributes, -z: utilization, --element: XML attributes):
    -r RESOURCE   -g, --get-parameter=NAME   -d, --delete-parameter=NAME [-s SET] [-i ID]
                  -p, --set-parameter=NAME -v VALUE [-s SET] [-i ID] [--recursive] [--force]
    -r RESOURCE   -D, --delete -t TYPE
Placement:
    -r RESOURCE   -M, --move | -B, --ban [-N NODE] [-u LIFETIME] [--promoted]
                  -U, --clear [-N NODE] [--expired]
Agents:
    --list-agents=STANDARD[:PROVIDER]   --show-metadata=AGENT   --list-standards
    --list-ocf-providers   --list-ocf-alternatives=TYPE   --list-options=primitive|fencing [--all]
    --validate --class CLASS [--provider PROVIDER] --agent TYPE [--option NAME=VALUE]...
    -r RESOURCE   --force-start | --force-stop | --force-promote | --force-demote
                  | --force-check[=LEVEL] | --validate[=LEVEL]
                  (runs the agent on this node, bypassing the cluster)
Recovery:
    -C, --cleanup | -R, --refresh [-r RESOURCE] [-N NODE] [-n OPERATION [-I INTERVAL]] [--force]
    -F, --fail -r RESOURCE [-N NODE]   (records a failure, so that the cluster recovers it)
    --wait [-T TIMEOUT]   --restart -r RESOURCE [-N NODE] [-T TIMEOUT]";

/// The commands that need no CIB, and so are no [`Command`].
const AGENT_COMMANDS: &[&str] = &[
    "list-options",
    "list-standards",
    "list-ocf-providers",
    "list-ocf-alternatives",
    "list-agents",
    "show-metadata",
];

/// Parses the command line. Of several commands, kinds of settings or nodes, the last one counts.
pub fn parse(words: &[String]) -> Result<Args, Problem> {
    let is_command = |name: &&str| AGENT_COMMANDS.contains(name) || Command::from_option(name).is_some();
    let commands: Vec<&str> = OPTIONS.iter().map(|(_, name, _)| *name).filter(is_command).collect();
    let args = Args::parse(OPTIONS, words)?.last_of_each(&[
        &commands,
        &["meta", "utilization", "element"],
        &["node", "host"],
    ]);
    if !args.has("clear") {
        args.warn_ignored(&["expired"], "it is only for --clear");
    }
    Ok(args)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Command {
    List,
    ListRaw,
    ListOperations {
        only_active: bool,
    },
    Why,
    Wait,
    Cleanup,
    Refresh,
    /// `--clear --expired` for all resources.
    ClearExpired,
    OnResource(ResourceCommand),
}

/// A command that needs `--resource`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ResourceCommand {
    Locate,
    QueryXml,
    Constraints {
        recursive: bool,
    },
    Digests,
    GetSetting,
    SetSetting,
    DeleteSetting,
    Delete,
    Ban,
    Move,
    Clear,
    Fail,
    Restart,
    /// Runs this action of the resource's agent.
    RunAgent(&'static str),
}

impl Command {
    /// Returns the last command on the command line. The default is `--list`.
    pub fn from_args(args: &Args) -> Command {
        match args.in_order.iter().rev().find_map(|(option, _)| Command::from_option(option)) {
            Some(Command::OnResource(ResourceCommand::Clear))
                if args.has("expired") && !args.has("resource") =>
            {
                Command::ClearExpired
            }
            Some(command) => command,
            None => Command::List,
        }
    }

    fn from_option(option: &str) -> Option<Command> {
        Some(match option {
            "list" => Command::List,
            "list-raw" => Command::ListRaw,
            "list-operations" => Command::ListOperations { only_active: true },
            "list-all-operations" => Command::ListOperations { only_active: false },
            "why" => Command::Why,
            "wait" => Command::Wait,
            "cleanup" => Command::Cleanup,
            "refresh" => Command::Refresh,
            _ => Command::OnResource(ResourceCommand::from_option(option)?),
        })
    }
}

impl ResourceCommand {
    fn from_option(option: &str) -> Option<ResourceCommand> {
        Some(match option {
            "locate" => Self::Locate,
            "query-xml" | "query-xml-raw" => Self::QueryXml,
            "constraints" => Self::Constraints { recursive: false },
            "stack" => Self::Constraints { recursive: true },
            "digests" => Self::Digests,
            "get-parameter" | "get-property" => Self::GetSetting,
            "set-parameter" | "set-property" => Self::SetSetting,
            "delete-parameter" => Self::DeleteSetting,
            "delete" => Self::Delete,
            "ban" => Self::Ban,
            "move" => Self::Move,
            "clear" => Self::Clear,
            "fail" => Self::Fail,
            "restart" => Self::Restart,
            "force-start" => Self::RunAgent("start"),
            "force-stop" => Self::RunAgent("stop"),
            "force-check" => Self::RunAgent("monitor"),
            "force-promote" => Self::RunAgent("promote"),
            "force-demote" => Self::RunAgent("demote"),
            "validate" => Self::RunAgent("validate-all"),
            _ => return None,
        })
    }
}

//! `stonith_admin`: fences nodes manually, and queries fence devices, agents and the fencing history.

mod agents;
mod devices;
mod fence;
mod history;

use super::args::{Arg, Args, NO_LETTER, Opt, long_options};
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use super::xml::{self, add, add_text, print_xml_result};
use devices::Device;
use rhapsody_reports::core::{FenceAction, Request};

/// `--broadcast` has no effect, because all nodes have the same history.
const OPTIONS: &[Opt] = &[
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('l', "list", Arg::Yes),
    ('L', "list-registered", Arg::No),
    ('I', "list-installed", Arg::No),
    ('s', "list-targets", Arg::Yes),
    ('Q', "query", Arg::Yes),
    ('M', "metadata", Arg::No),
    ('K', "validate", Arg::No),
    ('a', "agent", Arg::Yes),
    ('o', "option", Arg::Yes),
    ('e', "env-option", Arg::Yes),
    ('H', "history", Arg::Yes),
    ('h', "last", Arg::Yes),
    ('F', "fence", Arg::Yes),
    ('U', "unfence", Arg::Yes),
    ('B', "reboot", Arg::Yes),
    ('C', "confirm", Arg::Yes),
    ('T', "tag", Arg::Yes),
    ('t', "timeout", Arg::Yes),
    ('y', "delay", Arg::Yes),
    (NO_LETTER, "tolerance", Arg::Yes),
    ('c', "cleanup", Arg::No),
    ('b', "broadcast", Arg::No),
    ('V', "verbose", Arg::No),
    ('q', "quiet", Arg::No),
    ('?', "help", Arg::No),
    ('$', "version", Arg::No),
];

const TOOL: &str = "stonith_admin";
/// The timeout of a query to a device without `--timeout`.
const DEFAULT_TIMEOUT_S: u64 = 120;
const HELP: &str = "Usage: stonith_admin COMMAND [OPTIONS] [--output-as=text|xml]

Devices (queried from this node, each for at most -t, --timeout=SECONDS):
    -L, --list-registered       -l, --list=NODE      all enabled devices, or those that can fence a node
    -s, --list-targets=DEVICE   -Q, --query=DEVICE   its targets, or whether it responds
Agents:
    -I, --list-installed        -M, --metadata -a AGENT
    -K, --validate -a AGENT [-o NAME=VALUE]... [-e NAME]...
Fencing:
    -B, --reboot=NODE   -F, --fence=NODE   -U, --unfence=NODE   [-y, --delay=SECONDS] [--tolerance=SECONDS]
    -C, --confirm=NODE          confirm that the node is down
    -H, --history=NODE|'*' [-V] [-c, --cleanup]   -h, --last=NODE

Devices and levels are those of the configuration: 'rhapsody stonith create', 'rhapsody stonith level'.";

/// The options that fence a node. If several are given, the first in this list applies.
const FENCE_OPTIONS: [(&str, FenceAction); 3] =
    [("reboot", FenceAction::Reboot), ("fence", FenceAction::Off), ("unfence", FenceAction::On)];

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{HELP}\n\n{}", long_options(OPTIONS));
        return Ok(Exit::Ok);
    }
    if args.has("list-installed") {
        print_list(words, "device", &agents::installed())
    } else if args.has("metadata") {
        agents::print_metadata(&args, words)
    } else if args.has("validate") {
        agents::validate(&args, words)
    } else {
        run_cluster_command(&mut Store::open(TOOL)?, &args, words)
    }
}

fn run_cluster_command(store: &mut Store, args: &Args, words: &[String]) -> Outcome {
    for (option, action) in FENCE_OPTIONS {
        if let Some(node) = args.value(option) {
            args.warn_ignored(&["timeout"], "the timeouts of the cluster and its devices apply");
            args.warn_ignored(&["tag"], "the history does not record it");
            fence::request(store, node, action, args)?;
            return xml::print_success(TOOL, words);
        }
    }
    if let Some(node) = args.value("confirm") {
        store.request(Request::ConfirmFenced { node: node.to_owned() })?;
        return xml::print_success(TOOL, words);
    }
    match (args.value("history"), args.value("last")) {
        (Some(node), _) => history::run(store, node, args, words),
        (None, Some(node)) => history::print_last(store, node, words),
        (None, None) => run_device_command(store, args, words),
    }
}

fn run_device_command(store: &mut Store, args: &Args, words: &[String]) -> Outcome {
    let cib = store.cib()?;
    let timeout_s = positive_seconds(args, "timeout")?.unwrap_or(DEFAULT_TIMEOUT_S);
    let devices = Device::enabled(&cib, timeout_s * 1000);
    if args.has_any(&["list-registered", "list"]) {
        let capable =
            devices.iter().filter(|device| args.value("list").is_none_or(|node| device.can_fence(node)));
        let ids: Vec<String> = capable.map(|device| device.id().to_owned()).collect();
        return print_list(words, "device", &ids);
    }
    let Some(id) = args.value("query").or(args.value("list-targets")) else {
        return Err(Problem::usage("nothing to do; try --help"));
    };
    let Some(device) = devices.iter().find(|device| device.id() == id) else {
        return Err(Problem::new(
            Exit::NoSuch,
            format!("there is no fence device '{id}', or it is disabled"),
        ));
    };
    let failed = |reason: String| Problem::new(Exit::Error, format!("{id}: {reason}"));
    if args.has("query") {
        device.run_agent("monitor", None).map_err(failed)?;
        return xml::print_success(TOOL, words);
    }
    print_list(words, "target", &device.targets().map_err(failed)?)
}

/// Parses an option's value as seconds. Returns `None` if it is missing or not positive.
fn positive_seconds(args: &Args, option: &str) -> Result<Option<u64>, Problem> {
    let Some(text) = args.value(option) else { return Ok(None) };
    let number: i32 = text
        .parse()
        .map_err(|_| Problem::usage(format!("--{option}: '{text}' is not a number of seconds")))?;
    Ok(u64::try_from(number).ok().filter(|seconds| *seconds > 0))
}

/// Prints names and their count. `noun` is `device` or `target`.
fn print_list(words: &[String], noun: &str, names: &[String]) -> Outcome {
    let count = names.len();
    if xml::is_requested(words) {
        return print_xml_result(TOOL, words, |doc, root| {
            let title = format!("Fence {noun}s");
            let list = add(doc, root, "list", &[("name", &title), ("count", &count.to_string())]);
            for name in names {
                add_text(doc, list, "item", &[("name", noun)], name);
            }
        });
    }
    names.iter().for_each(|name| say!("{name}"));
    say!("{count} fence {noun}{} found", if count == 1 { "" } else { "s" });
    Ok(Exit::Ok)
}

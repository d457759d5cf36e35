//! `stonith_admin`: fences nodes manually, and queries fence devices, agents and the fencing history.

mod devices;

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::now;
use super::store::Store;
use super::xml::{add, is_wanted, print_xml_result};
use crate::target_file;
use devices::Device;
use rhapsody_agents_catalog::{AgentName, Validation};
use rhapsody_agents_run::installed::Installed;
use rhapsody_api::core::{FenceAction, FenceEvent, FenceState, Request};
use rhapsody_cib::time::format_local;
use rhapsody_status::{FenceWords, fence_event_xml, fencings_found, newest_fencings};
use std::time::Duration;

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
const DEFAULT_TIMEOUT_S: u64 = 120;
const HELP: &str = "Usage: stonith_admin COMMAND [OPTIONS] [--output-as=text|xml]

Devices (asked from this node, each for at most -t, --timeout=SECONDS):
    -L, --list-registered       -l, --list=NODE      all that are in use, or those that can fence a node
    -s, --list-targets=DEVICE   -Q, --query=DEVICE   whom it knows, and whether it answers
Agents:
    -I, --list-installed        -M, --metadata -a AGENT
    -K, --validate -a AGENT [-o NAME=VALUE]... [-e NAME]...
Fencing:
    -B, --reboot=NODE   -F, --fence=NODE   -U, --unfence=NODE   [-y, --delay=SECONDS] [--tolerance=SECONDS]
    -C, --confirm=NODE          you have seen that it is down
    -H, --history=NODE|'*' [-V] [-c, --cleanup]   -h, --last=NODE

Devices and levels are those of the configuration: 'rhapsody stonith create', 'rhapsody stonith level'.";

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{HELP}\n\n{}", super::args::long_options(OPTIONS));
        return Ok(Exit::Ok);
    }
    if args.has("list-installed") {
        let agents = target_file::agents().installed().into_iter().filter(AgentName::is_stonith);
        return print_list(words, "device", agents.map(|agent| agent.kind).collect());
    }
    if args.has("metadata") || args.has("validate") {
        return run_agent_command(&args, words);
    }
    let mut store = Store::open(TOOL)?;
    for (option, action, word) in [
        ("reboot", FenceAction::Reboot, "reboot"),
        ("fence", FenceAction::Off, "off"),
        ("unfence", FenceAction::On, "on"),
    ] {
        let Some(node) = args.value(option) else { continue };
        if let Some(tolerance) = seconds(&args, "tolerance")?
            && succeeded_since(
                &store.fence_history()?,
                (node, word),
                now().saturating_sub_unsigned(tolerance),
            )
        {
            return print_success(words);
        }
        std::thread::sleep(Duration::from_secs(seconds(&args, "delay")?.unwrap_or(0)));
        store.request(Request::Fence { node: node.to_owned(), action })?;
        return print_success(words);
    }
    if let Some(node) = args.value("confirm") {
        store.request(Request::ConfirmFenced { node: node.to_owned() })?;
        return print_success(words);
    }
    match args.value("history").or(args.value("last")) {
        Some(node) => history(&mut store, node, &args, words),
        None => run_device_command(&mut store, &args, words),
    }
}

/// Parses an option's value as seconds. Returns `None` if it is missing or not positive.
fn seconds(args: &Args, option: &str) -> Result<Option<u64>, Problem> {
    let Some(text) = args.value(option) else { return Ok(None) };
    let number: i32 = text
        .parse()
        .map_err(|_| Problem::usage(format!("--{option}: '{text}' is not a number of seconds")))?;
    Ok(u64::try_from(number).ok().filter(|seconds| *seconds > 0))
}

/// Returns whether `action` has succeeded on `node` after `since`. Only the newest action counts, because a node that
/// was switched on later is not off.
fn succeeded_since(history: &[FenceEvent], (node, action): (&str, &str), since: i64) -> bool {
    let newest = history.iter().find(|event| event.target == node && event.state == FenceState::Success);
    newest.is_some_and(|event| event.action == action && event.completed > Some(since))
}

fn print_success(words: &[String]) -> Outcome {
    if is_wanted(words) { print_xml_result(TOOL, words, |_, _| {}) } else { Ok(Exit::Ok) }
}

fn print_list(words: &[String], what: &str, names: Vec<String>) -> Outcome {
    let count = names.len();
    if is_wanted(words) {
        return print_xml_result(TOOL, words, |doc, root| {
            let all =
                add(doc, root, "list", &[("name", &format!("Fence {what}s")), ("count", &count.to_string())]);
            for name in &names {
                let item = add(doc, all, "item", &[("name", what)]);
                doc.set_text(item, name);
            }
        });
    }
    names.iter().for_each(|name| say!("{name}"));
    say!("{count} fence {what}{} found", if count == 1 { "" } else { "s" });
    Ok(Exit::Ok)
}

fn run_device_command(store: &mut Store, args: &Args, words: &[String]) -> Outcome {
    let devices = Device::all(&store.cib()?, seconds(args, "timeout")?.unwrap_or(DEFAULT_TIMEOUT_S) * 1000);
    if args.has("list-registered") || args.has("list") {
        let capable =
            devices.into_iter().filter(|device| args.value("list").is_none_or(|node| device.fences(node)));
        return print_list(words, "device", capable.map(|device| device.id).collect());
    }
    let Some(id) = args.value("query").or(args.value("list-targets")) else {
        return Err(Problem::usage("nothing to do; try --help"));
    };
    let device = devices.iter().find(|device| device.id == id);
    let device = device.ok_or_else(|| {
        Problem::new(Exit::NoSuch, format!("there is no fence device '{id}', or it is disabled"))
    })?;
    let failed = |why: String| Problem::new(Exit::Error, format!("{id}: {why}"));
    if args.has("query") {
        device.run_agent("monitor", None).map_err(failed)?;
        return print_success(words);
    }
    print_list(words, "target", device.targets().map_err(failed)?)
}

fn run_agent_command(args: &Args, words: &[String]) -> Outcome {
    let kind = args.value("agent").ok_or_else(|| Problem::usage("name an agent with -a/--agent"))?;
    let (agent, agents) = (AgentName::stonith(kind), target_file::agents());
    let missing = |why: String| Problem::new(Exit::NoSuch, format!("{kind}: {why}"));
    if args.has("metadata") {
        let text = Installed::system().metadata_text(&agent).map_err(missing)?;
        if is_wanted(words) {
            return print_xml_result(TOOL, words, |doc, root| {
                let at = add(doc, root, "metadata", &[]);
                doc.set_text(at, &text);
            });
        }
        say!("{}", text.trim_end());
        return Ok(Exit::Ok);
    }
    agents.metadata(&agent).map_err(|error| missing(error.reason))?;
    let typed = |text: String| text.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned()));
    let inherited =
        |name: String| std::env::var(format!("OCF_RESKEY_{name}")).ok().map(|value| (name, value));
    let mut options: Vec<_> = args.values("option").into_iter().filter_map(typed).collect();
    options.extend(args.values("env-option").into_iter().filter_map(inherited));
    let (exit, stderr) = match agents.validate(&agent, &options) {
        Validation::Invalid(stderr) => (Exit::Error, Some(stderr)),
        _ => (Exit::Ok, None),
    };
    if is_wanted(words) {
        return super::xml::print_xml_result_with(exit, TOOL, words, |doc, root| {
            let at = add(doc, root, "validate", &[("agent", kind), ("valid", &stderr.is_none().to_string())]);
            if let Some(stderr) = &stderr {
                let command = add(doc, at, "command", &[("code", "1")]);
                let output = add(doc, command, "output", &[("source", "stderr")]);
                doc.set_text(output, stderr);
            }
        });
    }
    match stderr {
        _ if args.has("quiet") => {}
        Some(stderr) => say!("Validation of {kind} failed\n{stderr}"),
        None => say!("Validation of {kind} succeeded"),
    }
    Ok(exit)
}

/// Shows or clears the fencing history of one node, or of all nodes for `*`.
fn history(store: &mut Store, node: &str, args: &Args, words: &[String]) -> Outcome {
    if args.has("cleanup") {
        store.request(Request::CleanFenceHistory { node: (node != "*").then(|| node.to_owned()) })?;
        say!("cleaning up fencing-history for node {node}");
        return Ok(Exit::Ok);
    }
    let mut events = store.fence_history()?;
    events.retain(|event| node == "*" || event.target == node);
    if args.has("last") {
        let last_success = events.iter().find(|event| event.state == FenceState::Success);
        match last_success.and_then(|event| event.completed) {
            Some(at) => say!("Node {node} last fenced at: {}", format_local(at)),
            None => say!("Node {node} has never been fenced"),
        }
        return Ok(Exit::Ok);
    }
    if is_wanted(words) {
        return print_xml_result(TOOL, words, |doc, root| {
            let all =
                add(doc, root, "list", &[("name", "Fencing history"), ("count", &events.len().to_string())]);
            events.iter().for_each(|event| fence_event_xml(doc, all, event));
        });
    }
    let verbose = args.has("verbose");
    let chosen: Vec<&FenceEvent> = match verbose {
        true => events.iter().collect(),
        false => newest_fencings(&events).into_iter().filter(|e| e.state == FenceState::Success).collect(),
    };
    for event in &chosen {
        say!("{}", FenceWords { technical: true, last: !verbose }.tell(event, &events));
    }
    say!("{}", fencings_found(chosen.len()));
    Ok(Exit::Ok)
}

#[test]
fn tolerance_applies_only_to_the_same_recent_action() {
    let event = |action: &str, at| FenceEvent {
        target: "n2".into(),
        action: action.into(),
        state: FenceState::Success,
        completed: Some(at),
        ..FenceEvent::default()
    };
    let history = [event("on", 20), event("off", 10)];
    assert!(succeeded_since(&history, ("n2", "on"), 5));
    for (request, since) in [(("n2", "on"), 30), (("n2", "off"), 5), (("n1", "on"), 5)] {
        assert!(!succeeded_since(&history, request, since));
    }
}
